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
  /** The chunks from this frame's header up to the next unsealed frame. */
  readonly chunks: Chunk[];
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
  /** The total size of the unsent messages that count against the queue's size limit. Only this class changes it. */
  countedBytes = 0;
  /** The chunks that can be written. */
  #waiting: Chunk[] = [];
  /** The list that takes new chunks: that of the last unsealed frame, or else `#waiting`. */
  #tail: Chunk[] = this.#waiting;
  #inFlight: Chunk[] = [];
  #unsealed: UnsealedFrame[] = [];
  readonly #spare: Chunk[] = [];
  #longSpare: Chunk | undefined;
  /** The sequence number of the next frame. It starts at 1, because the handshake was frame 0. */
  #number = 1;

  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#inFlight.length === 0 && !this.hasUnsealed;
  }

  get hasUnsealed(): boolean {
    return this.#unsealed.length > 0;
  }

  get hasWritable(): boolean {
    return this.#waiting.length > 0;
  }

  /** Queues a copy of the payload as a frame. `counts` says whether it counts against the queue limit. */
  push(kind: FrameKind, payload: Uint8Array, start: number, end: number, counts: boolean): void {
    const frameBytes = HEADER_BYTES + end - start;
    const chunk = this.#chunkFor(frameBytes);
    chunk.end = writeFrame(chunk.bytes, chunk.end, kind, this.#number, payload, start, end);
    this.#number = (this.#number + 1) >>> 0;
    if (!counts) return;
    chunk.countedBytes += frameBytes;
    this.countedBytes += frameBytes;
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
    this.#tail = [];
    this.#pushWithoutCopy(header.bytes);
    this.#unsealed.push({ header, parts: parts.map((part) => this.#pushPart(part)), chunks: this.#tail });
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
    this.countedBytes += length;
    return chunk.bytes.subarray(chunk.end - length, chunk.end);
  }

  #pushWithoutCopy(bytes: Uint8Array): void {
    this.#tail.push({ bytes, start: 0, end: bytes.length, countedBytes: bytes.length });
    this.countedBytes += bytes.length;
  }

  /** Continues the checksum of the oldest unsealed frame. */
  sealStep(): void {
    const { header, parts, chunks } = this.#unsealed[0] as UnsealedFrame;
    const part = parts.shift() as Uint8Array;
    header.add(part.subarray(0, CHECKSUM_STEP_BYTES));
    if (part.length > CHECKSUM_STEP_BYTES) parts.unshift(part.subarray(CHECKSUM_STEP_BYTES));
    if (parts.length > 0) return;
    this.#unsealed.shift();
    this.#waiting.push(...chunks);
    if (!this.hasUnsealed) this.#tail = this.#waiting;
  }

  /**
   * Returns the next chunks to write to the connection. Call `sent` when they have been written, and before calling
   * `take` again.
   */
  take(): Uint8Array[] {
    let bytes = 0;
    let count = 0;
    while (count < this.#waiting.length) {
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
    while (this.#waiting.length > 0) {
      const chunk = this.#waiting[0] as Chunk;
      chunk.start = link.writeNow?.(chunk.bytes, chunk.end) ?? 0;
      if (chunk.start < chunk.end) return false;
      this.#waiting.shift();
      this.#release(chunk);
    }
    return true;
  }

  #release(chunk: Chunk): void {
    this.countedBytes -= chunk.countedBytes;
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
    this.#tail = this.#waiting;
    this.#inFlight = [];
    this.#unsealed = [];
    this.#spare.length = 0;
    this.#longSpare = undefined;
    this.countedBytes = 0;
  }

  #chunkFor(frameBytes: number): Chunk {
    const last = this.#tail.at(-1);
    if (last !== undefined && last.end + frameBytes <= last.bytes.length) return last;
    const chunk = frameBytes > CHUNK_BYTES ? this.#longChunk(frameBytes) : (this.#spare.pop() ?? newChunk(CHUNK_BYTES));
    this.#tail.push(chunk);
    return chunk;
  }

  #longChunk(frameBytes: number): Chunk {
    if (frameBytes > LONG_CHUNK_BYTES) return newChunk(frameBytes);
    const chunk = this.#longSpare ?? newChunk(LONG_CHUNK_BYTES);
    this.#longSpare = undefined;
    return chunk;
  }
}

function newChunk(sizeBytes: number): Chunk {
  return { bytes: largeBuffers.take(sizeBytes), start: 0, end: 0, countedBytes: 0 };
}
