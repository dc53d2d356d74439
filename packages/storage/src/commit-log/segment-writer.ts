/**
 * The segment that takes writes, and the way to the next one. Knows frames and bytes, not who waits for them.
 *
 * Nothing is written while a roll is under way or owed, or once the log has stopped (`mayWrite`).
 */
import { readU32 } from '@torc/base/bytes';
import { DiskError } from '@torc/base/errors';
import { runAside } from '../run-aside.ts';
import type { AppendMode } from '@torc/base/ports/disk';
import type { BatchBuffer } from './batch-buffer.ts';
import type { CleanEnd } from './clean-end.ts';
import {
  END_MARK_BYTES,
  FILE_HEADER_BYTES,
  FRAME_CLOSED,
  FRAME_ENTRIES,
  FRAME_HEADER_BYTES,
  frameBytes,
  type FrameFields,
  sealFrame,
} from './frame.ts';
import type { LogFile } from './log-file.ts';
import { coverOf } from './log-reader.ts';
import type { LogPorts, LogSizes } from './log-ports.ts';
import { LogRoll, mayTryAgain } from './log-roll.ts';

export interface SegmentHooks {
  /** Everything written to the segment that ends is durable. */
  ended(): void;
  /** The next segment takes writes. */
  rolled(): void;
  /** There is no room for the next segment: the roll is owed. */
  full(error: DiskError): void;
  /** Nobody can say what is on the disk. */
  failed(error: DiskError): void;
}

export class SegmentWriter {
  readonly #ports: LogPorts;
  readonly #sizes: LogSizes;
  readonly #hooks: SegmentHooks;
  readonly #cover: number;
  #file: LogFile;
  /** The number of the next frame: dense, so it does not rise when a batch is refused. */
  nextFrame: number;
  /** The offset that is known to be durable. */
  #syncedBytes: number;
  #writtenBytes = 0;
  #roll: LogRoll | undefined;
  /** The segment ended, and there was no room for the next one. */
  #owesRoll = false;
  #abandoned = false;
  #settled: Promise<void> = Promise.resolve();

  constructor(ports: LogPorts, sizes: LogSizes, file: LogFile, nextFrame: number, hooks: SegmentHooks) {
    this.#ports = ports;
    this.#sizes = sizes;
    this.#file = file;
    this.nextFrame = nextFrame;
    this.#syncedBytes = file.endBytes;
    this.#hooks = hooks;
    this.#cover = coverOf(ports.probe);
  }

  /** Of the segment that takes writes, or did last. */
  get number(): number {
    return this.#file.number;
  }

  /** Where its last frame ends. */
  get endBytes(): number {
    return this.#file.endBytes;
  }

  /** There was no room to write zeros ahead. */
  get isShortOfRoom(): boolean {
    return this.#file.isShortOfRoom;
  }

  /** Bytes of frames written since the log was opened. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  get isEmpty(): boolean {
    return this.#file.endBytes <= FILE_HEADER_BYTES;
  }

  /** It is as long as a segment should be. */
  get isLong(): boolean {
    return this.#file.endBytes >= this.#sizes.segmentBytes;
  }

  get isRolling(): boolean {
    return this.#roll !== undefined;
  }

  get owesRoll(): boolean {
    return this.#owesRoll;
  }

  get mayWrite(): boolean {
    return this.#roll === undefined && !this.#owesRoll && !this.#abandoned;
  }

  /** Puts a batch behind what is there. On a `DiskError` part of it may stand there: `cutBack`. */
  write(batch: BatchBuffer, mode: AppendMode): void {
    const bytes = frameBytes(batch.payloadBytes);
    this.#file.extendAhead(bytes, this.#sizes.aheadBytes, this.#sizes.segmentBytes, mode);
    const { entries, payloadBytes } = batch;
    const fields = { type: FRAME_ENTRIES, entries, payloadBytes, synced: this.#syncedBytes, batch: this.nextFrame };
    try {
      this.#append(batch.bytes, fields, mode);
    } catch (error) {
      if (!mayTryAgain(error, this.#ports)) throw error;
      this.#append(batch.bytes, fields, mode);
    }
    this.nextFrame += 1;
  }

  /** Removes what a failed `write` left. */
  cutBack(): void {
    this.#file.cutBack();
  }

  /** Truncates the file to its frames: a reused one still has the length of its former contents. */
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

  /** Settles when what was written before this call is durable. */
  async syncLater(): Promise<void> {
    const file = this.#file;
    const { endBytes } = file;
    await file.syncLater();
    if (file === this.#file) this.#syncedBytes = Math.max(this.#syncedBytes, endBytes);
  }

  /** Ends the segment; the next one is made on the pool. */
  roll(): void {
    this.#settled = this.#begin().later();
    void runAside(this.#ports.clock, this.#settled);
  }

  /** Ends the segment; the next one is made in this turn. Whether it may be written to afterwards. */
  rollNow(): boolean {
    this.#begin().now();
    return this.mayWrite;
  }

  /** Ends in this turn a roll that is under way or owed. Whether it may be written to afterwards. */
  endRollNow(): boolean {
    if (this.#owesRoll) return this.rollNow();
    this.#roll?.now();
    return this.mayWrite;
  }

  #begin(): LogRoll {
    const old = this.#file;
    this.#owesRoll = false;
    this.#roll = new LogRoll(this.#ports, old, this.nextFrame, {
      oldSynced: () => {
        this.#syncedBytes = old.endBytes;
        this.#hooks.ended();
      },
      landed: (next) => {
        this.#roll = undefined;
        this.#file = next;
        this.#syncedBytes = next.endBytes;
        this.#hooks.rolled();
      },
      full: (error) => {
        this.#roll = undefined;
        this.#owesRoll = true;
        this.#hooks.full(error);
      },
      failed: (error) => this.#hooks.failed(error),
    });
    return this.#roll;
  }

  /** The log stopped: nothing is written any more, and no roll goes on. */
  abandon(): void {
    this.#abandoned = true;
    this.#roll?.abandon();
    this.#roll = undefined;
  }

  /** Settles when nothing of a roll is under way. */
  settle(): Promise<void> {
    return this.#settled;
  }

  /** With a mark of a clean end, if `isClean`: then it says where that is. */
  close(isClean: boolean): CleanEnd | undefined {
    const end = isClean ? this.#markClosed() : undefined;
    this.#file.close();
    return end;
  }

  /** Says where the mark is once that is durable. Without room for it nothing is lost, and nothing is said. */
  #markClosed(): CleanEnd | undefined {
    if (!this.mayWrite) return undefined;
    let end: CleanEnd | undefined;
    try {
      const fields = {
        type: FRAME_CLOSED,
        entries: 0,
        payloadBytes: 0,
        synced: this.#file.endBytes,
        batch: this.nextFrame,
      };
      const bytes = new Uint8Array(FRAME_HEADER_BYTES + END_MARK_BYTES);
      this.#append(bytes, fields);
      const { number: segment, endBytes } = this.#file;
      end = { segment, endBytes, nextBatch: this.nextFrame, checksum: readU32(bytes, 0) };
      this.#file.trim();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
    try {
      // Where syncs come by a timer, this is the last.
      this.#file.syncNow();
      return end;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return undefined;
    }
  }

  #append(bytes: Uint8Array, fields: FrameFields, mode?: AppendMode): void {
    const end = sealFrame(bytes, 0, fields, this.#file.seed, this.#cover);
    bytes.fill(0, end, end + END_MARK_BYTES);
    this.#file.append(bytes, 0, end, mode);
    this.#writtenBytes += end;
  }
}
