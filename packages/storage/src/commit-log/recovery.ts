/**
 * Recovers the commit log on startup. Recovery replays every batch that may have been acknowledged, discards a torn
 * write at the end, and fails on any other damage.
 *
 * Each frame records how much of its segment had been synced when the frame was written. For the final frames of the
 * last segment, no later frame confirms a sync. If their sync failed, they may exist only in the page cache. Recovery
 * therefore copies them into a new segment, which is synced before it gets its final name. The new segment's header
 * records the valid length of the previous segment.
 */
import { readU32 } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import type { CleanShutdownMarker } from './clean-shutdown-marker.ts';
import type { EntrySink } from './entry.ts';
import {
  FILE_FORMAT_VERSION,
  FILE_HEADER_BYTES,
  FRAME_TYPE_CLEAN_SHUTDOWN,
  FRAME_HEADER_BYTES,
  paddedFrameBytes,
  sealFrame,
  type FileHeader,
  type FrameHeader,
} from './frame.ts';
import { LogFile, type LogFilePorts } from './log-file.ts';
import {
  frameChecksumCoverageStart,
  LogReader,
  readFileHeader,
  walkFrames,
  type FrameScanResult,
} from './log-reader.ts';
import { logSegmentFileName, logSegmentNumbers } from './names.ts';
import type { StartupDamagePolicy } from './salvage.ts';

export interface RecoveredLog {
  /**
   * The new log segment. It is durable, and contains copies of the previous segment's last frames, which were not known
   * to be durable.
   */
  readonly file: LogFile;
  readonly nextBatch: number;
  /** Number of log segments, including the new segment that recovery creates. */
  readonly segments: number;
  readonly batches: number;
  /** Total size of the replayed frames. */
  readonly batchBytes: number;
  /** Number of unreadable bytes discarded from the end of the log. */
  readonly cutBytes: number;
  /** The position at which recovery truncated the log, or undefined if it discarded nothing. */
  readonly cutAt: TruncationPoint | undefined;
}

/**
 * The position at which recovery truncated the log. Normally the discarded bytes are a torn write that was never
 * acknowledged. However, damage to acknowledged data looks the same if it extends to the end of the log, so the
 * position is reported.
 */
export interface TruncationPoint {
  readonly path: string;
  readonly offset: number;
  /** The first batch that was discarded. */
  readonly firstBatch: number;
}

interface LocatedFrame {
  readonly offset: number;
  readonly frame: FrameHeader;
}

/** Thrown by a sink of recovery, which then reports damage at the frame that holds the patch or copy. */
export class RecordPatchMismatchError extends Error {
  constructor() {
    super('a patch does not apply to the record that precedes it in the log');
  }
}

export class LogRecovery {
  readonly #ports: LogFilePorts;
  readonly #policy: StartupDamagePolicy;
  readonly #sink: EntrySink;
  /** Planted bug: silently skips the rest of a segment after an invalid frame. */
  readonly #stopsSilently: boolean;
  /** Planted bug: treats a log that was truncated after a clean shutdown as the result of a crash. */
  readonly #forgetsEnd: boolean;
  readonly #checksumStart: number;
  #batches = 0;
  #batchBytes = 0;
  #segments = 0;
  #version = FILE_FORMAT_VERSION;
  #cutAt: TruncationPoint | undefined;

  constructor(ports: LogFilePorts, policy: StartupDamagePolicy, sink: EntrySink) {
    this.#ports = ports;
    this.#policy = policy;
    this.#sink = sink;
    this.#stopsSilently = ports.probe.planted('replay-stops-at-bad-frame');
    this.#forgetsEnd = ports.probe.planted('clean-end-forgotten');
    this.#checksumStart = frameChecksumCoverageStart(ports.probe);
  }

