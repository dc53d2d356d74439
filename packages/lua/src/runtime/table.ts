/**
 * A Lua table: an array part for the keys 1 to `arraySize`, and a hash part for all other keys. The methods here are
 * raw: they ignore the metatable and the read-only flag.
 *
 * 1. Both parts have the sizes that they would have in Lua 5.1, and a traversal has Lua's order. Scripts depend on it,
 *    for example when they encode a table to look for a member that they have stored.
 * 2. The hash part is two parallel arrays. A `KeyIndex` indexes them once they are too long to scan. Keys never become
 *    JavaScript property names, so `__proto__` is a key like any other.
 * 3. The order of the hash part is a `TableHashNodeLayout`. Most tables are never traversed, so it is computed only on
 *    demand, by replaying the insertions. Any change that a replay could not reproduce computes it first.
 * 4. Removing a key only sets its value to `nil`. Positions change only when a key is added, so a traversal may remove
 *    keys, as Lua allows.
 */
import { TableHashNodeLayout, hashOf, NO_ENTRY } from './hash-layout.ts';
import { KeyIndex } from './key-index.ts';
import { RehashKeyCounter, roundUpToPowerOfTwo } from './table-sizes.ts';
import type { Value } from './values.ts';

/** Estimated heap sizes, for the memory limit. */
export const EMPTY_TABLE_HEAP_BYTES = 96;
export const ARRAY_ENTRY_BYTES = 16;
const HASH_ENTRY_BYTES = 64;

const MAX_SCANNED_KEYS = 16;
const HAS_HOLES = -1;
/** Shared by all tables without a hash part, and never modified. */
const EMPTY: Value[] = [];

/** Counts the memory and the work of a change that a script makes. */
export interface TableResourceMeter {
  allocate(bytes: number): void;
  spend(steps: number): void;
}

export class LuaTable {
  /** The start of the array part, whose other values are `nil`. Any of these may be `nil` too. */
  readonly array: Value[];
  keys: Value[] = EMPTY;
  values: Value[] = EMPTY;
  metatable: LuaTable | undefined = undefined;
  /** Whether scripts are forbidden to modify the table. */
  isReadOnly = false;
  #arraySize: number;
  /** n if the array part is known to have values for exactly the keys 1 to n, and otherwise `HAS_HOLES`. */
  #sequenceLength: number;
  /** The number of keys that the hash part has room for. Without a layout, it is the number before the replay. */
  #nodeCount: number;
  #layout: TableHashNodeLayout | undefined = undefined;
  #index: KeyIndex | undefined = undefined;

  /** The table takes ownership of `array`. By default it has the sizes that appending these values would give it. */
  constructor(array: Value[] = [], arraySize: number = roundUpToPowerOfTwo(array.length), nodeCount = 0) {
    this.array = array;
    this.#arraySize = arraySize;
    this.#sequenceLength = sequenceLengthOf(array);
    this.#nodeCount = nodeCount;
  }

  get(key: Value): Value {
    if (typeof key === 'number' && this.#isInArray(key)) {
      return key <= this.array.length ? this.array[key - 1] : undefined;
    }
    const entry = this.entryOf(key);
    return entry < 0 ? undefined : this.values[entry];
  }

