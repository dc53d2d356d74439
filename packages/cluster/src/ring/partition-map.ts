/**
 * A map from partition numbers to values, backed by arrays. It is used on the hot path, where each lookup in a `Map`
 * would cost a hash computation and two cache misses.
 */
import { placementClassIndexOf, indexInPlacementClass } from './partition-number.ts';

export class PartitionMap<T> {
  readonly #classes: (T | undefined)[][] = [];

  get(partition: number): T | undefined {
    return this.#classes[placementClassIndexOf(partition)]?.[indexInPlacementClass(partition)];
  }

  set(partition: number, value: T | undefined): void {
    const values = (this.#classes[placementClassIndexOf(partition)] ??= []);
    // Fill the gap, because V8 turns a sparse array into a hash table.
    while (values.length < indexInPlacementClass(partition)) values.push(undefined);
    values[indexInPlacementClass(partition)] = value;
  }
}
