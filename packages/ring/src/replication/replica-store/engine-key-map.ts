/** A map from engine keys to values, which builds no strings. */
import { equalBytes } from '@torc/base/bytes';
import { EngineKey } from '@torc/storage/key';

export interface KeyHasher {
  /** The engine's keyed hash, in which clients cannot craft collisions. */
  hashOf(key: EngineKey): number;
}

interface Entry<Value> {
  readonly key: EngineKey;
  value: Value;
  /** The next entry with the same hash. */
  next: Entry<Value> | undefined;
}

export class EngineKeyMap<Value> {
  readonly #hasher: KeyHasher;
  readonly #byHash = new Map<number, Entry<Value>>();

  constructor(hasher: KeyHasher) {
    this.#hasher = hasher;
  }

  get(key: EngineKey): Value | undefined {
    return this.#byHash.size === 0 ? undefined : find(this.#byHash.get(this.#hasher.hashOf(key)), key)?.value;
  }

  /** The object `key` may be reused, but its bytes must not change while the map is in use. */
  set(key: EngineKey, value: Value): void {
    const hash = this.#hasher.hashOf(key);
    const first = this.#byHash.get(hash);
    const entry = find(first, key);
    if (entry !== undefined) return void (entry.value = value);
    const copy = new EngineKey();
    copy.copyFrom(key);
    this.#byHash.set(hash, { key: copy, value, next: first });
  }

  delete(key: EngineKey): void {
    const hash = this.#hasher.hashOf(key);
    const first = this.#byHash.get(hash);
    const entry = find(first, key);
    if (entry === undefined) return;
    for (let before = first; before !== undefined; before = before.next)
      if (before.next === entry) return void (before.next = entry.next);
    if (entry.next === undefined) this.#byHash.delete(hash);
    else this.#byHash.set(hash, entry.next);
  }
}

function find<Value>(first: Entry<Value> | undefined, key: EngineKey): Entry<Value> | undefined {
  for (let entry = first; entry !== undefined; entry = entry.next) {
    const { bucket, bytes, start, end } = entry.key;
    if (bucket === key.bucket && equalBytes(bytes, start, end, key.bytes, key.start, key.end)) return entry;
  }
  return undefined;
}
