/**
 * Reads a file of frames, and distinguishes damage from a torn tail.
 *
 * Reading stops at the first invalid frame. If a later valid frame records that this offset was already durable,
 * acknowledged data is missing, which is damage. Otherwise it is a torn tail from a crash, and is discarded.
 */
import { DamageError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { readFileRange } from '../file-access.ts';
import { readEntries, type EntrySink } from './entry.ts';
import {
  decodeFileHeader,
  END_OF_LOG_MARKER_BYTES,
  FILE_HEADER_BYTES,
  FRAME_ALIGNMENT,
  FRAME_TYPE_CLEAN_SHUTDOWN,
  CHECKSUM_COVERAGE_START_OFFSET,
  FRAME_HEADER_BYTES,
  paddedFrameBytes,
  readFrame,
  type DecodedFileHeader,
  type FileKind,
  type FrameHeader,
} from './frame.ts';

/** Holds a whole file in memory. A segment is at most 32 MiB plus one batch. Legacy checkpoints are read elsewhere. */
export class LogReader {
  readonly path: string;
  readonly header: DecodedFileHeader;
  readonly bytes: Uint8Array;
  readonly #checksumStart: number;

  private constructor(path: string, bytes: Uint8Array, header: DecodedFileHeader, checksumStart: number) {
    this.path = path;
    this.bytes = bytes;
    this.header = header;
    this.#checksumStart = checksumStart;
  }

  /**
   * Reads a whole file into memory. Throws a `DamageError` if the header is invalid. A crash cannot explain an invalid
   * header, because a file gets its final name only after its header is durable.
   */
  static open(
    disk: Disk,
    path: string,
    kind: FileKind,
    checksumStart: number = CHECKSUM_COVERAGE_START_OFFSET,
  ): LogReader {
    return LogReader.of(readWholeFile(disk, path), path, kind, checksumStart);
  }

  /** Like `open`, for a file that has been read already. */
  static of(bytes: Uint8Array, path: string, kind: FileKind, checksumStart: number): LogReader {
    const header = decodeFileHeader(bytes, kind);
    if (typeof header === 'string') throw new DamageError(path, 0, header);
    return new LogReader(path, bytes, header, checksumStart);
  }

  frameAt(offset: number, limit: number): FrameHeader | undefined {
    return readFrame(this.bytes, offset, limit, this.header.seed, this.#checksumStart, this.header.version);
  }

  /** Passes the entries of a valid frame to `sink`, in order. */
  deliver(offset: number, frame: FrameHeader, sink: EntrySink): void {
    const start = offset + FRAME_HEADER_BYTES;
    if (!readEntries(this.bytes, start, start + frame.payloadBytes, frame.entries, sink)) {
      throw new DamageError(this.path, offset, 'a frame has a valid checksum but malformed entries');
    }
  }

  /**
   * Finds the end of any extra data after the valid frames, which end at offset `start`. Returns `start` if there is no
   * such data. Trailing zeros do not count as data. If the file was reused, its old contents do not count either. A run
   * of zeros separates those contents from the frames.
   */
  contentEnd(start: number, limit: number): number {
    const { bytes, header } = this;
    let at = limit;
    while (at > start && bytes[at - 1] === 0) at -= 1;
    if (at > header.olderBytes) return at;
    // In a reused file, the remains of a torn frame look the same as the file's old contents. The writer puts
    // `END_OF_LOG_MARKER_BYTES` zeros after the last frame, so check only whether those zeros are intact.
    const markEnd = Math.min(start + END_OF_LOG_MARKER_BYTES, header.olderBytes, limit);
    for (let mark = start; mark < markEnd; mark += 1) if (bytes[mark] !== 0) return markEnd;
    return start;
  }

  /**
   * Finds the next valid frame after an invalid one, to continue a salvage or to distinguish damage from a torn tail.
   * Frames are aligned to 8 bytes, and batch numbers only increase.
   */
  resync(offset: number, limit: number, aboveBatch: number): { offset: number; frame: FrameHeader } | undefined {
    for (let at = offset + FRAME_ALIGNMENT; at + FRAME_HEADER_BYTES <= limit; at += FRAME_ALIGNMENT) {
      const frame = this.frameAt(at, limit);
      if (frame !== undefined && frame.batch >= aboveBatch && frame.synced <= at) return { offset: at, frame };
    }
    return undefined;
  }
}

/**
 * Returns the offset within a log frame of the first byte that the frame's checksum covers. To test the simulator, a
 * deliberate bug can be enabled that leaves the frame header out of the checksum.
 */
export function frameChecksumCoverageStart(probe: TestInstrumentationProbe): number {
  return probe.planted('checksum-over-body-only') ? FRAME_HEADER_BYTES : CHECKSUM_COVERAGE_START_OFFSET;
}

/** Reads only a file's header. Throws a `DamageError` if it is invalid, as `LogReader.open` does. */
export function readFileHeader(disk: Disk, path: string, kind: FileKind): DecodedFileHeader {
  const header = decodeFileHeader(readFileRange(disk, path, 0, FILE_HEADER_BYTES), kind);
  if (typeof header === 'string') throw new DamageError(path, 0, header);
  return header;
}

/** The result of scanning a segment's frames. */
export interface FrameScanResult {
  /** End offset of the last valid frame. */
  readonly endBytes: number;
  /**
   * The offset up to which the file is known to be durable. Each frame records how much of the file had been synced
   * before it, and this is the maximum over the valid frames.
   */
  readonly syncedBytes: number;
  readonly nextBatch: number;
}

/** Visits the frames from the start of the file until one is invalid or out of sequence. */
export function walkFrames(
  reader: LogReader,
  limit: number,
  visit: (offset: number, frame: FrameHeader) => void,
): FrameScanResult {
  let offset = FILE_HEADER_BYTES;
  let nextBatch = reader.header.firstBatch;
  let syncedBytes = FILE_HEADER_BYTES;
  for (;;) {
    const frame = reader.frameAt(offset, limit);
    if (frame === undefined || frame.batch !== nextBatch || frame.synced > offset) break;
    visit(offset, frame);
    // A clean shutdown ends the log with a closing frame. That frame does not use up its batch number: the first batch
    // after the restart has the same number.
    if (frame.type !== FRAME_TYPE_CLEAN_SHUTDOWN) nextBatch += 1;
    syncedBytes = Math.max(syncedBytes, frame.synced);
    offset += paddedFrameBytes(frame.payloadBytes);
    if (frame.type === FRAME_TYPE_CLEAN_SHUTDOWN) break;
  }
  return { endBytes: offset, syncedBytes, nextBatch };
}

export function readWholeFile(disk: Disk, path: string): Uint8Array {
  const file = disk.open(path);
  const bytes = new Uint8Array(file.sizeBytes());
  const read = file.readNow(bytes, 0, bytes.length, 0);
  file.close();
  return bytes.subarray(0, read);
}
