/**
 * Writes frames to the active segment and rolls over to the next one. It does not track the callers that wait for them.
 *
 * Nothing may be written while a rollover is in progress or pending, or after the log has stopped (`mayWrite`).
 */
import { dataViewOf, readU32 } from '@torc/base/bytes';
import { DiskError } from '@torc/base/errors';
import { xxh32 } from '@torc/base/xxh32';
import { runInBackground } from '../background-errors.ts';
import type { AppendMode } from '@torc/base/ports/disk';
import type { BatchBuffer } from './batch-buffer.ts';
import type { CleanShutdownMarker } from './clean-shutdown-marker.ts';
import {
  END_OF_LOG_MARKER_BYTES,
  FILE_HEADER_BYTES,
  FRAME_TYPE_CLEAN_SHUTDOWN,
  FRAME_TYPE_ENTRIES,
  FRAME_HEADER_BYTES,
  paddedFrameBytes,
  type FrameHeader,
  sealFrame,
  sealFrameChunks,
} from './frame.ts';
import type { LogFile } from './log-file.ts';
import { frameChecksumCoverageStart } from './log-reader.ts';
import type { LogPorts, CommitLogOptions } from './log-ports.ts';
import { LogRollover, releaseDiskReserveIfFull } from './log-rollover.ts';

const DEFAULT_LARGE_BATCH_BYTES: number = 8 * 1024 * 1024;

const CHECKSUM_WARM_UP_BYTES = 128 * 1024;

/** The number of parts in which a batch of `largeBatchBytes` is written. */
const PARTS_PER_LARGE_BATCH = 4;

/** After this many parts the rest is written at once, because a batch may grow faster than it is written. */
const MAX_PARTS = 24;

export interface SegmentWriterHooks {
  /** Called during a rollover to a new log segment, once all data in the old segment is durable. */
  oldSynced(): void;
  /** Called when a rollover to a new log segment has finished, and that segment accepts writes. */
  rolled(): void;
  /** Called when the disk is too full to create the next log segment. The rollover to that segment remains pending. */
  full(error: DiskError): void;
  /** A disk error left the state of the log unknown. */
  failed(error: DiskError): void;
}

export class SegmentWriter {
  /** A batch of this size is written in parts. */
  readonly largeBatchBytes: number;
  readonly #ports: LogPorts;
  readonly #sizes: CommitLogOptions;
  readonly #hooks: SegmentWriterHooks;
  readonly #checksumStart: number;
  #file: LogFile;
  /**
   * The batch number to write in the next log frame. These numbers have no gaps on disk, so a rejected batch does not
   * use one up.
   */
  nextFrame: number;
  /** The offset up to which the segment is known to be durable. */
  #syncedBytes: number;
  #writtenBytes = 0;
  #roll: LogRollover | undefined;
  #rollBeganMs = 0;
  /** Whether a rollover is pending because there was no space for the new segment. */
  #needsRollover = false;
  /** The format version that the segment of the next batch must have. */
  #version: number;
  #abandoned = false;
  #settled: Promise<void> = Promise.resolve();

  constructor(ports: LogPorts, sizes: CommitLogOptions, file: LogFile, nextFrame: number, hooks: SegmentWriterHooks) {
    this.#ports = ports;
    this.#sizes = sizes;
    this.largeBatchBytes = sizes.largeBatchBytes ?? DEFAULT_LARGE_BATCH_BYTES;
    this.#file = file;
    this.#version = file.version;
    this.nextFrame = nextFrame;
    this.#syncedBytes = file.endBytes;
    this.#hooks = hooks;
    this.#checksumStart = frameChecksumCoverageStart(ports.probe);
  }

  /** The number of the active segment, or of the old one during a rollover. */
  get number(): number {
    return this.#file.number;
  }

  /** End offset of the segment's last frame. */
  get endBytes(): number {
    return this.#file.endBytes;
  }

  /** Whether preallocation failed for lack of space. */
  get isLowOnSpace(): boolean {
    return this.#file.isLowOnSpace;
  }

