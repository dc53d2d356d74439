/**
 * Reads the format of `MessageItemWriter`. It rejects a field that could have been omitted, so each item has one
 * encoding.
 */
import { ByteReader } from '@torc/base/byte-reader';
import { readU32 } from '@torc/base/bytes';
import { allocateSlabBytes } from '@torc/base/slab';
import { type PackedLogEntries, PACKED_INDEX_BYTES_PER_ENTRY, NO_LOG_ENTRIES } from './entries.ts';
import { REPLICATION_LIMITS as LIMITS } from './limits.ts';
import { ZERO_POSITION, type LogPosition } from '../position.ts';
import { compareTerms, NO_TERM, type Term } from '../term.ts';

export type ReadMessageItem<T> = (reader: MessageItemReader, before: T | undefined) => T;

const EMPTY: readonly never[] = [];
const NO_BYTES: Uint8Array = new Uint8Array(0);

export class MessageItemReader extends ByteReader {
  #head = 0;
  #bit = 1;
  #items = 0;

  constructor(bytes: Uint8Array) {
    super('a replication message', bytes);
  }

  head(): void {
    this.#head = this.u8();
    this.#bit = 1;
  }

  /**
   * Finishes reading a list item. Throws if the item's header byte has a presence bit set beyond the last field that
   * was read.
   */
  tail(): void {
    this.require(this.#head < this.#bit, 'unknown field');
  }

  list<T>(read: ReadMessageItem<T>): readonly T[] {
    if (!this.flag()) return EMPTY;
    const count = this.#count();
    // Reject a count larger than the number of remaining bytes, since each item takes at least one byte.
    this.need(count);
    const head = this.#head;
    const bit = this.#bit;
    const items: T[] = [];
    let before: T | undefined;
    for (let n = 0; n < count; n += 1) {
      this.head();
      before = read(this, before);
      this.tail();
      items.push(before);
    }
    this.#head = head;
    this.#bit = bit;
    return items;
  }

  flag(): boolean {
    if (this.#bit > 0x80) this.head();
    const isSet = (this.#head & this.#bit) !== 0;
    this.#bit *= 2;
    return isSet;
  }

  number(before = 0): number {
    return this.flag() ? this.#other(this.varint(), before) : before;
  }

  partition(before = -1): number {
    const partition = this.number(before + 1);
    this.require(partition <= Number.MAX_SAFE_INTEGER, 'partition number too large');
    return partition;
  }

  durationMs(before = 0): number {
    return this.flag() ? this.#other(this.timeMs(), before) : before;
  }

  /** Reads a time in ms. Throws unless it is finite and non-negative. */
  timeMs(): number {
    const value = this.f64();
    this.require(value >= 0 && value < Number.POSITIVE_INFINITY, 'invalid time');
    return value;
  }

  oneOf<T>(choices: readonly [T, ...T[]], before: T = choices[0]): T {
    if (!this.flag()) return before;
    const choice = choices[this.u8()];
    this.require(choice !== undefined, 'unknown enum value');
    return this.#other(choice, before);
  }

  term(before: Term = NO_TERM): Term {
    if (!this.flag()) return before;
    const term: Term = { placement: this.varint(), count: this.varint(), node: this.varint() };
    this.#other(compareTerms(term, before), 0);
    return term;
  }

  position(before: LogPosition = ZERO_POSITION): LogPosition {
    return { term: this.term(before.term), number: this.number(before.number) };
  }

  /** Reads a byte string, and returns a copy of it. */
  blob(): Uint8Array {
    if (!this.flag()) return NO_BYTES;
    return new Uint8Array(this.raw(this.#other(this.varint(), 0)));
  }

  /** Like `blob`, for bytes that are usually needed only for a moment. The copy may share a slab with others. */
  briefBlob(): Uint8Array {
    if (!this.flag()) return NO_BYTES;
    const bytes = this.raw(this.#other(this.varint(), 0));
    const copy = allocateSlabBytes(bytes.length);
    copy.set(bytes);
    return copy;
  }

  /** Reads an append's entries. The result points into the message's bytes. */
  entries(): PackedLogEntries {
    if (!this.flag()) return NO_LOG_ENTRIES;
    const index = this.raw(this.#count() * PACKED_INDEX_BYTES_PER_ENTRY);
    let end = 0;
    for (let at = 0; at < index.length; at += PACKED_INDEX_BYTES_PER_ENTRY) {
      const start = end;
      end = readU32(index, at + 4);
      this.require(start <= end, 'the end offset of an entry is before its start offset');
    }
    return { index, changes: this.raw(end) };
  }

  #count(): number {
    const count = this.varint();
    this.#items += count;
    if (count === 0 || this.#items > LIMITS.items) throw this.error(`invalid item count: ${count}`);
    return count;
  }

  #other<T>(value: T, before: T): T {
    this.require(value !== before, 'an optional field is present but holds its default value');
    return value;
  }
}
