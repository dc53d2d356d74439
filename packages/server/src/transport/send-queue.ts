/**
 * The queue of outgoing frames. Frames are packed into large chunks, so that those of one event-loop turn need one
 * system call, and a small message needs no buffer of its own.
 *
 * A very large frame is *unsealed* until its checksum has been computed, in steps. It and all later frames wait for
 * that.
 */
import { concatBytes, totalBytesOf } from '@torc/base/bytes';
import { largeBuffers } from '@torc/base/large-buffers';
import { HEADER_BYTES, LongFrameHeader, writeFrame, type FrameKind } from '@torc/wire/frame/frame';
import { FRAME_LIMITS } from '@torc/wire/frame/limits';
import type { ByteLink } from './link.ts';

/** The normal chunk size. A larger frame gets a chunk of `LONG_CHUNK_BYTES`, or of its own size if that is larger. */
const CHUNK_BYTES = 128 * 1024;
/** The chunk size for large frames, such as parts of SSTables. One such chunk is kept for reuse. */
const LONG_CHUNK_BYTES = 512 * 1024;
/** Maximum size of one write, unless a single chunk is larger. */
const WRITE_BYTES = 256 * 1024;
/** Maximum number of normal chunks kept for reuse. */
const SPARE_CHUNKS = 4;
/** A part below this fraction of its buffer is copied. Retaining it would hold far more memory than is counted. */
const MIN_RETAINED_SHARE: number = 1 / 3;
/** Frames above this size are checksummed in steps, after they have been queued. */
const MAX_INLINE_CHECKSUM_BYTES: number = 4 * 1024 * 1024;
const CHECKSUM_STEP_BYTES = 128 * 1024;

const NO_BYTES = new Uint8Array(0);

interface UnsealedFrame {
  readonly header: LongFrameHeader;
  /** The parts of the payload that the checksum does not cover yet. */
  readonly parts: Uint8Array[];
}

interface Chunk {
  readonly bytes: Uint8Array;
  /** The number of this chunk's bytes that have already been sent. */
  start: number;
  end: number;
  /** How many of this chunk's bytes count against the queue's size limit. */
  countedBytes: number;
}

export class SendQueue {
  #waiting: Chunk[] = [];
  #inFlight: Chunk[] = [];
  #unsealed: UnsealedFrame[] = [];
  readonly #spare: Chunk[] = [];
  #longSpare: Chunk | undefined;
  #countedBytes = 0;
  /** The sequence number of the next frame. It starts at 1, because the handshake was frame 0. */
  #number = 1;

  /** The total size of the unsent messages that count against the queue's size limit. */
  get countedBytes(): number {
    return this.#countedBytes;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#inFlight.length === 0;
  }

  get hasUnsealed(): boolean {
    return this.#unsealed.length > 0;
  }

  get hasWritable(): boolean {
    return this.#writableAt(0) !== undefined;
  }

  /** Queues a copy of the payload as a frame. `counts` says whether it counts against the queue limit. */
  push(kind: FrameKind, payload: Uint8Array, start: number, end: number, counts: boolean): void {
    const frameBytes = HEADER_BYTES + end - start;
    const chunk = this.#chunkFor(frameBytes);
    chunk.end = writeFrame(chunk.bytes, chunk.end, kind, this.#number, payload, start, end);
    this.#number = (this.#number + 1) >>> 0;
    if (!counts) return;
    chunk.countedBytes += frameBytes;
    this.#countedBytes += frameBytes;
  }

  /**
   * Like `push`, for a payload in several parts. A large part from `largeBuffers` may be retained instead of copied.
   * The frame always counts against the queue limit.
   */
  pushParts(kind: FrameKind, parts: readonly Uint8Array[]): void {
    const length = totalBytesOf(parts);
    if (length <= FRAME_LIMITS.helloBytes) return this.push(kind, concatBytes(parts), 0, length, true);
    const header = new LongFrameHeader(kind, this.#number, length);
    this.#number = (this.#number + 1) >>> 0;
    if (length <= MAX_INLINE_CHECKSUM_BYTES) {
      for (const part of parts) header.add(part);
      for (const part of [header.bytes, ...parts]) this.#pushPart(part);
      return;
    }
    this.#pushWithoutCopy(header.bytes);
    this.#unsealed.push({ header, parts: parts.map((part) => this.#pushPart(part)) });
  }

  /** Returns the queued bytes. */
  #pushPart(part: Uint8Array): Uint8Array {
    const { length } = part;
    if (length === 0) return NO_BYTES;
    if (length >= part.buffer.byteLength * MIN_RETAINED_SHARE && largeBuffers.retain(part)) {
      this.#pushWithoutCopy(part);
      return part;
    }
    const chunk = this.#chunkFor(length);
    chunk.bytes.set(part, chunk.end);
    chunk.end += length;
    chunk.countedBytes += length;
    this.#countedBytes += length;
    return chunk.bytes.subarray(chunk.end - length, chunk.end);
  }

  #pushWithoutCopy(bytes: Uint8Array): void {
    this.#waiting.push({ bytes, start: 0, end: bytes.length, countedBytes: bytes.length });
    this.#countedBytes += bytes.length;
  }

