/**
 * The values written by `torc bench`. Each value starts with the number of its key and the number of the write. Its
 * remaining bytes are derived from the write number. Every byte of a value can therefore be verified, even if an
 * earlier benchmark run wrote it.
 *
 *   value   := key-number ":" write-number " " filling
 *   filling := bytes of a fixed, repeating text that is about 50% compressible; the write-number sets the offset
 */
import { seededRandom } from '@torc/base/distributions/random';
import { mix32 } from '@torc/base/hash';

/** The smallest value size that fits a value's header: two numbers of up to ten digits, a colon and a space. */
export const MIN_VALUE_BYTES = 24;

const POOL_BYTES = 64 * 1024;
const RUN_BYTES = 32;
const LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_';

export class BenchValueGenerator {
  readonly #pool = endlessText();

  make(key: number, write: number, sizeBytes: number): Buffer {
    const value = Buffer.allocUnsafe(sizeBytes);
    const head = value.write(`${key}:${write} `, 'latin1');
    this.#fill(value, head, write);
    return value;
  }

  /** Verifies a value that was read from `key`. Returns a description of the mismatch, if any. */
  findMismatch(key: number, value: Buffer): string | undefined {
    const [head = '', named = '', write = ''] = /^(\d{1,10}):(\d{1,10}) /.exec(value.toString('latin1', 0, 22)) ?? [];
    if (head === '') return 'its value was not written by torc bench';
    if (Number(named) !== key) return `its value belongs to key ${named}`;
    return this.make(key, Number(write), value.length).equals(value) ? undefined : 'its value is corrupted';
  }

  #fill(value: Buffer, from: number, write: number): void {
    let place = mix32(write) % POOL_BYTES;
    for (let at = from; at < value.length; place = 0) at += this.#pool.copy(value, at, place);
  }
}

function endlessText(): Buffer {
  const random = seededRandom(1);
  const pool = Buffer.alloc(POOL_BYTES);
  for (let run = 0; run < POOL_BYTES; run += 2 * RUN_BYTES) {
    for (let at = 0; at < RUN_BYTES; at += 1)
      pool[run + at] = LETTERS.charCodeAt(Math.floor(random() * LETTERS.length));
    pool.copy(pool, run + RUN_BYTES, run, run + RUN_BYTES);
  }
  return pool;
}
