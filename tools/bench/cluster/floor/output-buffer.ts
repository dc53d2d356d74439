/**
 * The output buffer of one socket of the baseline ("floor") server. Output is collected during an event-loop turn and
 * sent with one write.
 */
import type { Socket } from 'node:net';

const INITIAL_BYTES = 64 * 1024;

export class OutputBuffer {
  readonly #socket: Socket;
  readonly #onFirstBytes: (outbox: OutputBuffer) => void;
  #bytes = Buffer.allocUnsafeSlow(INITIAL_BYTES);
  #used = 0;

  constructor(socket: Socket, onFirstBytes: (outbox: OutputBuffer) => void) {
    this.#socket = socket;
    this.#onFirstBytes = onFirstBytes;
  }

  add(source: Buffer, start: number, end: number): void {
    const at = this.#reserve(end - start);
    source.copy(this.#bytes, at, start, end);
  }

  addWord(word: number): void {
    const at = this.#reserve(4);
    this.#bytes.writeUInt32LE(word, at);
  }

  flush(): void {
    this.#socket.write(this.#bytes.subarray(0, this.#used));
    // If the kernel did not accept the whole write, the stream still refers to the buffer, so allocate a new one.
    if (this.#socket.writableLength > 0) this.#bytes = Buffer.allocUnsafeSlow(this.#bytes.length);
    this.#used = 0;
  }

  #reserve(length: number): number {
    const at = this.#used;
    if (at === 0) this.#onFirstBytes(this);
    this.#used += length;
    if (this.#used > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * this.#used);
    return at;
  }
}