  /** Continues the checksum of the oldest unsealed frame. */
  sealStep(): void {
    const { header, parts } = this.#unsealed[0] as UnsealedFrame;
    const part = parts.shift() as Uint8Array;
    header.add(part.subarray(0, CHECKSUM_STEP_BYTES));
    if (part.length > CHECKSUM_STEP_BYTES) parts.unshift(part.subarray(CHECKSUM_STEP_BYTES));
    if (parts.length === 0) this.#unsealed.shift();
  }

  /** Returns the queued chunk at `index`, or `undefined` if it is a frame header whose checksum is incomplete. */
  #writableAt(index: number): Chunk | undefined {
    const chunk = this.#waiting.at(index);
    return chunk?.bytes === this.#unsealed.at(0)?.header.bytes ? undefined : chunk;
  }

  /**
   * Returns the next chunks to write to the connection. Call `sent` when they have been written, and before calling
   * `take` again.
   */
  take(): Uint8Array[] {
    let bytes = 0;
    let count = 0;
    while (this.#writableAt(count) !== undefined) {
      const { end } = this.#waiting[count] as Chunk;
      if (count > 0 && bytes + end > WRITE_BYTES) break;
      bytes += end;
      count += 1;
    }
    this.#inFlight = this.#waiting.splice(0, count);
    return this.#inFlight.map((chunk) => chunk.bytes.subarray(chunk.start, chunk.end));
  }

  /** Called when the chunks returned by `take` have been written. */
  sent(): void {
    for (const chunk of this.#inFlight) this.#release(chunk);
    this.#inFlight = [];
  }

  /**
   * Sends as much as possible without blocking. Returns false if writable data remains. The caller must then get the
   * rest with `take` and write it asynchronously.
   */
  sendNow(link: ByteLink): boolean {
    for (let chunk = this.#writableAt(0); chunk !== undefined; chunk = this.#writableAt(0)) {
      chunk.start = link.writeNow?.(chunk.bytes, chunk.end) ?? 0;
      if (chunk.start < chunk.end) return false;
      this.#waiting.shift();
      this.#release(chunk);
    }
    return true;
  }

  #release(chunk: Chunk): void {
    this.#countedBytes -= chunk.countedBytes;
    chunk.start = 0;
    chunk.end = 0;
    chunk.countedBytes = 0;
    if (chunk.bytes.length === LONG_CHUNK_BYTES) this.#longSpare = chunk;
    else if (chunk.bytes.length === CHUNK_BYTES && this.#spare.length < SPARE_CHUNKS) this.#spare.push(chunk);
    else largeBuffers.give(chunk.bytes);
  }

  /** Discards all frames. Their chunks are not reused, because a socket write may still be using them. */
  clear(): void {
    this.#waiting = [];
    this.#inFlight = [];
    this.#unsealed = [];
    this.#spare.length = 0;
    this.#longSpare = undefined;
    this.#countedBytes = 0;
  }

  #chunkFor(frameBytes: number): Chunk {
    const last = this.#waiting.at(-1);
    if (last !== undefined && last.end + frameBytes <= last.bytes.length) return last;
    const bytes = frameBytes <= CHUNK_BYTES ? CHUNK_BYTES : Math.max(frameBytes, LONG_CHUNK_BYTES);
    const chunk = this.#takeSpare(bytes) ?? { bytes: largeBuffers.take(bytes), start: 0, end: 0, countedBytes: 0 };
    this.#waiting.push(chunk);
    return chunk;
  }

  #takeSpare(bytes: number): Chunk | undefined {
    if (bytes === CHUNK_BYTES) return this.#spare.pop();
    const spare = bytes === LONG_CHUNK_BYTES ? this.#longSpare : undefined;
    if (spare !== undefined) this.#longSpare = undefined;
    return spare;
  }
}
