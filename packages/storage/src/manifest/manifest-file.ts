/**
 * A manifest file that is open for writing. It has a file header, a frame with a snapshot of the contents, and then one
 * frame per edit.
 *
 * The header and snapshot are durable before the file gets its final name, and the name is durable before the file is
 * used. The highest-numbered manifest therefore always has a complete snapshot. So no separate file has to name the
 * current manifest, as LevelDB's CURRENT file does.
 *
 * Unlike a commit log file (`LogFile`), a manifest file is not preallocated and uses one descriptor for all syncs. When
 * written for a checkpoint, it is in another directory.
 */
import { assert } from '@torc/base/assert';
import { DiskError } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import { ByteWriter } from '@torc/base/byte-writer';
import { parentOf } from '@torc/base/ports/disk-path';
import {
  encodeFileHeader,
  FILE_HEADER_BYTES,
  FRAME_ALIGNMENT,
  FRAME_TYPE_CLEAN_SHUTDOWN,
  FRAME_TYPE_ENTRIES,
  FRAME_HEADER_BYTES,
  sealFrame,
} from '../commit-log/frame.ts';
import type { LogFilePorts } from '../commit-log/log-file.ts';
import { manifestNumbers, TEMPORARY_SUFFIX } from '../commit-log/names.ts';
import { removeIfPossible } from '../remove-files.ts';
import { contentsToSnapshotEdit } from './contents.ts';
import { writeEdit } from './edit-codec.ts';
import type { ManifestContents, VersionEdit } from './edit.ts';

/**
 * The frame number of a manifest's first frame, which holds a snapshot of the contents. The edits that follow are
 * numbered from 2.
 */
export const SNAPSHOT_FRAME_NUMBER = 1;

export class ManifestFile {
  readonly path: string;
  readonly version: number;
  /** End offset of the snapshot frame. */
  readonly snapshotBytes: number;
  readonly #seed: number;
  readonly #file: DiskFile;
  readonly #ports: LogFilePorts;
  readonly #continueShortWrites: boolean;
  readonly #syncDirectory: boolean;
  #endBytes = 0;
  #nextFrame = SNAPSHOT_FRAME_NUMBER + 1;
  /**
   * The encoded file header and first frame, which holds a snapshot of the manifest's contents. They are kept here
   * until they have been written.
   */
  #head: Uint8Array;

