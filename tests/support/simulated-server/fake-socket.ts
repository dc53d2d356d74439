/**
 * An in-memory socket for `RespServer.accept`: a duplex stream with the few members of `net.Socket` that a connection
 * uses. With a slow peer, written bytes stay in the stream until `drain`.
 *
 * The bytes are recorded when `write` is called, and read again when the peer consumes them. A difference means that
 * the server reused a buffer that still belonged to the socket.
 */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

export interface FakeSocketOptions {
  /** Unsent bytes at which the stream asks the server to wait. */
  readonly highWaterMark: number;
  /** Called with the bytes that the server writes, at the moment it writes them. */
  readonly onSent: (bytes: Buffer) => void;
}

export class FakeSocket extends Duplex {
  readonly remoteAddress = 'nowhere';
  readonly remotePort = 1;
  /** The number of bytes that the peer has consumed. */
  takenBytes = 0;
  /** True once the server has ended its side and the peer has consumed all earlier bytes. */
  ended = false;
  readonly #onSent: (bytes: Buffer) => void;
  /** Copies of the chunks that were written but not yet consumed. */
  readonly #copies: Buffer[] = [];
  #slow = false;
  #take: (() => void) | undefined;

  constructor({ highWaterMark, onSent }: FakeSocketOptions) {
    super({ allowHalfOpen: true, writableHighWaterMark: highWaterMark });
    this.#onSent = onSent;
  }

  asSocket(): Socket {
    return this as unknown as Socket;
  }

  setNoDelay(): this {
    return this;
  }

  setTimeout(): this {
    return this;
  }

  /** Makes the peer stop reading. */
  stall(): void {
    this.#slow = true;
  }

  /** Makes the peer consume all pending bytes and resume reading. */
  drain(): void {
    this.#slow = false;
    this.sip();
  }

  /** Makes a stalled peer consume one chunk. */
  sip(): void {
    const take = this.#take;
    this.#take = undefined;
    take?.();
  }

  override write(
    chunk: unknown,
    encoding?: BufferEncoding | ((error?: Error | null) => void),
    callback?: (error?: Error | null) => void,
  ): boolean {
    const copy = Buffer.from(chunk as Uint8Array);
    this.#copies.push(copy);
    this.#onSent(copy);
    return super.write(chunk, encoding as BufferEncoding, callback);
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: BufferEncoding, callback: (error?: Error | null) => void): void {
    const take = (): void => {
      const copy = this.#copies.shift();
      if (copy === undefined || !copy.equals(chunk)) throw new Error('the bytes changed while the socket held them');
      this.takenBytes += chunk.length;
      callback();
    };
    if (this.#slow) this.#take = take;
    else take();
  }

  override _final(callback: (error?: Error | null) => void): void {
    this.ended = true;
    callback();
  }
}
