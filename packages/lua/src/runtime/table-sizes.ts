/** Lua 5.1's rules for the sizes of a table's two parts. The order of a traversal and the result of `#` follow them. */

/** Larger integers are never keys of the array part. */
const MAX_ARRAY_BITS = 26;

/** Returns the smallest power of two that is at least `count`, or 0 for 0. */
export function roundUpToPowerOfTwo(count: number): number {
  return count <= 1 ? count : 1 << (32 - Math.clz32(count - 1));
}

/** Returns the room that a constructor reserves for `count` items. Lua rounds it up to four significant bits. */
export function tableLiteralCapacity(count: number): number {
  let shift = 0;
  let leading = count;
  for (; leading >= 16; shift += 1) leading = (leading + 1) >>> 1;
  return leading << shift;
}

/** Counts the keys of a table that is full, to choose its new sizes. */
export class RehashKeyCounter {
  /** Element `b` counts the integer keys above 2^(b - 1), up to 2^b. */
  readonly #countsByBits: number[] = [];
  #count = 0;

  add(key: unknown): void {
    this.#count += 1;
    if (typeof key !== 'number' || (key | 0) !== key || key < 1 || key > 1 << MAX_ARRAY_BITS) return;
    this.#addIntegers(32 - Math.clz32(key - 1), 1);
  }

  /** Adds the keys 1 to `length`. */
  addSequence(length: number): void {
    this.#count += length;
    for (let bits = 0, below = 0; below < length; below = 1 << bits, bits += 1) {
      this.#addIntegers(bits, Math.min(length, 1 << bits) - below);
    }
  }

  /** The array part gets the largest power of two of which it would use more than half. */
  sizes(): { readonly arraySize: number; readonly nodeCount: number } {
    let arraySize = 0;
    let inArrayCount = 0;
    for (let bits = 0, sum = 0; bits < this.#countsByBits.length; bits += 1) {
      sum += this.#countsByBits[bits] as number;
      if (2 * sum <= 1 << bits) continue;
      arraySize = 1 << bits;
      inArrayCount = sum;
    }
    return { arraySize, nodeCount: roundUpToPowerOfTwo(this.#count - inArrayCount) };
  }

  #addIntegers(bits: number, count: number): void {
    const counts = this.#countsByBits;
    while (counts.length <= bits) counts.push(0);
    counts[bits] = (counts[bits] as number) + count;
  }
}
