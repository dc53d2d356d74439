/**
 * Maps the keys of a table's hash part to their entries. An entry is the index of a key in `LuaTable.keys`.
 *
 * V8 hashes a long string by its length alone, so a `Map` would compare such a key with every other key of that length.
 * Long keys are therefore kept in a list, with a hash of their bytes. The memory limit allows a few thousand of them,
 * so scanning the list costs no more than hashing one key.
 */
import { hashOf, NO_ENTRY } from './hash-layout.ts';
import type { Value } from './values.ts';

/** The longest string whose content V8 hashes. */
const MAX_HASHED_LENGTH = 16_383;

interface LongKey {
  readonly key: string;
  readonly hash: number;
}

export class KeyIndex {
  readonly #entries = new Map<Value, number>();
  /** Indexed by entry, so that `delete` and `move` need not hash a key: their callers spend no steps on its length. */
  #longKeys: Map<number, LongKey> | undefined = undefined;

  constructor(keys: readonly Value[]) {
    for (let entry = 0; entry < keys.length; entry += 1) this.add(keys[entry], entry);
  }

  /** Returns the entry of a key, or `NO_ENTRY`. */
  get(key: Value): number {
    if (!isLong(key)) return this.#entries.get(key) ?? NO_ENTRY;
    if (this.#longKeys === undefined) return NO_ENTRY;
    const hash = hashOf(key, 0);
    for (const [entry, other] of this.#longKeys) if (other.hash === hash && other.key === key) return entry;
    return NO_ENTRY;
  }

  add(key: Value, entry: number): void {
    if (isLong(key)) (this.#longKeys ??= new Map()).set(entry, { key, hash: hashOf(key, 0) });
    else this.#entries.set(key, entry);
  }

  delete(key: Value, entry: number): void {
    if (isLong(key)) this.#longKeys?.delete(entry);
    else this.#entries.delete(key);
  }

  move(key: Value, from: number, to: number): void {
    const longKey = this.#longKeys?.get(from);
    if (longKey === undefined) this.#entries.set(key, to);
    else this.#longKeys?.set(to, longKey).delete(from);
  }
}

function isLong(key: Value): key is string {
  return typeof key === 'string' && key.length > MAX_HASHED_LENGTH;
}
