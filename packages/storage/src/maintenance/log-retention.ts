/**
 * Retains commit log segments for readers other than the engine, such as replication. A reader can fetch all entries
 * since a given batch, and the segments are kept while it needs them, even after their data has been flushed to tables.
 *
 * To keep the log bounded, each flush lets the reader copy the entries that it still needs out of the old segments,
 * which can then be deleted.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import { largeBuffers } from '@torc/base/large-buffers';
import type { Clock } from '@torc/base/ports/clock';
import type { CommitLog } from '../commit-log/commit-log.ts';
import type { EntrySink } from '../commit-log/entry.ts';
import { FRAME_TYPE_CLEAN_SHUTDOWN, type DecodedFileHeader } from '../commit-log/frame.ts';
import type { LogFilePorts } from '../commit-log/log-file.ts';
import {
  frameChecksumCoverageStart,
  LogReader,
  readFileHeader,
  readWholeFile,
  walkFrames,
} from '../commit-log/log-reader.ts';
import { logSegmentFileName } from '../commit-log/names.ts';
import { STATE_FIRST_RETAINED_SEGMENT } from '../state-variable-ids.ts';

/** The number of a log segment, and the length of its valid data. */
interface Part {
  readonly number: number;
  readonly endBytes: number;
}

/**
 * A log segment that the engine no longer needs, but that is retained for another reader of the log. It holds the
 * batches in `[firstBatch, endBatch)`.
 */
export interface RetainedSegment {
  readonly firstBatch: number;
  readonly endBatch: number;
  /** Passes the entries from `batch` on to `sink`. Returns `false` if the segment is damaged. */
  read(batch: number, sink: EntrySink): boolean;
}

type Ports = LogFilePorts & { readonly clock: Clock };
type Log = Pick<CommitLog, 'end' | 'hasLargeBatch'>;

/** The wait for a large batch is limited, because write throttling may delay that batch until the flush has ended. */
const LARGE_BATCH = { pollMs: 5, maxWaitMs: 500 };

export class LogRetention {
  readonly #ports: Ports;
  readonly #log: Log;
  #neededBatch: () => number = () => Number.POSITIVE_INFINITY;
  #archive: ((segment: RetainedSegment) => void) | undefined;

  constructor(ports: Ports, log: Log) {
    this.#ports = ports;
    this.#log = log;
  }

  /**
   * Registers a reader of the log. At each flush, `neededBatch` is called to get the oldest batch that the reader
   * needs, and the log is retained from that batch on. `archive` lets the reader copy what it needs out of an old
   * segment. After that, `neededBatch` should return a batch beyond that segment.
   */
  retainFrom(neededBatch: () => number, archive?: (segment: RetainedSegment) => void): void {
    this.#neededBatch = neededBatch;
    this.#archive = archive;
  }

