/** Divides a stream of bytes into the parts of a backup. One part is written while the next is being filled. */
import { ByteWriter } from '@torc/base/byte-writer';
import type { Part } from './manifest.ts';

export class PartWriter {
  /** The part that is being filled. */
  buffer: ByteWriter = new ByteWriter();
  readonly #store: (raw: Uint8Array) => Promise<Part>;
  readonly #partBytes: number;
  readonly #parts: Part[] = [];
  #writing: Promise<unknown> = Promise.resolve();

  constructor(store: (raw: Uint8Array) => Promise<Part>, partBytes: number) {
    this.#store = store;
    this.#partBytes = partBytes;
  }

  /** Call wherever a part may end. */
  async mayCut(): Promise<void> {
    if (this.buffer.end >= this.#partBytes) await this.#cut();
  }

  /** Resolves when all parts are durable. */
  async finish(): Promise<Part[]> {
    if (this.buffer.end > 0) await this.#cut();
    await this.#writing;
    return this.#parts;
  }

  /** Resolves when no write is under way, whatever its outcome. */
  async settle(): Promise<void> {
    await Promise.allSettled([this.#writing]);
  }

  async #cut(): Promise<void> {
    await this.#writing;
    const full = this.buffer;
    this.buffer = new ByteWriter(full.end >= this.#partBytes ? full.bytes.length : undefined);
    this.#writing = this.#store(full.written).then((part) => this.#parts.push(part));
    // The next cut reports a failure. Until then it must not count as unhandled.
    void this.settle();
  }
}
