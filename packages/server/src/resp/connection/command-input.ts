/**
 * The commands that a client has sent but that have not run yet: the decoder's input, followed by chunks that arrived
 * while the connection was paused.
 *
 * Many clients send a whole pipeline before reading any reply. If the node stopped reading as soon as its output
 * blocked, both sides would deadlock. It therefore keeps reading and buffers the commands, up to a limit.
 */
import type { BufferPool } from '@torc/base/buffer-pool';
import { copyBytes } from '@torc/base/bytes';
import { LARGE_BUFFER_BYTES } from '@torc/base/large-buffers';
import type { Clock } from '@torc/base/ports/clock';
import type { Session } from '@torc/commands/session';
import type { MemoryHolding } from '@torc/node/memory/stage-memory';
import type { MemoryClient } from '@torc/node/memory/stalled-client-evictor';
import { UploadTimer } from '@torc/node/memory/upload-timer';
import type { LargeWork, WorkMemory } from '@torc/node/memory/work-memory';
import { NEED_MORE, RespDecoder, type DecodeResult } from '@torc/wire/resp/decoder';
import type { RespLimits } from '@torc/wire/resp/limits';

/**
 * Minimum size of a newly allocated input buffer. The more input is already buffered, the larger the next buffer is, up
 * to `LARGEST_PIECE_BYTES`.
 */
const FIRST_PIECE_BYTES = 4 * 1024;
const LARGEST_PIECE_BYTES = 64 * 1024;

interface InputHost {
  readonly clock: Clock;
  readonly limits: RespLimits;
  readonly inputBuffers: BufferPool;
  readonly node: { readonly workMemory: WorkMemory };
}

interface Chunk {
  readonly bytes: Uint8Array;
  end: number;
}

export class CommandInput {
  readonly decoder: RespDecoder;
  /** The number of received bytes that are queued here and have not been passed to the decoder yet. */
  waitingBytes = 0;
  /** The memory that `reportUsage` has last reported. */
  heldBytes = 0;
  #chunks: Chunk[] = [];
  /**
   * The input chunk that was most recently passed to the decoder. The decoder may still refer to the bytes of this
   * chunk.
   */
  #fed: Chunk | undefined;
  readonly #pool: BufferPool;
  readonly #memory: WorkMemory;
  /** The decoder's buffer while it is large. */
  readonly #largeBuffer: MemoryHolding;
  /** All other input, and the session's transaction. */
  readonly #queued: MemoryHolding;
  #hasWaitedForBuffer = false;
  readonly #clock: Clock;
  /** Set while the decoder has a substantial part of a command. */
  #upload: UploadTimer | undefined;
  /** The decoder's `partialBytes` at the last report. A decrease means that a new command has begun. */
  #partialBytes = 0;
  readonly #onMove: () => void;

  /**
   * `onMove` is called just before the method `next` relocates the bytes in the decoder's input buffer. Saved offsets
   * into that buffer are invalid afterwards.
   */
  constructor({ clock, inputBuffers, limits, node }: InputHost, client: MemoryClient, onMove: () => void) {
    this.#clock = clock;
    this.#pool = inputBuffers;
    this.#memory = node.workMemory;
    this.#largeBuffer = node.workMemory.receiving.growingHolding(client);
    this.#queued = node.workMemory.queued.growingHolding(client);
    this.#onMove = onMove;
    this.decoder = new RespDecoder(limits, inputBuffers);
  }

  get unreadBytes(): number {
    return this.decoder.unreadBytes + this.waitingBytes;
  }

  /** Whether the node has memory for more input. A connection that has a large buffer must be able to fill it. */
  get mayQueue(): boolean {
    return this.#queued.mayGrow || this.#largeBuffer.bytes > 0;
  }

  /** Whether the decoder would allocate a large buffer for `length` more bytes. They must then pass through `add`. */
  needsLargeBuffer(length: number): boolean {
    const { heldBytes, spareBytes } = this.decoder;
    const usedBytes = heldBytes - spareBytes;
    return length > spareBytes && usedBytes > 0 && usedBytes + length > LARGE_BUFFER_BYTES;
  }

  /** Calls `wake` when `mayQueue` has become true. */
  whenMayQueue(wake: () => void): void {
    this.#memory.whenMayGrow(this.#queued, this.#upload?.pauseUntil(wake) ?? wake);
  }

