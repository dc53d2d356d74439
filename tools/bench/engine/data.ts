/**
 * Generates the keys and values of the engine benchmark. Each key and its value are computed on demand from an index n,
 * so the benchmark keeps no list of keys that would add to the store's memory use.
 *
 * Each index maps to a unique, random-looking 16-byte key. Writing the indexes 0, 1, 2, ... therefore inserts keys in
 * random order. A value starts with its index, in 4 bytes. Its remaining bytes compress by about half, as in LevelDB's
 * own benchmark. A value that is read back is verified by checking its length and its index.
 */
import { seededRandom } from '@torc/base/distributions/random';
import { mix32 } from '@torc/base/hash';

export const keyBytes = 16;
export const minValueBytes = 8;

const poolBytes = 1024 * 1024;
const runBytes = 32;

export class DataSet {
  readonly valueBytes: number;
  readonly #pool: Uint8Array;
  #poolAt = 0;

  constructor(valueBytes: number) {
    if (valueBytes < minValueBytes) throw new RangeError(`a value has at least ${minValueBytes} bytes`);
    this.valueBytes = valueBytes;
    this.#pool = halfRandom(poolBytes + valueBytes);
  }

  /** Writes the key with index `number` at offset `at`. */
  writeKey(number: number, into: Uint8Array, at: number): void {
    for (let word = 0; word < keyBytes; word += 4) writeWord(mix32(number ^ (word * 0x9e3779b)), into, at + word);
  }

  /** Writes a value for key index `number` at offset `at`. Each call produces a different value. */
  writeValue(number: number, into: Uint8Array, at: number): void {
    const pool = this.#pool;
    const from = this.#poolAt;
    this.#poolAt = (from + 4099) % poolBytes;
    writeWord(number, into, at);
    const rest = this.valueBytes - 4;
    // For short values, a loop is faster than creating a view.
    if (rest <= 256) for (let i = 0; i < rest; i += 1) into[at + 4 + i] = pool[from + i] as number;
    else into.set(pool.subarray(from, from + rest), at + 4);
  }

  /** Throws unless the byte range is a valid value for key index `number`. */
  check(number: number, bytes: Uint8Array | undefined, start: number, end: number): void {
    if (bytes === undefined) throw new Error(`key ${number} is missing`);
    if (end - start !== this.valueBytes) {
      throw new Error(`key ${number} has a value of ${end - start} bytes instead of ${this.valueBytes}`);
    }
    const found = readWord(bytes, start);
    if (found !== number) throw new Error(`key ${number} has the value of key ${found}`);
  }

  /** Like `check`, for a key whose index is not known. Throws unless the value belongs to the key. */
  checkPair(key: Uint8Array, keyStart: number, keyEnd: number, value: Uint8Array, start: number, end: number): void {
    if (keyEnd - keyStart !== keyBytes) throw new Error(`a key of ${keyEnd - keyStart} bytes`);
    const number = readWord(value, start);
    if (readWord(key, keyStart) !== mix32(number)) throw new Error(`the value of key ${number} under another key`);
    this.check(number, value, start, end);
  }
}

function writeWord(word: number, into: Uint8Array, at: number): void {
  into[at] = word & 0xff;
  into[at + 1] = (word >>> 8) & 0xff;
  into[at + 2] = (word >>> 16) & 0xff;
  into[at + 3] = word >>> 24;
}

function readWord(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8) | ((bytes[at + 2] as number) << 16);
  return (low | ((bytes[at + 3] as number) << 24)) >>> 0;
}

function halfRandom(length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  const random = seededRandom(1);
  for (let at = 0; at < length; at += 1) {
    const inRun = at % (2 * runBytes);
    bytes[at] = inRun < runBytes ? random() * 256 : (bytes[at - runBytes] as number);
  }
  return bytes;
}
