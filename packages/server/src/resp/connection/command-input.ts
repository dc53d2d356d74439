/**
 * The commands that a client has sent but that have not run yet: the decoder's input, followed by chunks that arrived
 * while the connection was paused.
 *
 * Many clients send a whole pipeline before reading any reply. If the node stopped reading as soon as its output
 * blocked, both sides would deadlock. It therefore keeps reading and buffers the commands, up to a limit.
 */
import type { BufferPool } from '@torc/base/buffer-pool';
import { copyBytes } from '@torc/base/bytes';
import type { Session } from '@torc/commands/session';
import { NEED_MORE, RespDecoder, type DecodeResult } from '@torc/wire/resp/decoder';
import type { RespLimits } from '@torc/wire/resp/limits';
import type { EvictableBufferOwner, ConnectionBufferUsage } from './buffer-memory-limit.ts';

/**
 * Minimum size of a newly allocated input buffer. The more input is already buffered, the larger the next buffer is, up
 * to `LARGEST_PIECE_BYTES`.
 */
const FIRST_PIECE_BYTES = 4 * 1024;
const LARGEST_PIECE_BYTES = 64 * 1024;

interface Chunk {
  readonly bytes: Uint8Array;
  end: number;
}

export class CommandInput {
  readonly decoder: RespDecoder;
  /** This connection's share of the node's input memory. */
  readonly usage: ConnectionBufferUsage<EvictableBufferOwner>;
  /** The number of received bytes that are queued here and have not been passed to the decoder yet. */
  waitingBytes = 0;
  #chunks: Chunk[] = [];
  /**
   * The input chunk that was most recently passed to the decoder. The decoder may still refer to the bytes of this
   * chunk.
   */
  #fed: Chunk | undefined;
  readonly #pool: BufferPool;
  readonly #onMove: () => void;

  /**
   * `onMove` is called just before the method `next` relocates the bytes in the decoder's input buffer. Saved offsets
   * into that buffer are invalid afterwards.
   */
  constructor(
    limits: RespLimits,
    pool: BufferPool,
    usage: ConnectionBufferUsage<EvictableBufferOwner>,
    onMove: () => void,
  ) {
    this.usage = usage;
    this.#pool = pool;
    this.#onMove = onMove;
    this.decoder = new RespDecoder(limits, pool);
  }

  get unreadBytes(): number {
    return this.decoder.unreadBytes + this.waitingBytes;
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

  /** Decodes the next command. When the decoder runs out of input, it is fed the chunks that were buffered here. */
  next(): DecodeResult {
    let progress = this.decoder.next();
    while (progress === NEED_MORE && this.waitingBytes > 0) {
      const piece = this.#chunks.shift() as Chunk;
      this.waitingBytes -= piece.end;
      this.#onMove();
      this.keep();
      this.decoder.feed(piece.bytes, piece.end);
      this.#fed = piece;
      progress = this.decoder.next();
    }
    return progress;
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

  /** Reports the memory of the buffered input and of the session's transaction. This may evict other connections. */
  reportUsage({ transaction }: Session): void {
    this.usage.set(this.decoder.heldBytes + this.waitingBytes + (transaction?.keptBytes ?? 0), true);
  }

  /** Discards all input. */
  drop(): void {
    this.decoder.drop();
    this.#chunks = [];
    this.#fed = undefined;
    this.waitingBytes = 0;
    this.usage.set(0, false);
  }
}
