/** Finds the key with the highest total weight, in bounded memory. It keeps hashes, and only that key's prefix. */
import { hash32 } from '@torc/base/hash';
import { HeavyHitters } from '@torc/cluster/heat/heavy-hitters';
import { type KeyBytes, prefixText } from '@torc/node/usage/key-prefix';

/** A key's weight is underestimated by at most the total of all keys, divided by this number. */
const TRACKED_KEYS = 1024;

export class BusiestKey {
  weight = 0;
  prefix = '';
  readonly #weights = new HeavyHitters<number>(TRACKED_KEYS);
  #id = -1;

  add(key: KeyBytes, weight: number): void {
    // The hash has 30 bits, so that V8 stores it without an allocation.
    const id = hash32(key.bytes, key.start, key.end, 0) >>> 2;
    const total = this.#weights.add(id, weight);
    if (total <= this.weight) return;
    if (id !== this.#id) this.prefix = prefixText(key);
    this.#id = id;
    this.weight = total;
  }
}