  private constructor(ports: LogFilePorts, path: string, contents: ManifestContents, version: number) {
    const number = manifestNumbers([path.slice(path.lastIndexOf('/') + 1)])[0];
    assert(number !== undefined, `${path} is not a manifest file name`);
    this.path = path;
    this.version = version;
    this.#ports = ports;
    this.#continueShortWrites = !ports.probe.planted('short-write-not-continued');
    this.#syncDirectory = !ports.probe.planted('directory-not-synced');
    const writer = new ByteWriter(512, FILE_HEADER_BYTES + FRAME_HEADER_BYTES);
    const items = writeEdit(writer, contentsToSnapshotEdit(contents), contents);
    const header = {
      kind: 'manifest' as const,
      version,
      number,
      nonceLow: ports.random.uint32(),
      nonceHigh: ports.random.uint32(),
      previousBytes: 0,
      firstBatch: SNAPSHOT_FRAME_NUMBER,
      olderBytes: 0,
    };
    this.#seed = encodeFileHeader(header, writer.bytes);
    const payloadBytes = writer.end - FILE_HEADER_BYTES - FRAME_HEADER_BYTES;
    writer.grow(FRAME_ALIGNMENT);
    const fields = {
      type: FRAME_TYPE_ENTRIES,
      batch: SNAPSHOT_FRAME_NUMBER,
      entries: items,
      payloadBytes,
      synced: FILE_HEADER_BYTES,
    };
    this.snapshotBytes = sealFrame(writer.bytes, FILE_HEADER_BYTES, fields, this.#seed);
    this.#head = writer.bytes.subarray(0, this.snapshotBytes);
    this.#file = createAfresh(ports.disk, path + TEMPORARY_SUFFIX);
  }

  /** Creates a manifest that is durable under its final name on return. On a full disk, no file is left behind. */
  static make(ports: LogFilePorts, path: string, contents: ManifestContents, version: number): ManifestFile {
    const file = new ManifestFile(ports, path, contents, version);
    try {
      file.#writeNow(file.#head);
      file.#file.syncNow();
      file.#rename();
      if (file.#syncDirectory) ports.disk.syncDirectory(parentOf(path));
    } catch (error) {
      if (error instanceof DiskError) file.#abandon();
      throw error;
    }
    return file;
  }

  /**
   * Writes a new manifest asynchronously under a temporary name. Call `publishLater` afterwards to give it its final
   * name. If the disk is full, the partial file is deleted.
   */
  static async prepareLater(
    ports: LogFilePorts,
    path: string,
    contents: ManifestContents,
    version: number,
  ): Promise<ManifestFile> {
    const file = new ManifestFile(ports, path, contents, version);
    try {
      await file.#writeLater(file.#head);
    } catch (error) {
      if (error instanceof DiskError) file.#abandon();
      throw error;
    }
    return file;
  }

  /**
   * Asynchronously syncs the manifest file and renames it from its temporary name to its final name. After a
   * `DiskError`, it is unknown whether the rename took effect.
   */
  async publishLater(): Promise<void> {
    try {
      await this.#file.syncLater();
      this.#rename();
      if (this.#syncDirectory) await this.#ports.disk.syncDirectoryLater(parentOf(this.path));
    } catch (error) {
      if (error instanceof DiskError) this.#abandon();
      throw error;
    }
  }

  get endBytes(): number {
    return this.#endBytes;
  }

  /**
   * Writes an edit's frame, which `sync` then makes durable. The frame records that all earlier data was synced. After
   * a `DiskError` part of it may be in the file, so call `truncatePartial`.
   */
  async append(edit: VersionEdit): Promise<void> {
    const writer = new ByteWriter(512, FRAME_HEADER_BYTES);
    const entries = writeEdit(writer, edit);
    const payloadBytes = writer.end - FRAME_HEADER_BYTES;
    writer.grow(FRAME_ALIGNMENT);
    const fields = { type: FRAME_TYPE_ENTRIES, batch: this.#nextFrame, entries, payloadBytes, synced: this.#endBytes };
    const end = sealFrame(writer.bytes, 0, fields, this.#seed);
    await this.#writeLater(writer.bytes.subarray(0, end));
    this.#nextFrame += 1;
  }

  sync(): Promise<void> {
    return this.#file.syncLater();
  }

  /** Removes the partial frame of a failed `append`. */
  truncatePartial(): void {
    this.#file.truncate(this.#endBytes);
  }

  /**
   * Writes a closing frame, which records that the last edit was synced. If that edit is later corrupted, recovery then
   * reports the damage instead of discarding the edit as a torn write.
   */
  markClosed(): void {
    const bytes = new Uint8Array(FRAME_HEADER_BYTES);
    const fields = {
      type: FRAME_TYPE_CLEAN_SHUTDOWN,
      batch: this.#nextFrame,
      entries: 0,
      payloadBytes: 0,
      synced: this.#endBytes,
    };
    sealFrame(bytes, 0, fields, this.#seed);
    this.#writeNow(bytes);
    this.#file.syncNow();
  }

  close(): void {
    this.#file.close();
  }

  #rename(): void {
    this.#head = NO_BYTES;
    this.#ports.disk.rename(this.path + TEMPORARY_SUFFIX, this.path);
  }

  #writeNow(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      const written = this.#file.writeNow(bytes, at, bytes.length - at, this.#endBytes + at);
      at = this.#continueShortWrites ? at + written : bytes.length;
    }
    this.#endBytes += bytes.length;
  }

  async #writeLater(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      const written = await this.#file.writeLater(bytes, at, bytes.length - at, this.#endBytes + at);
      at = this.#continueShortWrites ? at + written : bytes.length;
    }
    this.#endBytes += bytes.length;
  }

  /** Closes the temporary file and tries to delete it, to free its space. */
  #abandon(): void {
    this.#file.close();
    removeIfPossible(this.#ports.disk, [this.path + TEMPORARY_SUFFIX]);
  }
}

const NO_BYTES = new Uint8Array(0);

/** Creates the file, first deleting any partial file from a failed attempt. */
function createAfresh(disk: Disk, path: string): DiskFile {
  if (disk.list(parentOf(path)).includes(path.slice(path.lastIndexOf('/') + 1))) disk.remove(path);
  return disk.create(path);
}
