/** A map from engine keys to values, which builds no strings. */
import { equalBytes } from '@torc/base/bytes';
import { type ChainedEntry, ChainedTable } from '@torc/base/chained-table';
import { EngineKey } from '@torc/storage/key';

export interface KeyHasher {
  /** The engine's keyed hash, in which clients cannot craft collisions. */
  hashOf(key: EngineKey): number;
}

interface Entry<Value> extends ChainedEntry<Entry<Value>> {
  readonly key: EngineKey;
  value: Value;
}

export class EngineKeyMap<Value> {
  readonly #hasher: KeyHasher;
  readonly #table = new ChainedTable<Entry<Value>>();

  constructor(hasher: KeyHasher) {
    this.#hasher = hasher;
  }

  get(key: EngineKey): Value | undefined {
    return this.#find(key)?.value;
  }

  /** The object `key` may be reused, but its bytes must not change while the map is in use. */
  set(key: EngineKey, value: Value): void {
    const entry = this.#find(key);
    if (entry !== undefined) return void (entry.value = value);
    const copy = new EngineKey();
    copy.copyFrom(key);
    this.#table.add({ hash: this.#hasher.hashOf(key), next: undefined, key: copy, value });
  }

  delete(key: EngineKey): void {
    const entry = this.#find(key);
    if (entry !== undefined) this.#table.delete(entry);
  }

  #find(key: EngineKey): Entry<Value> | undefined {
    if (this.#table.size === 0) return undefined;
    const hash = this.#hasher.hashOf(key);
    for (let entry = this.#table.chainOf(hash); entry !== undefined; entry = entry.next) {
      if (entry.hash !== hash) continue;
      const { bucket, bytes, start, end } = entry.key;
      if (bucket === key.bucket && equalBytes(bytes, start, end, key.bytes, key.start, key.end)) return entry;
    }
    return undefined;
  }
}