  /** Stores a value under a key, which must not be `nil` or NaN. As in Lua, even storing `nil` adds the key. */
  set(key: Value, value: Value, meter?: TableResourceMeter): void {
    if (typeof key === 'number' && this.#isInArray(key)) return this.#setInArray(key, value, meter);
    const entry = this.entryOf(key);
    if (entry < 0) return this.#insert(key, value, meter);
    if (this.#layout === undefined && (value === undefined || this.values[entry] === undefined)) {
      this.#replay();
      return this.set(key, value, meter);
    }
    this.values[entry] = value;
  }

  /** Makes the array part at least this large, as a constructor does for the results of a call. */
  reserveArray(size: number, meter: TableResourceMeter): void {
    if (size <= this.#arraySize) return;
    if (this.keys.length === 0) this.#arraySize = size;
    else this.#resize(size, this.#ensureLayout().entries.length, meter);
  }

  /**
   * Returns the result of `#`: an index whose value is not `nil` while the next one is. A table with holes has several
   * such indexes, of which the binary search picks the same one as Lua's.
   */
  length(): number {
    let present = this.#arraySize;
    let absent = present + 1;
    if (this.#sequenceLength !== HAS_HOLES && (this.#sequenceLength < present || this.keys.length === 0)) {
      return this.#sequenceLength;
    }
    if (present > 0 && this.get(present) === undefined) {
      absent = present;
      present = 0;
    } else {
      for (; absent < 2 ** 52 && this.get(absent) !== undefined; absent *= 2) present = absent;
    }
    while (absent - present > 1) {
      const middle = present + Math.floor((absent - present) / 2);
      if (this.get(middle) === undefined) absent = middle;
      else present = middle;
    }
    return present;
  }

  /** The number of positions that a traversal visits. A position whose value is `nil` must be skipped. */
  get positionCount(): number {
    return this.array.length + (this.keys.length === 0 ? 0 : this.#ensureLayout().entries.length);
  }

  /** The position must have a value. */
  keyAt(position: number): Value {
    return position < this.array.length ? position + 1 : this.keys[this.#entryAt(position)];
  }

  valueAt(position: number): Value {
    if (position < this.array.length) return this.array[position];
    const entry = this.#entryAt(position);
    return entry === NO_ENTRY ? undefined : this.values[entry];
  }

  /** Returns the position at which a traversal continues after a key, or -1 if the table does not know the key. */
  positionAfter(key: Value): number {
    if (typeof key === 'number' && this.#isInArray(key)) return Math.min(key, this.array.length);
    const { nodes } = this.#ensureLayout();
    const entry = this.entryOf(key);
    return entry < 0 ? -1 : this.array.length + (nodes[entry] as number) + 1;
  }

  /** Returns the index of a key in `keys`, or -1. */
  entryOf(key: Value): number {
    if (this.#index !== undefined) return this.#index.get(key);
    const keys = this.keys;
    for (let entry = 0; entry < keys.length; entry += 1) if (keys[entry] === key) return entry;
    return -1;
  }

  #entryAt(position: number): number {
    return this.#ensureLayout().entries[position - this.array.length] as number;
  }

  #isInArray(key: number): boolean {
    return (key | 0) === key && key > 0 && key <= this.#arraySize;
  }

  #setInArray(key: number, value: Value, meter: TableResourceMeter | undefined): void {
    const array = this.array;
    const length = this.#sequenceLength;
    if (value === undefined) {
      if (key <= length) this.#sequenceLength = key === length ? length - 1 : HAS_HOLES;
    } else if (key > length && length !== HAS_HOLES) this.#sequenceLength = key === length + 1 ? key : HAS_HOLES;
    if (key <= array.length) array[key - 1] = value;
    else if (value !== undefined) {
      meter?.allocate((key - array.length) * ARRAY_ENTRY_BYTES);
      while (array.length < key - 1) array.push(undefined);
      array.push(value);
    }
  }

  #insert(key: Value, value: Value, meter: TableResourceMeter | undefined): void {
    const { keys } = this;
    // Each `nil` can cost the replay a rehash, which spends no steps. So only a small table postpones them.
    const mayPostpone = typeof key !== 'number' && (value !== undefined || keys.length < MAX_SCANNED_KEYS);
    if (this.#layout === undefined && mayPostpone) {
      // A replay can grow the hash part, but cannot know what that would have done to the array part.
      if (this.#arraySize === 0 || keys.length < this.#nodeCount) return this.#addEntry(key, value, meter);
    }
    const isFullSequence = this.#sequenceLength === this.#arraySize && this.#nodeCount === 0 && keys.length === 0;
    if (isFullSequence && key === this.#arraySize + 1) {
      this.#arraySize = roundUpToPowerOfTwo(key);
      return this.#setInArray(key, value, meter);
    }
    const layout = this.#ensureLayout();
    const hash = hashOf(key, keys.length);
    const occupant = layout.occupant(key, hash);
    if (occupant !== NO_ENTRY && this.values[occupant] === undefined) {
      this.#index?.delete(keys[occupant], occupant);
      this.#index?.add(key, occupant);
      this.#putEntry(occupant, key, value);
      layout.replace(occupant, hash);
    } else if (keys.length < this.#nodeCount) {
      this.#addEntry(key, value, meter);
      layout.add(hash);
    } else {
      this.#rehash(key, meter);
      this.set(key, value, meter);
    }
  }

  /** Resizes both parts for the keys that have a value, and one more. */
  #rehash(newKey: Value, meter: TableResourceMeter | undefined): void {
    const { array, keys, values } = this;
    const census = new RehashKeyCounter();
    census.add(newKey);
    if (this.#sequenceLength === HAS_HOLES) {
      meter?.spend(array.length >>> 1);
      for (let at = 0; at < array.length; at += 1) if (array[at] !== undefined) census.add(at + 1);
    } else census.addSequence(this.#sequenceLength);
    for (let entry = 0; entry < keys.length; entry += 1) if (values[entry] !== undefined) census.add(keys[entry]);
    const { arraySize, nodeCount } = census.sizes();
    this.#resize(arraySize, nodeCount, meter);
  }

  #resize(arraySize: number, nodeCount: number, meter: TableResourceMeter | undefined): void {
    const layout = this.#ensureLayout();
    const { array, keys, values } = this;
    meter?.spend(keys.length + (nodeCount >>> 1));
    this.#arraySize = arraySize;
    for (let entry = keys.length - 1; entry >= 0; entry -= 1) {
      const key = keys[entry];
      if (typeof key === 'number' && this.#isInArray(key)) this.#setInArray(key, values[entry], meter);
      else if (values[entry] !== undefined) continue;
      this.#removeEntry(entry);
      layout.remove(entry);
    }
    for (let at = arraySize; at < array.length; at += 1) {
      if (array[at] === undefined) continue;
      this.#addEntry(at + 1, array[at], meter);
      layout.addUnplaced(hashOf(at + 1, 0));
    }
    if (array.length > arraySize) array.length = arraySize;
    if (this.#sequenceLength === HAS_HOLES) this.#sequenceLength = sequenceLengthOf(array);
    this.#nodeCount = nodeCount;
    layout.resize(nodeCount);
  }

  #ensureLayout(): TableHashNodeLayout {
    return this.#layout ?? this.#replay();
  }

  /** Takes time in proportion to the insertions, which have spent steps already. */
  #replay(): TableHashNodeLayout {
    if (this.keys === EMPTY) [this.keys, this.values] = [[], []];
    if (this.values.includes(undefined)) return this.#replayWithNils();
    const { keys } = this;
    const layout = new TableHashNodeLayout(keys, this.#nodeCount);
    for (let entry = 0; entry < keys.length; entry += 1) {
      if (entry === layout.entries.length) layout.resize(roundUpToPowerOfTwo(entry + 1));
      layout.add(hashOf(keys[entry], entry));
    }
    this.#nodeCount = layout.entries.length;
    this.#layout = layout;
    return layout;
  }

  /** A key with the value `nil` gives way to later keys, so this replay can remove entries and move the others. */
  #replayWithNils(): TableHashNodeLayout {
    const [keys, values] = [this.keys.splice(0), this.values.splice(0)];
    const layout = new TableHashNodeLayout(this.keys, this.#nodeCount);
    this.#layout = layout;
    this.#index = undefined;
    for (let entry = 0; entry < keys.length; entry += 1) this.#insert(keys[entry], values[entry], undefined);
    return layout;
  }

  #addEntry(key: Value, value: Value, meter: TableResourceMeter | undefined): void {
    meter?.allocate(HASH_ENTRY_BYTES);
    if (this.keys === EMPTY) {
      this.keys = [key];
      this.values = [value];
      return;
    }
    const { keys } = this;
    this.#index?.add(key, keys.length);
    keys.push(key);
    this.values.push(value);
    if (this.#index === undefined && keys.length > MAX_SCANNED_KEYS) this.#index = new KeyIndex(keys);
  }

  #putEntry(entry: number, key: Value, value: Value): void {
    this.keys[entry] = key;
    this.values[entry] = value;
  }

  /** The last entry takes the place of the removed one. */
  #removeEntry(entry: number): void {
    this.#index?.delete(this.keys[entry], entry);
    const key = this.keys.pop();
    const value = this.values.pop();
    if (entry === this.keys.length) return;
    this.#index?.move(key, this.keys.length, entry);
    this.#putEntry(entry, key, value);
  }
}

function sequenceLengthOf(array: readonly Value[]): number {
  let length = 0;
  while (length < array.length && array[length] !== undefined) length += 1;
  for (let at = length + 1; at < array.length; at += 1) if (array[at] !== undefined) return HAS_HOLES;
  return length;
}