  /** Bytes of frames written since the log was opened. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  get isEmpty(): boolean {
    return this.#file.endBytes <= FILE_HEADER_BYTES;
  }

  /** Whether the segment has reached its target size. */
  get hasTargetSize(): boolean {
    return this.#file.endBytes >= this.#sizes.segmentBytes;
  }

  get isRolling(): boolean {
    return this.#roll !== undefined;
  }

  /** The start time of the rollover in progress, if there is one. */
  get rollBeganMs(): number | undefined {
    return this.isRolling ? this.#rollBeganMs : undefined;
  }

  /** Whether the next batch must wait for a new segment, which could not be created earlier or has a higher version. */
  get needsRollover(): boolean {
    return this.#needsRollover || (this.#file.version < this.#version && this.mayWrite);
  }

  raiseVersion(version: number): void {
    this.#version = Math.max(this.#version, version);
  }

  get mayWrite(): boolean {
    return this.#roll === undefined && !this.#needsRollover && !this.#abandoned;
  }

  /** Whether `writePart` has begun to write the open batch. */
  get hasWrittenPart(): boolean {
    return this.#file.partBytes > 0;
  }

  /**
   * Writes the next part of a large batch, which stays open for further entries. Returns false, and writes nothing, if
   * the rest is left to `write`.
   */
  writePart(batch: BatchBuffer): boolean {
    if (batch.payloadBytes < this.largeBatchBytes || this.needsRollover) return false;
    const length = Math.ceil(this.largeBatchBytes / PARTS_PER_LARGE_BATCH);
    const chunks = batch.frameChunks();
    // Warm up `xxh32`, so that V8 can optimize it before the whole batch is checksummed. The result is unused: the real
    // checksum starts with the frame's header, which is not known yet.
    xxh32(chunks[0] as Uint8Array, 0, Math.min(length, CHECKSUM_WARM_UP_BYTES));
    const { partBytes } = this.#file;
    if (partBytes + length >= FRAME_HEADER_BYTES + batch.payloadBytes || partBytes >= MAX_PARTS * length) return false;
    this.#file.writeFramePart(chunks, length);
    return true;
  }

