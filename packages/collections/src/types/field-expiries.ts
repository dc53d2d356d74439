/**
 * The expiry times of a hash's fields. They have a tree of their own, so that setting one does not rewrite the field's
 * value. A field with an expiry has two entries:
 *
 *     0 | u48 time, big-endian | field  ->  nothing
 *     1 | field                         ->  u48 time, big-endian
 *
 * The first half of the tree is therefore sorted by time, and the rank of a time is the number of earlier expiries.
 */
import { CompositeTreeKeyBuffer, readU48, writeU48 } from '../tree-key-buffer.ts';
import { EMPTY_SPAN, type ByteSpan } from '../pages/span.ts';
import type { Cursor } from '../tree/cursor.ts';
import { EditQueue } from '../tree/edit-queue.ts';
import type { Tree } from '../tree/tree.ts';

const BY_TIME = 0;
const BY_FIELD = 1;
const TIME_BYTES = 6;
const TIME_KEY_BYTES = 1 + TIME_BYTES;

/** The two keys of a field are in use at the same time. */
const TIME_KEYS = new CompositeTreeKeyBuffer();
const FIELD_KEYS = new CompositeTreeKeyBuffer();

/** All times are Unix times in ms. 0 stands for no expiry. */
export class FieldExpiries {
  readonly #tree: Tree;
  /** The cursor of the last `get`. `set` uses it to edit that field's entry without a second search. */
  #byField: Cursor | undefined;
  /**
   * The edits of the entries sorted by time that `set` has not made yet. A command usually gives all its fields the
   * same time. The entries of that time have their own queue, because two runs sort faster apart than interleaved.
   */
  #byTime: { readonly firstMs: number; readonly ofFirst: EditQueue; readonly others: EditQueue } | undefined;

  constructor(tree: Tree) {
    this.#tree = tree;
  }

  /** If false, no field has an expiry. Unlike `count`, it leaves the queued edits alone. */
  get mayHaveAny(): boolean {
    return this.#tree.count > 0;
  }

  /** The number of fields that have an expiry. */
  get count(): number {
    this.flush();
    return this.#tree.count / 2;
  }

  /** The number of fields whose expiry is at most `nowMs`. */
  countUntil(nowMs: number): number {
    return this.count === 0 ? 0 : this.#tree.rankOf(timeKey(Math.floor(nowMs) + 1, EMPTY_SPAN));
  }

  earliestMs(): number {
    return this.count === 0 ? 0 : readTime(this.#keyAt(0), 1);
  }

  latestMs(): number {
    return this.count === 0 ? 0 : readTime(this.#keyAt(this.count - 1), 1);
  }

  /** Returns the latest expiry that is at most `nowMs`, or 0. */
  latestUntil(nowMs: number): number {
    const count = this.countUntil(nowMs);
    return count === 0 ? 0 : readTime(this.#keyAt(count - 1), 1);
  }

  /** Returns the earliest expiry that is later than `nowMs`, or 0. */
  earliestAfter(nowMs: number): number {
    const count = this.countUntil(nowMs);
    return count === this.count ? 0 : readTime(this.#keyAt(count), 1);
  }

  /** Returns a copy of the field that expires first. There must be one. */
  earliestField(): ByteSpan {
    return this.#keyAt(0).slice(TIME_KEY_BYTES).copy();
  }

  get(field: ByteSpan): number {
    if (this.#tree.count === 0) return 0;
    const cursor = (this.#byField ??= this.#tree.cursor());
    return cursor.find(fieldKey(field)) ? readTime(cursor.value(), 0) : 0;
  }

  /**
   * Returns the previous expiry. Pass it as `oldMs` if the preceding call was `get` for this field. `field` must not
   * point into the collection. `flush` must follow the last call.
   */
  set(field: ByteSpan, expiresAtMs: number, oldMs: number = this.get(field)): number {
    if (oldMs === expiresAtMs) return oldMs;
    if (expiresAtMs === 0) (this.#byField as Cursor).remove();
    else {
      const key = timeKey(expiresAtMs, field);
      if (oldMs === 0) this.#tree.put(fieldKey(field), key.slice(1, TIME_KEY_BYTES));
      else (this.#byField as Cursor).replace(key.slice(1, TIME_KEY_BYTES));
      this.#queueOf(expiresAtMs).put(key, EMPTY_SPAN);
    }
    if (oldMs !== 0) this.#queueOf(oldMs).delete(timeKey(oldMs, field));
    return oldMs;
  }

  /** Completes the calls of `set`. The methods that count or look up times call it too. */
  flush(): void {
    this.#byTime?.others.flush();
    this.#byTime?.ofFirst.flush();
  }

  #queueOf(timeMs: number): EditQueue {
    this.#byTime ??= { firstMs: timeMs, ofFirst: new EditQueue(this.#tree), others: new EditQueue(this.#tree) };
    return timeMs === this.#byTime.firstMs ? this.#byTime.ofFirst : this.#byTime.others;
  }

  #keyAt(rank: number): ByteSpan {
    return this.#tree.cursorAt(rank).key();
  }
}

function fieldKey(field: ByteSpan): ByteSpan {
  const key = FIELD_KEYS.keyOf(1, field);
  key.bytes[0] = BY_FIELD;
  return key;
}

function timeKey(timeMs: number, field: ByteSpan): ByteSpan {
  const key = TIME_KEYS.keyOf(TIME_KEY_BYTES, field);
  key.bytes[0] = BY_TIME;
  writeU48(key.bytes, 1, timeMs);
  return key;
}

function readTime({ bytes, start }: ByteSpan, offset: number): number {
  return readU48(bytes, start + offset);
}
