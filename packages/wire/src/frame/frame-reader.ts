/**
 * An incremental parser for the frames of a peer connection.
 *
 * Call `feed` with a chunk, then call `next` until it returns `NEED_MORE`. When `next` returns `FRAME_READY`, the
 * payload is `bytes[start, end)`, valid until the next call. When it returns `FRAME_ERROR`, the stream is unusable, and
 * `problem` gives the reason.
 *
 * 1. The buffer grows with the data received, not with the length that a header declares. It is at most twice the bytes
 *    received, until over 512 KiB of a frame have arrived. It then grows to the frame's size in one step.
 * 2. A frame that lies entirely within one chunk is not copied.
 * 3. A large frame is checksummed as it arrives, so that its last chunk takes no longer than the others.
 */
import { assert } from '@torc/base/assert';
import { copyBytes } from '@torc/base/bytes';
import { LARGE_BUFFER_BYTES, largeBuffers } from '@torc/base/large-buffers';
import {
  FRAME_KIND_BYE,
  HEADER_BYTES,
  FRAME_KIND_HELLO,
  FRAME_KIND_MESSAGE,
  LongFrameHeader,
  ReceivedHeader,
  FRAME_KIND_LIVENESS_PROBE,
  type FrameKind,
} from './frame.ts';
import { FRAME_LIMITS } from './limits.ts';

export const NEED_MORE = 0;
export const FRAME_READY = 1;
export const FRAME_ERROR = 2;

export type FrameReadResult = typeof NEED_MORE | typeof FRAME_READY | typeof FRAME_ERROR;

const NO_BYTES = new Uint8Array(0);
const FIRST_KEEP_BYTES = 1024;
/**
 * A buffer larger than this is released as soon as its frame has been read. This size fits one message of a table
 * transfer.
 */
const MAX_RETAINED_BYTES = LARGE_BUFFER_BYTES;

export class FrameReader {
  kind: FrameKind = FRAME_KIND_HELLO;
  bytes: Uint8Array = NO_BYTES;
  start = 0;
  end = 0;
  problem = '';

  #messageBytes = 0;
  #number = 0;
  /** `#number` cannot tell, because it wraps. */
  #hasReadFrame = false;
  #chunk: Uint8Array = NO_BYTES;
  #chunkEnd = 0;
  #at = 0;
  /** A buffer for the bytes received so far of a frame that is still incomplete. */
  #partial: Uint8Array = NO_BYTES;
  #partialBytes = 0;
  readonly #header = new ReceivedHeader();
  /** Whether the next frame's header has been read and verified. */
  #isHeaderRead = false;
  /** Accumulates the payload checksum of the large frame that is being received. */
  #expectedHeader: LongFrameHeader | undefined;

  /**
   * Starts accepting messages of up to `maxBytes`. Until then, only `FRAME_KIND_HELLO` and `FRAME_KIND_BYE` frames are
   * accepted.
   */
  allowMessages(maxBytes: number): void {
    this.#messageBytes = maxBytes;
  }

  /** The bytes received so far of an incomplete frame. */
  get partialBytes(): number {
    return this.#partialBytes;
  }

  get heldBytes(): number {
    return this.#partial.length;
  }

