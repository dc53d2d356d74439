/**
 * A log segment that is open for writing.
 *
 * It is created under a temporary name, synced and renamed, and then the directory is synced. A file with its final
 * name therefore always has a durable header (frame.ts, invariant 1), and any data appended before `publish` is durable
 * too.
 */
import { DiskError } from '@torc/base/errors';
import type { AppendMode, Disk, DiskFile } from '@torc/base/ports/disk';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { Random } from '@torc/base/ports/random';
import {
  encodeFileHeader,
  END_OF_LOG_MARKER_BYTES,
  FILE_FORMAT_VERSION,
  FILE_HEADER_BYTES,
  FRAME_HEADER_BYTES,
  type FileHeader,
} from './frame.ts';
import { TEMPORARY_SUFFIX } from './names.ts';

export interface LogFilePorts {
  readonly disk: Disk;
  readonly random: Random;
  readonly probe: TestInstrumentationProbe;
}

/**
 * The header fields that the caller supplies for a new log segment. The caller does not supply `olderBytes`, which is
 * the previous length of a reused file. That length is measured when the file is opened.
 */
type NewFileHeader = Omit<FileHeader, 'olderBytes'>;

/** Frames up to this size are written into preallocated space. Larger frames extend the file themselves. */
const SMALL_FRAME_BYTES = 64 * 1024;
const ZEROS = new Uint8Array(512 * 1024);

export class LogFile {
  readonly path: string;
  readonly number: number;
  readonly version: number;
  readonly seed: number;
  readonly #file: DiskFile;
  /**
   * A second descriptor, for syncs on the thread pool. The kernel reports a write-back error once per descriptor. With
   * only one, a pool sync could consume the error, and an inline sync would then report lost data as durable.
   */
  readonly #pool: DiskFile;
  readonly #ports: LogFilePorts;
  readonly #continueShortWrites: boolean;
  #endBytes = FILE_HEADER_BYTES;
  /** The allocated length of the file. Zeros or stale contents may follow the frames. */
  #allocatedBytes = 0;
  readonly #olderBytes: number;
  /** The number of bytes of the next frame that `writeFramePart` has written. */
  #partBytes = 0;
  #isLowOnSpace = false;
  #isRenamed = false;

