/** Small files that are replaced atomically: write a temporary file, sync it, rename it, and sync the directory. */
import { asciiBytes, printableText } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { DiskError, UnknownFormatError } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import { parentOf } from '@torc/base/ports/disk-path';
import { TEMPORARY_SUFFIX } from '@torc/storage/commit-log/names';

/** Reads at most `maxBytes` of a file. Returns `undefined` if it does not exist. */
export function readSmallFile(disk: Disk, name: string, maxBytes: number): Uint8Array | undefined {
  let file: DiskFile;
  try {
    file = disk.open(name);
  } catch (error) {
    if (error instanceof DiskError && error.code === 'missing') return undefined;
    throw error;
  }
  try {
    const bytes = new Uint8Array(Math.min(file.sizeBytes(), maxBytes));
    return bytes.subarray(0, file.readNow(bytes, 0, bytes.length, 0));
  } finally {
    file.close();
  }
}

/**
 * Resolves when the bytes are durable. A crash leaves either the old or the new content. The file keeps its mode and
 * owner. A missing directory is created.
 */
export async function replaceSmallFile(disk: Disk, name: string, bytes: Uint8Array): Promise<void> {
  const temporary = name + TEMPORARY_SUFFIX;
  const directory = parentOf(name);
  if (directory !== '') disk.makeDirectory(directory);
  removeIfExists(disk, temporary);
  const file = disk.create(temporary, { replaces: name });
  try {
    for (let at = 0; at < bytes.length;) {
      const written = await file.writeLater(bytes, at, bytes.length - at, at);
      if (written === 0) throw new DiskError('io', temporary, 'a write to the file stored 0 bytes');
      at += written;
    }
    await file.syncLater();
  } finally {
    file.close();
  }
  disk.rename(temporary, name);
  await disk.syncDirectoryLater(directory);
  if (directory !== '') await disk.syncDirectoryLater('');
}

/** Removes a file if it exists, and returns whether it did. */
export function removeIfExists(disk: Disk, name: string): boolean {
  try {
    disk.remove(name);
    return true;
  } catch (error) {
    if (error instanceof DiskError && error.code === 'missing') return false;
    throw error;
  }
}

/** Reads a small text file. Bytes other than printable ASCII and newlines are escaped. */
export function readSmallText(disk: Disk, name: string, maxBytes: number): string | undefined {
  const bytes = readSmallFile(disk, name, maxBytes);
  return bytes && printableText(bytes).replaceAll('\\x0a', '\n');
}

/**
 * Checks the format version in a text file's first line, which has the form `torc KIND VERSION`. `known` is the version
 * that this release supports. Throws an `UnknownFormatError` if the file has a different version and a valid checksum.
 */
export function requireKnownFileFormatVersion(name: string, text: string, known: number): void {
  const version = Number(/^torc \w+ (\d{1,9})\n/.exec(text)?.[1] ?? known);
  const isIntact = withChecksum(text.slice(0, text.lastIndexOf('sum '))) === text;
  if (version !== known && isIntact) throw new UnknownFormatError(name, version);
}

/** Appends the final checksum line. */
export function withChecksum(lines: string): string {
  return `${lines}sum ${crc32c(asciiBytes(lines), 0, lines.length).toString(16).padStart(8, '0')}\n`;
}