  /**
   * Supplies the first `length` bytes of `chunk` as input. The caller may reuse the chunk once `next` has returned
   * `NEED_MORE`.
   */
  feed(chunk: Uint8Array, length: number = chunk.length): void {
    assert(this.#at === this.#chunkEnd, 'the previous chunk must be consumed before the next is fed');
    this.#chunk = chunk;
    this.#chunkEnd = length;
    this.#at = 0;
  }

  next(): FrameReadResult {
    if (this.problem !== '') return FRAME_ERROR;
    this.bytes = NO_BYTES;
    if (this.#partialBytes > 0) return this.#continuePartial();
    if (this.#partial.length > MAX_RETAINED_BYTES) this.#releaseBuffer();
    const left = this.#chunkEnd - this.#at;
    if (left >= HEADER_BYTES) {
      if (!this.#takeHeader(this.#chunk, this.#at)) return FRAME_ERROR;
      const frameBytes = HEADER_BYTES + this.#header.payloadBytes;
      if (left >= frameBytes) {
        const at = this.#at;
        this.#at += frameBytes;
        return this.#deliver(this.#chunk, at, frameBytes);
      }
    }
    if (left > 0) this.#keep(left);
    return this.#needMore();
  }

  /** Continues a frame that began in an earlier chunk. */
  #continuePartial(): FrameReadResult {
    if (!this.#isHeaderRead) {
      this.#keep(Math.min(HEADER_BYTES - this.#partialBytes, this.#chunkEnd - this.#at));
      if (this.#partialBytes < HEADER_BYTES) return this.#needMore();
      if (!this.#takeHeader(this.#partial, 0)) return FRAME_ERROR;
    }
    const frameBytes = HEADER_BYTES + this.#header.payloadBytes;
    this.#keep(Math.min(frameBytes - this.#partialBytes, this.#chunkEnd - this.#at));
    if (frameBytes > LARGE_BUFFER_BYTES) this.#checksumReceivedPart();
    if (this.#partialBytes < frameBytes) return this.#needMore();
    this.#partialBytes = 0;
    return this.#deliver(this.#partial, 0, frameBytes);
  }

  #checksumReceivedPart(): void {
    const frame = this.#partial;
    const { kind, payloadBytes } = this.#header;
    const header = (this.#expectedHeader ??= new LongFrameHeader(kind as FrameKind, this.#number, payloadBytes));
    header.add(frame.subarray(HEADER_BYTES + header.checksummedBytes, this.#partialBytes));
  }

  #takeHeader(bytes: Uint8Array, at: number): boolean {
    if (!this.#header.read(bytes, at, this.#number)) return this.#fail('a frame header is corrupt or out of sequence');
    const { kind, payloadBytes: length } = this.#header;
    const isMessage = kind === FRAME_KIND_MESSAGE && this.#messageBytes > 0 && this.#hasReadFrame;
    const maxBytes = isMessage ? this.#messageBytes : this.#maxControlBytes(kind);
    if (maxBytes === undefined) return this.#fail(`unexpected frame of kind ${kind}`);
    if (length > maxBytes) return this.#fail(`a frame of ${length} bytes exceeds the limit of ${maxBytes}`);
    this.#isHeaderRead = true;
    return true;
  }

  /** Returns the maximum payload size for a frame of this kind, or `undefined` if the kind is not allowed now. */
  #maxControlBytes(kind: number): number | undefined {
    if (kind === FRAME_KIND_BYE) return 1;
    if (!this.#hasReadFrame) return kind === FRAME_KIND_HELLO ? FRAME_LIMITS.helloBytes : undefined;
    return kind === FRAME_KIND_LIVENESS_PROBE && this.#messageBytes > 0 ? 0 : undefined;
  }

  #deliver(bytes: Uint8Array, at: number, frameBytes: number): FrameReadResult {
    const isValid = this.#expectedHeader?.matches(bytes) ?? this.#header.matchesPayload(bytes, at);
    this.#isHeaderRead = false;
    this.#expectedHeader = undefined;
    if (!isValid) {
      this.#fail('a frame payload has a wrong checksum');
      return FRAME_ERROR;
    }
    this.#number = (this.#number + 1) >>> 0;
    this.#hasReadFrame = true;
    this.kind = this.#header.kind as FrameKind;
    this.bytes = bytes;
    this.start = at + HEADER_BYTES;
    this.end = at + frameBytes;
    return FRAME_READY;
  }

  #keep(count: number): void {
    const needed = this.#partialBytes + count;
    if (needed > this.#partial.length) {
      const maxBytes = needed > LARGE_BUFFER_BYTES ? Infinity : Math.min(this.#partial.length * 2, LARGE_BUFFER_BYTES);
      const larger = largeBuffers.takeForInput(Math.max(needed, Math.min(maxBytes, this.#wantedBytes())));
      copyBytes(this.#partial, 0, this.#partialBytes, larger, 0);
      this.#partial = larger;
    }
    copyBytes(this.#chunk, this.#at, this.#at + count, this.#partial, this.#partialBytes);
    largeBuffers.prefault(this.#partial.length, count, 'peer');
    this.#partialBytes = needed;
    this.#at += count;
  }

  /**
   * Returns the size to which the buffer for an incomplete frame may grow. That is the frame's full length if its
   * header has been read, but at least `FIRST_KEEP_BYTES`.
   */
  #wantedBytes(): number {
    const length = this.#isHeaderRead && this.#partialBytes >= HEADER_BYTES ? this.#header.payloadBytes : 0;
    return Math.max(FIRST_KEEP_BYTES, HEADER_BYTES + length);
  }

  #releaseBuffer(): void {
    largeBuffers.give(this.#partial);
    this.#partial = NO_BYTES;
  }

  #needMore(): FrameReadResult {
    this.#chunk = NO_BYTES;
    this.#chunkEnd = 0;
    this.#at = 0;
    return NEED_MORE;
  }

  #fail(problem: string): false {
    this.problem = problem;
    this.#chunk = NO_BYTES;
    this.#chunkEnd = 0;
    this.#partial = NO_BYTES;
    this.#at = 0;
    return false;
  }
}