  /**
   * Appends a batch as one frame. If this throws a `DiskError`, part of the frame may be in the file, and the caller
   * must remove it with `truncatePartial`.
   */
  write(batch: BatchBuffer, mode: AppendMode): void {
    const bytes = paddedFrameBytes(batch.payloadBytes);
    this.#file.preallocate(bytes, this.#sizes.aheadBytes, this.#sizes.segmentBytes, mode);
    const { entries, payloadBytes } = batch;
    const fields = {
      type: FRAME_TYPE_ENTRIES,
      entries,
      payloadBytes,
      synced: this.#syncedBytes,
      batch: this.nextFrame,
    };
    try {
      this.#appendBatch(batch, fields, mode);
    } catch (error) {
      if (!releaseDiskReserveIfFull(error, this.#ports)) throw error;
      this.#appendBatch(batch, fields, mode);
    }
    this.nextFrame += 1;
  }

  /** Removes the partial frame of a failed `write`. */
  truncatePartial(): void {
    this.#file.truncatePartial();
  }

  /**
   * Truncates the segment file after its last frame. The file may be longer than that, for example if it is a reused
   * file that still has its previous length.
   */
  trim(): void {
    try {
      if (this.mayWrite) this.#file.trim();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#hooks.failed(error);
    }
  }

  syncNow(): void {
    this.#file.syncNow();
    this.#syncedBytes = this.#file.endBytes;
  }

  /** Resolves when all data written before this call is durable. */
  async syncLater(): Promise<void> {
    const file = this.#file;
    const { endBytes } = file;
    await file.syncLater();
    if (file === this.#file) this.#syncedBytes = Math.max(this.#syncedBytes, endBytes);
  }

  /** Starts an asynchronous rollover. */
  roll(): void {
    this.#settled = this.#begin().later();
    void runInBackground(this.#ports.clock, this.#settled);
  }

  /** Rolls over synchronously. Returns whether the log is writable afterwards. */
  rollNow(): boolean {
    this.#begin().now();
    return this.mayWrite;
  }

  /** Synchronously completes a running or pending rollover. Returns whether the log is writable afterwards. */
  finishRollNow(): boolean {
    if (this.#roll !== undefined) {
      this.#roll.now();
      if (!this.mayWrite) return false;
    }
    return this.needsRollover ? this.rollNow() : this.mayWrite;
  }

  #begin(): LogRollover {
    const old = this.#file;
    this.#needsRollover = false;
    this.#rollBeganMs = this.#ports.clock.monotonicMs();
    this.#roll = new LogRollover(this.#ports, old, this.nextFrame, this.#version, {
      oldSynced: () => {
        this.#syncedBytes = old.endBytes;
        this.#hooks.oldSynced();
      },
      completed: (next) => {
        this.#roll = undefined;
        this.#file = next;
        this.#syncedBytes = next.endBytes;
        this.#hooks.rolled();
      },
      full: (error) => {
        this.#roll = undefined;
        this.#needsRollover = true;
        this.#hooks.full(error);
      },
      failed: (error) => this.#hooks.failed(error),
    });
    return this.#roll;
  }

  /** Prevents further writes and cancels any rollover. Called when the log stops. */
  abandon(): void {
    this.#abandoned = true;
    this.#roll?.abandon();
    this.#roll = undefined;
  }

  /** Resolves when no rollover is running. */
  settle(): Promise<void> {
    return this.#settled;
  }

  /** Closes the file. If `isClean`, first writes the closing frame and returns its position. */
  close(isClean: boolean): CleanShutdownMarker | undefined {
    const end = isClean ? this.#markClosed() : undefined;
    this.#file.close();
    return end;
  }

  /**
   * Writes and syncs the frame that marks a clean shutdown, and returns that frame's position. Returns undefined on
   * failure. The frame holds no data, so none is lost.
   */
  #markClosed(): CleanShutdownMarker | undefined {
    if (!this.mayWrite) return undefined;
    let end: CleanShutdownMarker | undefined;
    try {
      const fields = {
        type: FRAME_TYPE_CLEAN_SHUTDOWN,
        entries: 0,
        payloadBytes: 0,
        synced: this.#file.endBytes,
        batch: this.nextFrame,
      };
      const bytes = new Uint8Array(FRAME_HEADER_BYTES + END_OF_LOG_MARKER_BYTES);
      this.#append({ bytes, words: dataViewOf(bytes) }, fields);
      const { number: segment, endBytes } = this.#file;
      end = { segment, endBytes, nextBatch: this.nextFrame, checksum: readU32(bytes, 0) };
      this.#file.trim();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
    try {
      // Sync even if the closing frame could not be written. If periodic syncing is configured (`syncEveryMs`), earlier
      // batches may still be unsynced, and this is their last chance.
      this.#file.syncNow();
      return end;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return undefined;
    }
  }

  #appendBatch(batch: BatchBuffer, fields: FrameHeader, mode: AppendMode): void {
    if (fields.payloadBytes < this.largeBatchBytes) return this.#append(batch, fields, mode);
    const chunks = batch.frameChunks();
    sealFrameChunks(chunks, fields, this.#file.seed, this.#checksumStart);
    this.#file.finishFrame(chunks, mode);
    this.#writtenBytes += paddedFrameBytes(fields.payloadBytes);
  }

  #append({ bytes, words }: Pick<BatchBuffer, 'bytes' | 'words'>, fields: FrameHeader, mode?: AppendMode): void {
    const end = sealFrame(bytes, 0, fields, this.#file.seed, this.#checksumStart, words);
    bytes.fill(0, end, end + END_OF_LOG_MARKER_BYTES);
    this.#file.append(bytes, 0, end, mode);
    this.#writtenBytes += end;
  }
}
