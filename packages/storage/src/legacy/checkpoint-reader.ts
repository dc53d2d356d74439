/**
 * Reads a legacy checkpoint file (`docs/internals/formats/checkpoint.md`) one frame at a time. The file was durable
 * before it got its final name, so an invalid byte or a missing end frame is damage. These files are unrelated to
 * today's checkpoints, which are copies of a data directory (`../maintenance/checkpoint.ts`).
 */
import { enlarged, readU32 } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import { readEntries, type EntrySink } from '../commit-log/entry.ts';
import {
  decodeFileHeader,
  FILE_HEADER_BYTES,
  FRAME_TYPE_CHECKPOINT_END,
  FRAME_HEADER_BYTES,
  paddedFrameBytes,
  CHECKSUM_COVERAGE_START_OFFSET,
  readFrame,
  type DecodedFileHeader,
  type FrameHeader,
} from '../commit-log/frame.ts';
import { LogReader } from '../commit-log/log-reader.ts';
import { checkpointName } from '../commit-log/names.ts';
import type { StartupDamagePolicy } from '../commit-log/salvage.ts';

/**
 * Passes the entries of a legacy checkpoint file to `sink`. In salvage mode, invalid frames are skipped instead of
 * causing an error.
 */
export function readCheckpoint(disk: Disk, number: number, policy: StartupDamagePolicy, sink: EntrySink): void {
  const path = checkpointName(number);
  const file = disk.open(path);
  try {
    new CheckpointReader(path, file, sink).run();
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    policy.handle(error, { toBytes: file.sizeBytes() });
    salvageCheckpoint(disk, path, error.offset, sink);
  } finally {
    file.close();
  }
}

class CheckpointReader {
  readonly #path: string;
  readonly #file: DiskFile;
  readonly #sink: EntrySink;
  readonly #size: number;
  #bytes = new Uint8Array(FRAME_HEADER_BYTES);
  #offset = 0;
  #batch = 1;

  constructor(path: string, file: DiskFile, sink: EntrySink) {
    this.#path = path;
    this.#file = file;
    this.#sink = sink;
    this.#size = file.sizeBytes();
  }

  run(): void {
    this.#fill(0, Math.min(FILE_HEADER_BYTES, this.#size));
    const header = decodeFileHeader(this.#bytes.subarray(0, Math.min(FILE_HEADER_BYTES, this.#size)), 'checkpoint');
    if (typeof header === 'string') throw new DamageError(this.#path, 0, header);
    this.#offset = FILE_HEADER_BYTES;
    while (this.#frame(header).type !== FRAME_TYPE_CHECKPOINT_END);
    if (this.#offset !== this.#size) this.#damaged('bytes follow the end of the checkpoint');
  }

  #frame({ seed, version }: DecodedFileHeader): FrameHeader {
    if (this.#size - this.#offset < FRAME_HEADER_BYTES) this.#damaged('the checkpoint is truncated');
    this.#fill(0, FRAME_HEADER_BYTES);
    const length = paddedFrameBytes(readU32(this.#bytes, 4));
    if (length > this.#size - this.#offset) this.#damaged('invalid frame');
    this.#fill(FRAME_HEADER_BYTES, length);
    const frame = readFrame(this.#bytes, 0, length, seed, CHECKSUM_COVERAGE_START_OFFSET, version);
    if (frame === undefined || frame.batch !== this.#batch) this.#damaged('invalid frame');
    const payloadEnd = FRAME_HEADER_BYTES + frame.payloadBytes;
    if (!readEntries(this.#bytes, FRAME_HEADER_BYTES, payloadEnd, frame.entries, this.#sink)) {
      this.#damaged('a frame has a valid checksum but malformed entries');
    }
    this.#batch += 1;
    this.#offset += length;
    return frame;
  }

  /**
   * Reads bytes [start, end) of the current frame from the file into `#bytes`. The frame begins at file offset
   * `#offset`.
   */
  #fill(start: number, end: number): void {
    if (end > this.#bytes.length) this.#bytes = enlarged(this.#bytes, end);
    const read = this.#file.readNow(this.#bytes, start, end - start, this.#offset + start);
    if (read < end - start) this.#damaged('unexpected end of file');
  }

  #damaged(detail: string): never {
    throw new DamageError(this.#path, this.#offset, detail);
  }
}

function salvageCheckpoint(disk: Disk, path: string, from: number, sink: EntrySink): void {
  if (from < FILE_HEADER_BYTES) return;
  const reader = LogReader.open(disk, path, 'checkpoint');
  for (let at = from; ;) {
    const next = reader.resync(at, reader.bytes.length, 0);
    if (next === undefined) return;
    reader.deliver(next.offset, next.frame, sink);
    at = next.offset + paddedFrameBytes(next.frame.payloadBytes) - 8;
  }
}