  /** Calls `wake` when `next` can use the input that it has left over. */
  whenBufferMayGrow(wake: () => void): void {
    const resume = this.#upload?.pauseUntil(wake) ?? wake;
    if (this.#largeBuffer.bytes > 0) return this.#memory.whenMayGrow(this.#largeBuffer, resume);
    this.#memory.reserve(this.#bufferWork(), 0, () => {
      this.#hasWaitedForBuffer = true;
      resume();
    });
  }

  /** Buffers a copy of the first `length` bytes of a chunk. */
  add(chunk: Uint8Array, length: number): void {
    let piece = this.#chunks.at(-1);
    if (piece === undefined || piece.bytes.length - piece.end < length) {
      const usual = Math.min(Math.max(this.waitingBytes, FIRST_PIECE_BYTES), LARGEST_PIECE_BYTES);
      piece = { bytes: this.#pool.take(Math.max(length, usual)), end: 0 };
      this.#chunks.push(piece);
    }
    copyBytes(chunk, 0, length, piece.bytes, piece.end);
    piece.end += length;
    this.waitingBytes += length;
  }

  /**
   * Decodes the next command. When the decoder runs out of input, it is fed the chunks that were buffered here. Some
   * are left over if a large command has no memory to grow.
   */
  next(): DecodeResult {
    let progress = this.decoder.next();
    while (progress === NEED_MORE && this.waitingBytes > 0) {
      const piece = this.#chunks[0] as Chunk;
      this.#onMove();
      this.keep();
      if (this.needsLargeBuffer(piece.end) && !this.#takeRoomForBuffer()) break;
      this.#chunks.shift();
      this.waitingBytes -= piece.end;
      this.decoder.feed(piece.bytes, piece.end);
      this.#fed = piece;
      progress = this.decoder.next();
    }
    return progress;
  }

  #takeRoomForBuffer(): boolean {
    // The speed is judged only before the buffer grows. Otherwise uploads that overtake and then slow down would make
    // way for one another, until they had used up the stage's reserve.
    this.#largeBuffer.isSlow = this.#isSlow();
    const hasRoom = this.#largeBuffer.bytes > 0 ? this.#largeBuffer.mayGrow : this.#memory.admits(this.#bufferWork());
    if (hasRoom) this.#hasWaitedForBuffer = false;
    return hasRoom;
  }

  #bufferWork(): LargeWork {
    const { announcedBytes, heldBytes } = this.decoder;
    const sizeBytes = this.#largeBuffer.isSlow ? undefined : Math.max(announcedBytes, heldBytes);
    return { stage: this.#memory.receiving, mayWrite: false, hasWaited: this.#hasWaitedForBuffer, sizeBytes };
  }

  #isSlow(): boolean {
    return this.#upload?.isSlow(this.decoder.partialBytes, this.decoder.expectedBytes) === true;
  }

  #timeUpload(partialBytes: number): void {
    if (partialBytes < this.#partialBytes) this.#upload = undefined;
    if (partialBytes > FIRST_PIECE_BYTES) this.#upload ??= new UploadTimer(this.#clock);
    this.#partialBytes = partialBytes;
    this.#queued.isSlow = this.#isSlow();
  }

  /**
   * Makes the decoder copy the input that it has not consumed yet, so that the buffer holding that input can be reused.
   * Must be called whenever the connection stops decoding commands.
   */
  keep(): void {
    this.decoder.keep();
    if (this.#fed === undefined) return;
    this.#pool.give(this.#fed.bytes);
    this.#fed = undefined;
  }

  /** Reports the memory of the buffered input and of the session's transaction. */
  reportUsage({ transaction }: Session): void {
    const bufferBytes = this.decoder.heldBytes;
    const heldBytes = bufferBytes + this.waitingBytes + (transaction?.keptBytes ?? 0);
    if (heldBytes === 0 && this.heldBytes === 0) return;
    this.heldBytes = heldBytes;
    const { partialBytes } = this.decoder;
    if (partialBytes !== this.#partialBytes) this.#timeUpload(partialBytes);
    const largeBytes = bufferBytes > LARGE_BUFFER_BYTES ? bufferBytes : 0;
    this.#largeBuffer.set(largeBytes);
    this.#queued.set(heldBytes - largeBytes);
  }

  /** Discards all input. */
  drop(): void {
    this.decoder.drop();
    this.#chunks = [];
    this.#fed = undefined;
    this.waitingBytes = 0;
    this.heldBytes = 0;
    this.#largeBuffer.release();
    this.#queued.release();
  }
}
