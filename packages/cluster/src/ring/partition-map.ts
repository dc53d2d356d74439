/** A map by partition number, for lookups that each command makes. A `Map` would cost a hash and two cache misses. */

/** Partitions of all placement classes are numbered in one row: the class stands above so many bits. */
export const CLASS_SHIFT = 16;
const INDEX_MASK = (1 << CLASS_SHIFT) - 1;

export class PartitionMap<T> {
  readonly #classes: (T | undefined)[][] = [];

  get(partition: number): T | undefined {
    return this.#classes[partition >>> CLASS_SHIFT]?.[partition & INDEX_MASK];
  }

  set(partition: number, value: T | undefined): void {
    const values = (this.#classes[partition >>> CLASS_SHIFT] ??= []);
    // An array with wide holes would become a hash table.
    while (values.length < (partition & INDEX_MASK)) values.push(undefined);
    values[partition & INDEX_MASK] = value;
  }
}
