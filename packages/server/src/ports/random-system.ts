/**
 * Implements the `Random` interface with AES-128 in counter mode, seeded by the operating system. A generator can be
 * forked, which derives an independent generator from it and a label.
 *
 * 1. A fork's AES key is derived from the SHA-256 of its parent's key and the label. A fork therefore does not depend
 *    on how many values its parent has drawn.
 * 2. Random bytes are generated on demand in 1 KiB blocks, so creating a fork costs only one hash.
 *
 * The contract of `Random` forbids using it to generate secrets, although this implementation would not leak them.
 */
import { createCipheriv, createHash, randomBytes } from 'node:crypto';
import { assert } from '@torc/base/assert';
import { type Random, AbstractRandomGenerator } from '@torc/base/ports/random';

const ZEROS = new Uint8Array(1024);

export class SystemRandom extends AbstractRandomGenerator implements Random {
  /** The generator's seed: a 16-byte AES key, followed by the 16-byte initial counter. */
  readonly #key: Uint8Array;
  #cipher: ReturnType<typeof createCipheriv> | undefined;
  #block: DataView = new DataView(new ArrayBuffer(0));
  #at = 0;

  constructor(key: Uint8Array = randomBytes(32)) {
    super();
    assert(key.length === 32, 'the key must be 32 bytes long');
    this.#key = key;
  }

  uint32(): number {
    if (this.#at === this.#block.byteLength) this.#refill();
    const word = this.#block.getUint32(this.#at, true);
    this.#at += 4;
    return word;
  }

  fork(label: string): Random {
    return new SystemRandom(createHash('sha256').update(this.#key).update(label).digest());
  }

  #refill(): void {
    this.#cipher ??= createCipheriv('aes-128-ctr', this.#key.subarray(0, 16), this.#key.subarray(16));
    const block = this.#cipher.update(ZEROS);
    this.#block = new DataView(block.buffer, block.byteOffset, block.byteLength);
    this.#at = 0;
  }
}