  /**
   * Replays the log segments from `firstSegment` on. Earlier segments are already covered by tables or a legacy
   * checkpoint. Segment `firstSegment` must exist, unless it is 0, which means that there is no earlier data.
   * `cleanEnd` is where the log ended at the last clean shutdown. The new segment gets the format `version`, unless a
   * replayed segment has a higher one.
   */
  run(firstSegment: number, cleanEnd?: CleanShutdownMarker, version: number = FILE_FORMAT_VERSION): RecoveredLog {
    this.#version = version;
    const numbers = logSegmentNumbers(this.#ports.disk.list('')).filter((number) => number >= firstSegment);
    const last = numbers.at(-1) ?? 0;
    // `cleanEnd` records where the log ended at the last clean shutdown. A startup that crashed since then may have
    // created a later segment, which makes `cleanEnd` outdated. In that case ignore it. The later segment's header
    // records the valid length of the segment before it.
    const end = cleanEnd === undefined || last > cleanEnd.segment || this.#forgetsEnd ? undefined : cleanEnd;
    if (numbers.length === 0 && firstSegment === 0 && end === undefined) return this.#createSegment(1, 0, 1, []);
    const mustReach = Math.max(firstSegment, end?.segment ?? 0, 1);
    this.#requireChain(numbers, Math.max(firstSegment, 1), mustReach);
    this.#segments = numbers.length;
    const headers = this.#headers(numbers);
    let nextBatch = headers[0]?.firstBatch ?? 1;
    for (const [at, header] of headers.entries()) {
      const following = headers[at + 1];
      // Only one segment is held in memory at a time.
      const reader = LogReader.open(this.#ports.disk, logSegmentFileName(header.number), 'log', this.#checksumStart);
      this.#requireBatch(reader, nextBatch);
      if (following === undefined && last >= mustReach) {
        return this.#replayLast(reader, last + 1, header.number === end?.segment ? end : undefined);
      }
      // A segment's valid length is stored in the header of the next segment. In salvage mode that segment may be
      // missing, and the length is then unknown.
      const follows = following?.number === header.number + 1;
      nextBatch = this.#replayEarlier(reader, follows ? following.previousBytes : undefined);
    }
    return this.#createSegment(Math.max(last, mustReach) + 1, 0, nextBatch, []);
  }

  /** Checks that the segment numbers are consecutive from `first` and reach at least `last`. */
  #requireChain(numbers: readonly number[], first: number, last: number): void {
    let expected = first;
    for (const number of numbers) {
      if (number !== expected) this.#missing(expected);
      expected = number + 1;
    }
    if (expected <= last) this.#missing(expected);
  }

  #missing(number: number): void {
    const detail = 'the segment is missing';
    this.#policy.handle(new DamageError(logSegmentFileName(number), 0, detail), { detail });
  }

  /** Reads the segments' headers. A salvage skips segments whose header is invalid. */
  #headers(numbers: readonly number[]): FileHeader[] {
    const headers: FileHeader[] = [];
    for (const number of numbers) {
      const path = logSegmentFileName(number);
      try {
        const header = readFileHeader(this.#ports.disk, path, 'log');
        if (header.number !== number) throw new DamageError(path, 12, `the header belongs to segment ${header.number}`);
        headers.push(header);
        this.#version = Math.max(this.#version, header.version);
      } catch (error) {
        if (!(error instanceof DamageError)) throw error;
        this.#policy.handle(error, { fromBytes: 0, toBytes: FILE_HEADER_BYTES });
      }
    }
    return headers;
  }

  #requireBatch(reader: LogReader, nextBatch: number): void {
    const { firstBatch } = reader.header;
    if (firstBatch === nextBatch || this.#stopsSilently) return;
    const detail = `the segment begins with batch ${firstBatch}, but batch ${nextBatch} was expected`;
    const gap = { firstBatch: nextBatch, lastBatch: firstBatch - 1, detail };
    this.#policy.handle(new DamageError(reader.path, 0, detail), gap);
  }

