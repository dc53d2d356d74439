/**
 * A map from fields to values in one tree of a collection: a hash, a set, or the index of a sorted set. A collection
 * has at most one such map.
 *
 * While the map fits into the head, its keys are the fields, in the order of their insertion. This is the order in
 * which Redis returns a small hash. Once the map has outgrown the head, a key is the field's 32-bit hash value
 * (big-endian) followed by the field. The map then keeps this form.
 */
import { readU32BigEndian, writeU32BigEndian } from '@torc/base/bytes';
import { CompositeTreeKeyBuffer } from './tree-key-buffer.ts';
import type { CollectionHeadRecord } from './pages/head.ts';
import { EMPTY_SPAN, type ByteSpan } from './pages/span.ts';
import type { Cursor } from './tree/cursor.ts';
import { EditQueue } from './tree/edit-queue.ts';
import type { Tree } from './tree/tree.ts';

const HASH_BYTES = 4;
const MAX_HASH = 0xffffffff;

/**
 * A scan cursor is the hash value of the next field. To fit a signed 32-bit integer, the values from `UPPER_HALF` on
 * are grouped, and a page ends with a group. A group's cursor is an *alias*, one of the last values of the lower half.
 */
const UPPER_HALF: number = 2 ** 31;
const HASHES_PER_ALIAS: number = 2 ** 16;
const FIRST_ALIAS: number = UPPER_HALF - UPPER_HALF / HASHES_PER_ALIAS;

/** All maps share this buffer, so a key must not be kept across calls. */
const KEYS = new CompositeTreeKeyBuffer();

export class FieldValueMap {
  /** Moves by rank. `field`, `value`, `replace` and `remove` apply to its entry. */
  readonly cursor: Cursor;
  readonly #tree: Tree;
  readonly #head: CollectionHeadRecord;
  /** The hash value of the field that was last passed to `find`. */
  #hash = 0;
  #queue: EditQueue | undefined;

  constructor(tree: Tree) {
    this.#tree = tree;
    this.#head = tree.root.head;
    this.cursor = tree.cursor();
  }

  get count(): number {
    return this.#tree.count;
  }

  /** Moves the cursor to a field, and returns whether it is present. If not, `insert` may follow. */
  find(field: ByteSpan): boolean {
    if (!this.#head.isHashed) return this.cursor.findUnsorted(field);
    this.#hash = this.#head.hash(field) | 0;
    return this.cursor.find(keyOf(this.#hash, field));
  }

  field(): ByteSpan {
    const key = this.cursor.key();
    return this.#head.isHashed ? key.slice(HASH_BYTES) : key;
  }

  value(): ByteSpan {
    return this.cursor.value();
  }

  /** Adds the field that `find` has just missed. In the head it is appended, unless `rankInHead` is given. */
  insert(field: ByteSpan, value: ByteSpan, rankInHead?: number): void {
    if (this.#head.isHashed) return this.cursor.insert(keyOf(this.#hash, field), value);
    if (!this.#tree.fitsInHead(1, field.length + value.length)) return this.#convertAndSet(field, value);
    if (rankInHead !== undefined) this.cursor.seekRank(rankInHead);
    this.cursor.insert(field, value);
  }

  replace(value: ByteSpan): void {
    const fits = this.#head.isHashed || this.#tree.fitsInHead(0, value.length - this.value().length);
    if (fits) this.cursor.replace(value);
    else this.#convertAndSet(this.field(), value);
  }

  remove(): void {
    this.cursor.remove();
  }

  get(field: ByteSpan): ByteSpan | undefined {
    return this.find(field) ? this.value() : undefined;
  }

  /** Adds a field or replaces its value. Returns whether it was added. */
  set(field: ByteSpan, value: ByteSpan): boolean {
    const isNew = !this.find(field);
    if (isNew) this.insert(field, value);
    else this.replace(value);
    return isNew;
  }

  /** Returns whether the field was present. */
  delete(field: ByteSpan): boolean {
    const isPresent = this.find(field);
    if (isPresent) this.remove();
    return isPresent;
  }

  /** Like `set`, and faster for many fields. The change may stay invisible until `flush`. */
  queueSet(field: ByteSpan, value: ByteSpan): void {
    if (this.#head.isHashed) this.#editQueue().put(keyOf(this.#head.hash(field), field), value);
    else this.set(field, value);
  }

  /** Like `delete`. See `queueSet`. */
  queueDelete(field: ByteSpan): void {
    if (this.#head.isHashed) this.#editQueue().delete(keyOf(this.#head.hash(field), field));
    else this.delete(field);
  }

  flush(): void {
    this.#queue?.flush();
  }

  /**
   * Calls `visit` with the cursor at each of about `count` entries, starting at the scan cursor `from`. Returns the
   * scan cursor from which to continue, or 0 at the end. A scan needs no other state, so it visits every field that is
   * present throughout, whatever happens to the tree between two calls. A map in the head is visited whole.
   */
  scan(from: number, count: number, visit: () => void): number {
    const { cursor } = this;
    if (!this.#head.isHashed) {
      for (let isAtEntry = cursor.seekRank(0); isAtEntry; isAtEntry = cursor.next()) visit();
      return 0;
    }
    const isAlias = from >= FIRST_ALIAS && from < UPPER_HALF;
    const firstHash = isAlias ? UPPER_HALF + (from - FIRST_ALIAS) * HASHES_PER_ALIAS : from;
    let lastHash = -1;
    let isAtEntry = from <= MAX_HASH && cursor.seek(keyOf(firstHash, EMPTY_SPAN));
    for (let visited = 0; isAtEntry; visited += 1, isAtEntry = cursor.next()) {
      const hash = hashAt(cursor);
      if (visited >= count && hash !== lastHash) {
        if (hash < FIRST_ALIAS) return hash;
        const alias = aliasOf(hash);
        if (hash >= UPPER_HALF && alias > aliasOf(lastHash)) return alias;
      }
      lastHash = hash;
      visit();
    }
    return 0;
  }

  /** Sorts the entries by hash value, as is necessary before the tree gets pages. */
  convert(): void {
    const { cursor } = this;
    const entries: [ByteSpan, ByteSpan][] = [];
    for (let isAtEntry = cursor.seekRank(0); isAtEntry; isAtEntry = cursor.next()) {
      entries.push([cursor.key().copy(), cursor.value().copy()]);
    }
    this.#tree.removeRange(0, entries.length);
    this.#head.setHashed();
    for (const [field, value] of entries) this.queueSet(field, value);
    this.flush();
  }

  #editQueue(): EditQueue {
    return (this.#queue ??= new EditQueue(this.#tree));
  }

  #convertAndSet(field: ByteSpan, value: ByteSpan): void {
    // Both may point into the head, which the conversion changes.
    const [ownField, ownValue] = [field.copy(), value.copy()];
    this.convert();
    this.set(ownField, ownValue);
  }
}

function hashAt(cursor: Cursor): number {
  const { bytes, start } = cursor.key();
  return readU32BigEndian(bytes, start);
}

function aliasOf(hash: number): number {
  return FIRST_ALIAS + Math.floor((hash - UPPER_HALF) / HASHES_PER_ALIAS);
}

function keyOf(hash: number, field: ByteSpan): ByteSpan {
  const key = KEYS.keyOf(HASH_BYTES, field);
  writeU32BigEndian(key.bytes, 0, hash);
  return key;
}
