/**
 * A log segment that is being written.
 *
 * Made under a temporary name, synced, renamed, its directory synced: so a file with its final name always has a durable
 * header (frame.ts, invariant 1), and whatever was put behind the header before `publish` is durable with it.
 */
import { DiskError } from '@torc/base/errors';
import type { AppendMode, Disk, DiskFile } from '@torc/base/ports/disk';
import type { Probe } from '@torc/base/ports/probe';
import type { Random } from '@torc/base/ports/random';
import { encodeFileHeader, END_MARK_BYTES, FILE_HEADER_BYTES, FRAME_HEADER_BYTES, type FileHeader } from './frame.ts';
import { TEMPORARY_SUFFIX } from './names.ts';

export interface FilePorts {
  readonly disk: Disk;
  readonly random: Random;
  readonly probe: Probe;
}

/** `olderBytes` is measured when the file is opened. */
type NewFileHeader = Omit<FileHeader, 'olderBytes'>;

/** Frames up to this are written into room made ahead; larger ones pay for their own. */
const SMALL_FRAME_BYTES = 64 * 1024;
const ZEROS = new Uint8Array(512 * 1024);

export class LogFile {
  readonly path: string;
  readonly number: number;
  readonly seed: number;
  readonly #file: DiskFile;
  /**
   * The same file once more, for syncs on the pool. A system tells a failed write-back once per descriptor: were there only
   * one, a sync on the pool could take the error from a sync in the turn, which would then vouch for lost bytes.
   */
  readonly #pool: DiskFile;
  readonly #ports: FilePorts;
  readonly #continueShortWrites: boolean;
  #endBytes = FILE_HEADER_BYTES;
  /** How far the file reaches: behind the frames there may be zeros, or what it held before. */
  #allocatedBytes = 0;
  readonly #olderBytes: number;
  #isShortOfRoom = false;
  #hasItsName = false;

  private constructor(ports: FilePorts, path: string, header: NewFileHeader, over: string | undefined) {
    this.#ports = ports;
    this.#continueShortWrites = !ports.probe.planted('short-write-not-continued');
    this.path = path;
    this.number = header.number;
    this.#file = begin(ports, path + TEMPORARY_SUFFIX, over);
    const olderBytes = this.#file.sizeBytes();
    this.#allocatedBytes = olderBytes;
    this.#olderBytes = olderBytes;
    this.#pool = ports.disk.open(path + TEMPORARY_SUFFIX);
    const bytes = new Uint8Array(FILE_HEADER_BYTES + END_MARK_BYTES);
    this.seed = encodeFileHeader({ ...header, olderBytes }, bytes);
    this.#endBytes = 0;
    try {
      this.append(bytes, 0, FILE_HEADER_BYTES);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** A new file under its temporary name, with its header written but not durable. `over`: a file that it takes, and writes over. */
  static create(
    ports: FilePorts,
    path: string,
    header: Omit<NewFileHeader, 'nonceLow' | 'nonceHigh'>,
    over?: string,
  ): LogFile {
    // A try that failed for want of room may have left its torn file.
    if (ports.disk.list('').includes(path + TEMPORARY_SUFFIX)) ports.disk.remove(path + TEMPORARY_SUFFIX);
    const nonce = { nonceLow: ports.random.uint32(), nonceHigh: ports.random.uint32() };
    return new LogFile(ports, path, { ...header, ...nonce }, over);
  }

  /** Makes everything written so far durable under the file's final name. */
  publish(): void {
    this.#file.syncNow();
    this.#giveName();
    if (!this.#ports.probe.planted('directory-not-synced')) this.#ports.disk.syncDirectory('');
  }

  /** The second half of `publish`, off the turn: once a sync has succeeded, and none has failed. */
  async giveNameLater(): Promise<void> {
    this.#giveName();
    if (!this.#ports.probe.planted('directory-not-synced')) await this.#ports.disk.syncDirectoryLater('');
  }

  #giveName(): void {
    if (!this.#hasItsName) this.#ports.disk.rename(this.path + TEMPORARY_SUFFIX, this.path);
    this.#hasItsName = true;
  }

  get endBytes(): number {
    return this.#endBytes;
  }

  /** There was no room to write zeros ahead: that of the next frames may be missing, too. */
  get isShortOfRoom(): boolean {
    return this.#isShortOfRoom;
  }

  /**
   * Writes all of the range behind what is there. On a `DiskError` part of it may stand in the file: `cutBack`. The array goes on with
   * `END_MARK_BYTES` zeros, which end the frames where bytes of a former life follow.
   */
  append(bytes: Uint8Array, start: number, end: number, mode: AppendMode = 'cached'): void {
    const room = this.#olderBytes - (this.#endBytes + end - start);
    const stop = end + Math.max(0, Math.min(END_MARK_BYTES, room));
    let at = start;
    while (at < stop) {
      const written = this.#file.writeNow(bytes, at, stop - at, this.#endBytes + at - start, mode);
      at = this.#continueShortWrites ? at + written : stop;
    }
    this.#endBytes += end - start;
  }

  /**
   * Writes zeros ahead of small frames, so that their syncs need not change the file's length: on a journalling file system
   * that nearly halves them. A disk without room for it is no matter.
   */
  extendAhead(nextBytes: number, aheadBytes: number, limitBytes: number, mode: AppendMode): void {
    if (this.#isShortOfRoom || nextBytes > SMALL_FRAME_BYTES || this.#endBytes + nextBytes <= this.#allocatedBytes)
      return;
    const end = Math.min(this.#endBytes + aheadBytes, limitBytes);
    let at = this.#endBytes;
    try {
      while (at < end) at += this.#file.writeNow(ZEROS, 0, Math.min(ZEROS.length, end - at), at, mode);
      this.#allocatedBytes = Math.max(this.#allocatedBytes, end);
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'full') throw error;
      this.#isShortOfRoom = true;
      this.cutBack();
    }
  }

  /** Gives back what was written ahead. */
  trim(): void {
    if (this.#file.sizeBytes() > this.#endBytes) this.cutBack();
  }

  /** Removes what a failed `append` left behind the last whole one. */
  cutBack(): void {
    try {
      this.#file.truncate(this.#endBytes);
      this.#allocatedBytes = this.#endBytes;
    } catch (error) {
      // Some file systems need room to cut a file. The next frame is written over what stays.
      if (!(error instanceof DiskError) || error.code !== 'full') throw error;
      this.#spoilRest();
    }
  }

  /** Erases the header of a partly written frame, which would check out if only zeros were missing. */
  #spoilRest(): void {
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
 * The file for a new segment: `over` under another name, else a new one. Somebody may have removed `over`, or have made a hard link to it for a
 * copy of their own, which must stay as it is.
 */
function begin({ disk, probe }: FilePorts, path: string, over: string | undefined): DiskFile {
  if (over === undefined) return disk.create(path);
  try {
    disk.rename(over, path);
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'missing') throw error;
    return disk.create(path);
  }
  const file = disk.open(path);
  if (file.nameCount() > 1) {
    file.close();
    disk.remove(path);
    return disk.create(path);
  }
  probe.reached('older-segment-written-over');
  return file;
}