  /**
   * Replays a segment other than the last, and returns the next batch number. The segment must consist of valid frames
   * up to offset `previousBytes`. If that offset is unknown, only preallocated zeros may follow the valid frames.
   */
  #replayEarlier(reader: LogReader, previousBytes: number | undefined): number {
    const limit = previousBytes ?? reader.bytes.length;
    const walk = this.#walk(reader, Math.min(limit, reader.bytes.length));
    const end = previousBytes ?? reader.contentEnd(walk.endBytes, limit);
    // Check whether any valid frame follows the offset at which the frame scan stopped. The result of `contentEnd` is
    // not enough: in a reused file, it can mistake such frames for the file's old contents.
    const goesOn = previousBytes === undefined && reader.resync(walk.endBytes - 8, limit, walk.nextBatch) !== undefined;
    if ((walk.endBytes === end && !goesOn) || this.#stopsSilently) return walk.nextBatch;
    const detail = `invalid frame in data that had been synced up to byte ${limit}: the log was damaged after it was written to disk`;
    return this.#skipDamage(reader, walk, limit, detail);
  }

  #replayLast(reader: LogReader, freshNumber: number, end: CleanShutdownMarker | undefined): RecoveredLog {
    const places: LocatedFrame[] = [];
    let walk = this.#walk(reader, reader.bytes.length, places);
    const detail = this.#damageAtEnd(reader, walk, end);
    const limit = detail === undefined ? reader.bytes.length : Math.max(reader.bytes.length, end?.endBytes ?? 0);
    if (detail !== undefined) {
      const nextBatch = this.#skipDamage(reader, walk, limit, detail, end);
      // Only salvage mode gets here. Treat the whole damaged segment as durable, so that none of its frames are copied
      // to the new segment. This keeps the damage detectable: if the node restarts before the salvaged data is flushed,
      // recovery must find the same damage again.
      walk = { endBytes: limit, syncedBytes: limit, nextBatch };
    }
    const keepBytes = this.#ports.probe.planted('tail-not-rewritten') ? walk.endBytes : walk.syncedBytes;
    const tail = places.filter((place) => place.offset >= keepBytes && place.frame.type !== FRAME_TYPE_CLEAN_SHUTDOWN);
    const firstBatch = tail[0]?.frame.batch ?? walk.nextBatch;
    if (tail.length > 0) this.#ports.probe.reached('tail-rewritten');
    // Any data after the frames, other than preallocated zeros or stale contents, is a torn tail.
    const cutBytes = reader.contentEnd(walk.endBytes, limit) - walk.endBytes;
    if (cutBytes > 0) {
      this.#ports.probe.reached('torn-tail-cut');
      this.#cutAt = { path: reader.path, offset: walk.endBytes, firstBatch: walk.nextBatch };
    }
    return this.#createSegment(freshNumber, keepBytes, firstBatch, tail, reader, walk.nextBatch, cutBytes);
  }

  /**
   * Returns the damage at the offset where the frame scan (`walk`) stopped. Returns undefined if the segment ends there
   * cleanly or with a torn write.
   */
  #damageAtEnd(reader: LogReader, walk: FrameScanResult, end: CleanShutdownMarker | undefined): string | undefined {
    if (this.#ports.probe.planted('damage-cut-as-tail')) return undefined;
    const witness = this.#findSyncProof(reader, walk, reader.bytes.length);
    if (witness !== undefined)
      return `invalid frame in synced data (a later frame at byte ${witness.offset} records the sync): the log was damaged after it was written to disk`;
    if (end === undefined || endsAt(reader, walk, end)) return undefined;
    return `the segment had ${end.endBytes} bytes at the last clean shutdown, but its end is missing`;
  }

  /**
   * Searches past the offset at which the frame scan (`walk`) stopped. Returns a valid frame which records that the
   * file had already been synced beyond that offset, if there is one. Such a frame proves that the invalid data at the
   * offset is corruption and not a torn write.
   */
  #findSyncProof(reader: LogReader, walk: FrameScanResult, limit: number): LocatedFrame | undefined {
    if (walk.endBytes >= limit) return undefined;
    let from = walk.endBytes - 8;
    for (;;) {
      const next = reader.resync(from, limit, 0);
      if (next === undefined || next.frame.synced > walk.endBytes) return next;
      from = next.offset;
    }
  }

  /**
   * Handles damage in a segment. Normally it throws; in salvage mode it replays every valid frame after the damage.
   * Returns the next batch number.
   */
  #skipDamage(
    reader: LogReader,
    walk: FrameScanResult,
    limit: number,
    detail: string,
    cleanEnd?: CleanShutdownMarker,
  ): number {
    let { endBytes, nextBatch } = walk;
    const damage = new DamageError(reader.path, endBytes, detail);
    const end = Math.min(limit, reader.bytes.length);
    for (;;) {
      const next = this.#policy.salvage ? reader.resync(endBytes - 8, end, nextBatch) : undefined;
      const toBytes = next?.offset ?? limit;
      if (next === undefined || next.offset > endBytes || next.frame.batch !== nextBatch) {
        const upTo = next?.frame.batch ?? cleanEnd?.nextBatch;
        const lastBatch = upTo === undefined ? {} : { lastBatch: upTo - 1 };
        this.#policy.handle(damage, { fromBytes: endBytes, toBytes, firstBatch: nextBatch, ...lastBatch, detail });
      }
      if (next === undefined) return nextBatch;
      this.#deliver(reader, next.offset, next.frame);
      endBytes = next.offset + paddedFrameBytes(next.frame.payloadBytes);
      nextBatch = next.frame.batch + (next.frame.type === FRAME_TYPE_CLEAN_SHUTDOWN ? 0 : 1);
      if (endBytes >= limit) return nextBatch;
    }
  }

  #walk(reader: LogReader, limit: number, places: LocatedFrame[] = []): FrameScanResult {
    return walkFrames(reader, limit, (offset, frame) => {
      places.push({ offset, frame });
      this.#deliver(reader, offset, frame);
    });
  }

  #deliver(reader: LogReader, offset: number, frame: FrameHeader): void {
    if (frame.type === FRAME_TYPE_CLEAN_SHUTDOWN) return;
    this.#sink.batch?.(frame.batch);
    try {
      reader.deliver(offset, frame, this.#sink);
    } catch (error) {
      if (!(error instanceof RecordPatchMismatchError)) throw error;
      throw new DamageError(reader.path, offset, error.message);
    }
    this.#batches += 1;
    this.#batchBytes += paddedFrameBytes(frame.payloadBytes);
  }

  #createSegment(
    number: number,
    previousBytes: number,
    firstBatch: number,
    tail: readonly LocatedFrame[],
    reader?: LogReader,
    nextBatch = firstBatch,
    cutBytes = 0,
  ): RecoveredLog {
    const header = { kind: 'log', version: this.#version, number, previousBytes, firstBatch } as const;
    const file = LogFile.create(this.#ports, logSegmentFileName(number), header);
    for (const { offset, frame } of tail) {
      const bytes = (reader as LogReader).bytes.slice(offset, offset + paddedFrameBytes(frame.payloadBytes));
      sealFrame(bytes, 0, { ...frame, synced: FILE_HEADER_BYTES }, file.seed, this.#checksumStart);
      file.append(bytes, 0, bytes.length);
    }
    file.publish();
    const [segments, batches, batchBytes] = [this.#segments + 1, this.#batches, this.#batchBytes];
    return { file, nextBatch, segments, batches, batchBytes, cutBytes, cutAt: this.#cutAt };
  }
}

/** Whether the valid frames end with the closing frame that `end` describes. */
function endsAt({ bytes }: LogReader, { endBytes }: FrameScanResult, end: CleanShutdownMarker): boolean {
  return endBytes === end.endBytes && readU32(bytes, endBytes - FRAME_HEADER_BYTES) === end.checksum;
}
