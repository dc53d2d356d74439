/** From a key's bucket and position to the number of its partition. Each placement class has partitions of its own. */
import { partitionOf } from '@torc/base/position';
import { CLASS_SHIFT } from '../ring/partition-map.ts';
import type { Topology } from './topology.ts';

export class PartitionNumbers {
  /** By bucket: the number of its class's first partition. */
  readonly #firsts: number[] = [];
  readonly #bits: number;

  constructor({ buckets, classes, partitionBits }: Topology) {
    const firsts = new Map(classes.map(({ name }, i) => [name, i << CLASS_SHIFT]));
    for (const { db, placementClass } of buckets) this.#firsts[db] = firsts.get(placementClass) ?? 0;
    this.#bits = partitionBits;
  }

  /** Undefined: there is no such bucket. */
  at(db: number, position: number): number | undefined {
    const first = this.#firsts[db];
    return first === undefined ? undefined : first + partitionOf(position, this.#bits);
  }
}