  /**
   * Passes each log segment that is numbered below `floor` and still needed to the reader's `archive` callback, oldest
   * first. Each segment is read on the thread pool.
   */
  async archiveBelow(floor: number, isClosed: () => boolean): Promise<void> {
    if (this.#archive === undefined) return;
    const untilMs = this.#ports.clock.monotonicMs() + LARGE_BATCH.maxWaitMs;
    await this.#waitForLargeBatch(untilMs, isClosed);
    for (let number = this.firstKept(floor); number < floor && !isClosed(); number += 1) {
      const [header, next] = [this.#header(number), this.#header(number + 1)];
      if (header === undefined || next === undefined) return;
      const part = { number, endBytes: next.previousBytes };
      const bytes = await this.#load(part);
      await this.#waitForLargeBatch(untilMs, isClosed);
      if (isClosed()) return;
      const read = (batch: number, sink: EntrySink): boolean => this.#readPart(part, batch, sink, bytes);
      this.#archive({ firstBatch: header.firstBatch, endBatch: next.firstBatch, read });
      // Stop if the segment is still needed: the archive callback could not copy it because the disk is full.
      if (this.#neededBatch() < next.firstBatch) return;
    }
  }

  /** Waits until a large batch has been written in parts, because the reader's callbacks would write it in one turn. */
  async #waitForLargeBatch(untilMs: number, isClosed: () => boolean): Promise<void> {
    const { clock } = this.#ports;
    while (this.#log.hasLargeBatch && !isClosed() && clock.monotonicMs() < untilMs)
      await new Promise<void>((resolve) => void clock.setTimer(LARGE_BATCH.pollMs, resolve));
  }

  async #load({ number, endBytes }: Part): Promise<Uint8Array> {
    const file = this.#ports.disk.open(logSegmentFileName(number));
    try {
      const bytes = largeBuffers.allocateUnpooled(Math.min(endBytes, file.sizeBytes()));
      return bytes.subarray(0, await file.readLater(bytes, 0, bytes.length, 0));
    } finally {
      file.close();
    }
  }

  /**
   * Returns the number of the oldest log segment to retain. The engine itself needs only the segments from `floor` on,
   * but another reader of the log may need older ones.
   */
  firstKept(floor: number): number {
    const batch = this.#neededBatch();
    if (batch === Number.POSITIVE_INFINITY) return floor;
    let first = floor;
    while ((this.#header(first)?.firstBatch ?? 0) > batch && this.#header(first - 1) !== undefined) first -= 1;
    return first;
  }

  /**
   * Passes all entries from `batch` on to `sink`. Returns `false` if the log is damaged or no longer has that batch.
   */
  read(batch: number, sink: EntrySink): boolean {
    const parts = this.#partsSince(batch);
    return parts?.reverse().every((part) => this.#readPart(part, batch, sink)) ?? false;
  }

  /**
   * Passes the entries of the newest segments to `sink`, using enough segments to reach `leastBytes` if they exist.
   * Returns `false` if one of them is damaged, or has been deleted meanwhile.
   */
  readRecent(leastBytes: number, sink: EntrySink): boolean {
    const parts: Part[] = [];
    let { number, endBytes } = this.#log.end;
    for (let sizeBytes = 0; sizeBytes < leastBytes; number -= 1) {
      const header = this.#header(number);
      if (header === undefined) break;
      parts.push({ number, endBytes });
      sizeBytes += endBytes;
      endBytes = header.previousBytes;
    }
    return parts.reverse().every((part) => this.#readPart(part, 0, sink));
  }

  #readPart({ number, endBytes }: Part, batch: number, sink: EntrySink, loaded?: Uint8Array): boolean {
    const { disk, probe } = this.#ports;
    const path = logSegmentFileName(number);
    try {
      const reader = LogReader.of(loaded ?? readWholeFile(disk, path), path, 'log', frameChecksumCoverageStart(probe));
      const walk = walkFrames(reader, endBytes, (offset, frame) => {
        if (frame.type === FRAME_TYPE_CLEAN_SHUTDOWN || frame.batch < batch) return;
        sink.batch?.(frame.batch);
        reader.deliver(offset, frame, sink);
      });
      return walk.endBytes === endBytes;
    } catch (error) {
      // Obsolete segments are deleted in the background, so one can disappear after its header was read.
      if (isUnreadable(error)) return false;
      throw error;
    }
  }

  #partsSince(batch: number): Part[] | undefined {
    const parts: Part[] = [];
    let { number, endBytes } = this.#log.end;
    for (;;) {
      const header = this.#header(number);
      if (header === undefined) return undefined;
      parts.push({ number, endBytes });
      if (header.firstBatch <= batch) return parts;
      number -= 1;
      endBytes = header.previousBytes;
    }
  }

  /** Returns undefined if the segment is missing or its header is invalid. */
  #header(number: number): DecodedFileHeader | undefined {
    try {
      const header = readFileHeader(this.#ports.disk, logSegmentFileName(number), 'log');
      return header.number === number ? header : undefined;
    } catch (error) {
      if (isUnreadable(error)) return undefined;
      throw error;
    }
  }
}

function isUnreadable(error: unknown): boolean {
  return error instanceof DamageError || (error instanceof DiskError && error.code === 'missing');
}

/**
 * Returns a copy of the manifest's state variables that records `firstKept` as the oldest log segment to keep. Older
 * segments are deleted on startup.
 */
export function stateWithFirstRetainedSegment(
  state: ReadonlyMap<number, number>,
  firstKept: number,
  floor: number,
): Map<number, number> {
  const states = new Map(state);
  if (firstKept < floor) states.set(STATE_FIRST_RETAINED_SEGMENT, firstKept);
  else states.delete(STATE_FIRST_RETAINED_SEGMENT);
  return states;
}

/** Returns the first segment that must not be deleted on startup. */
export function firstRetainedSegment(state: ReadonlyMap<number, number>, floor: number): number {
  return Math.min(floor, state.get(STATE_FIRST_RETAINED_SEGMENT) ?? floor);
}