  private constructor(ports: LogFilePorts, path: string, header: NewFileHeader, recycledPath: string | undefined) {
    this.#ports = ports;
    this.#continueShortWrites = !ports.probe.planted('short-write-not-continued');
    this.path = path;
    this.number = header.number;
    this.version = header.version ?? FILE_FORMAT_VERSION;
    this.#file = openSegmentFile(ports, path + TEMPORARY_SUFFIX, recycledPath);
    const olderBytes = this.#file.sizeBytes();
    this.#allocatedBytes = olderBytes;
    this.#olderBytes = olderBytes;
    this.#pool = ports.disk.open(path + TEMPORARY_SUFFIX);
    const bytes = new Uint8Array(FILE_HEADER_BYTES + END_OF_LOG_MARKER_BYTES);
    this.seed = encodeFileHeader({ ...header, olderBytes }, bytes);
    this.#endBytes = 0;
    try {
      this.append(bytes, 0, FILE_HEADER_BYTES);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /**
   * Creates a log segment under its temporary name and writes its header, without syncing. `recycledPath`, if given, is
   * the path of an obsolete segment file to reuse instead of creating a new file.
   */
  static create(
    ports: LogFilePorts,
    path: string,
    header: Omit<NewFileHeader, 'nonceLow' | 'nonceHigh'>,
    recycledPath?: string,
  ): LogFile {
    // An earlier attempt that ran out of space may have left a partial file.
    if (ports.disk.list('').includes(path + TEMPORARY_SUFFIX)) ports.disk.remove(path + TEMPORARY_SUFFIX);
    const nonce = { nonceLow: ports.random.uint32(), nonceHigh: ports.random.uint32() };
    return new LogFile(ports, path, { ...header, ...nonce }, recycledPath);
  }

  /** Makes everything written so far durable under the file's final name. */
  publish(): void {
    this.#file.syncNow();
    this.#rename();
    if (!this.#ports.probe.planted('directory-not-synced')) this.#ports.disk.syncDirectory('');
  }

  /**
   * Renames the segment file to its final name, and syncs the directory asynchronously. Call it only if the file has
   * been synced and none of its syncs has failed.
   */
  async renameLater(): Promise<void> {
    this.#rename();
    if (!this.#ports.probe.planted('directory-not-synced')) await this.#ports.disk.syncDirectoryLater('');
  }

  #rename(): void {
    if (!this.#isRenamed) this.#ports.disk.rename(this.path + TEMPORARY_SUFFIX, this.path);
    this.#isRenamed = true;
  }

  get endBytes(): number {
    return this.#endBytes;
  }

  /** Whether preallocation failed for lack of space, so that the next frames may not fit either. */
  get isLowOnSpace(): boolean {
    return this.#isLowOnSpace;
  }

  /**
   * Appends `bytes` from `start` to `end` to the file. After a `DiskError`, part of the data may be in the file, and
   * the caller must remove it with `truncatePartial`. In the array, `END_OF_LOG_MARKER_BYTES` zeros must follow `end`.
   * In a reused file these zeros are written too, to separate the new data from the file's old contents.
   */
  append(bytes: Uint8Array, start: number, end: number, mode: AppendMode = 'cached'): void {
    this.#writeAll(bytes, start, end + this.#markerBytesAfter(end - start), this.#endBytes, mode);
    this.#endBytes += end - start;
  }

  #markerBytesAfter(frameBytes: number): number {
    return Math.max(0, Math.min(END_OF_LOG_MARKER_BYTES, this.#olderBytes - this.#endBytes - frameBytes));
  }

  get partBytes(): number {
    return this.#partBytes;
  }

  /**
   * Writes the next `length` bytes of a frame that has no header yet. Recovery treats them as a torn write. The frame
   * must be completed by `finishFrame`, or removed by `truncatePartial`.
   */
  writeFramePart(chunks: readonly Uint8Array[], length: number): void {
    (chunks[0] as Uint8Array).fill(0, 0, FRAME_HEADER_BYTES);
    this.#writeChunksUpTo(chunks, this.#partBytes + length, 'cached');
    this.#partBytes += length;
  }

  /** Completes a checksummed frame by writing its header and all bytes that `writeFramePart` has not written. */
  finishFrame(chunks: readonly Uint8Array[], mode: AppendMode): void {
    const frameBytes = chunks.reduce((sum, { length }) => sum + length, 0);
    // In a reused file, zeros must follow the frame to separate it from the file's old contents.
    this.#writeChunksUpTo([...chunks, ZEROS], frameBytes + this.#markerBytesAfter(frameBytes), mode);
    // The header is not written as an append, because an append may zero the bytes after it.
    if (this.#partBytes > 0) this.#writeAll(chunks[0] as Uint8Array, 0, FRAME_HEADER_BYTES, this.#endBytes, undefined);
    this.#partBytes = 0;
    this.#endBytes += frameBytes;
  }

  /** Writes the frame's bytes from `partBytes` to `end`. */
  #writeChunksUpTo(chunks: readonly Uint8Array[], end: number, mode: AppendMode): void {
    let offset = 0;
    for (const chunk of chunks) {
      const start = Math.max(0, this.#partBytes - offset);
      this.#writeAll(chunk, start, Math.min(chunk.length, end - offset), this.#endBytes + offset + start, mode);
      offset += chunk.length;
    }
  }

  #writeAll(bytes: Uint8Array, start: number, end: number, position: number, mode: AppendMode | undefined): void {
    let at = start;
    while (at < end) {
      const written = this.#file.writeNow(bytes, at, end - at, position + at - start, mode);
      at = this.#continueShortWrites ? at + written : end;
    }
  }

  /**
   * Preallocates space for small frames by writing zeros, so that their syncs need not update the file length. On a
   * journaling file system that nearly halves the sync time. Running out of space here is not an error.
   */
  preallocate(nextBytes: number, aheadBytes: number, limitBytes: number, mode: AppendMode): void {
    if (this.#isLowOnSpace || nextBytes > SMALL_FRAME_BYTES || this.#endBytes + nextBytes <= this.#allocatedBytes)
      return;
    // The zeros would overwrite the parts that are already written.
    if (this.#partBytes > 0) return;
    const end = Math.min(this.#endBytes + aheadBytes, limitBytes);
    let at = this.#endBytes;
    try {
      while (at < end) at += this.#file.writeNow(ZEROS, 0, Math.min(ZEROS.length, end - at), at, mode);
      this.#allocatedBytes = Math.max(this.#allocatedBytes, end);
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'full') throw error;
      this.#isLowOnSpace = true;
      this.truncatePartial();
    }
  }

  /** Releases the preallocated space. */
  trim(): void {
    if (this.#file.sizeBytes() > this.#endBytes) this.truncatePartial();
  }

  /** Truncates the file to the end of the last complete frame. */
  truncatePartial(): void {
    this.#partBytes = 0;
    try {
      this.#file.truncate(this.#endBytes);
      this.#allocatedBytes = this.#endBytes;
    } catch (error) {
      // Tolerate a "disk full" error, because some file systems need free space even to truncate. The next frame will
      // overwrite the bytes that could not be removed.
      if (!(error instanceof DiskError) || error.code !== 'full') throw error;
      this.#erasePartialFrame();
    }
  }

  /**
   * Erases the header of a partly written frame. Otherwise the frame would pass its checksum if its unwritten part
   * happened to consist of zeros, like the preallocated space.
   */
  #erasePartialFrame(): void {
    try {
      this.#file.writeNow(ZEROS, 0, FRAME_HEADER_BYTES, this.#endBytes);
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'full') throw error;
    }
  }

  syncNow(): void {
    this.#file.syncNow();
  }

  syncLater(): Promise<void> {
    return this.#pool.syncLater();
  }

  close(): void {
    this.#file.close();
    this.#pool.close();
  }
}

/**
 * Opens the file for a new log segment. `recycledPath`, if given, is the path of an obsolete segment file to reuse. A
 * new file is created instead if that file has been deleted, or if it has another hard link, such as a backup, that
 * reuse would overwrite.
 */
function openSegmentFile({ disk, probe }: LogFilePorts, path: string, recycledPath: string | undefined): DiskFile {
  if (recycledPath === undefined) return disk.create(path);
  try {
    disk.rename(recycledPath, path);
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'missing') throw error;
    return disk.create(path);
  }
  const file = disk.open(path);
  if (file.linkCount() > 1) {
    file.close();
    disk.remove(path);
    return disk.create(path);
  }
  probe.reached('older-segment-written-over');
  return file;
}
