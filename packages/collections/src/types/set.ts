/**
 * A set: a field map with empty values (`docs/internals/formats/set.md`). While it lies in the head and has only ever
 * had integers, it is sorted by their value, because programs rely on that order of Redis's small integer sets.
 */
import { asciiBytes } from '@torc/base/bytes';
import { SET } from '@torc/base/record/value-type';
import type { Collection } from '../collection.ts';
import { FieldValueMap } from '../field-value-map.ts';
import { EMPTY_SPAN, ByteSpan } from '../pages/span.ts';
import { type EmptyCollectionTemplate, emptyCollectionTemplateOf } from '../template.ts';

export const EMPTY_SET_TEMPLATE: EmptyCollectionTemplate = emptyCollectionTemplateOf(SET, 1, 1);

/** The value of the set's only field once its order is no longer numeric. */
const NOT_NUMERIC = ByteSpan.of(Uint8Array.of(1));

const MINUS = 0x2d;
const ZERO = 0x30;
const NINE = 0x39;
const INT64_MAX = ByteSpan.of(asciiBytes('9223372036854775807'));
const INT64_MIN = ByteSpan.of(asciiBytes('-9223372036854775808'));

export class SetCollection {
  readonly collection: Collection;
  readonly map: FieldValueMap;

  constructor(collection: Collection) {
    this.collection = collection;
    this.map = new FieldValueMap(collection.tree(0));
  }

  get count(): number {
    return this.map.count;
  }

  has(member: ByteSpan): boolean {
    return this.map.find(member);
  }

  /** Returns whether the member was added. */
  add(member: ByteSpan): boolean {
    const { collection, map } = this;
    if (map.find(member)) return false;
    const wasNumeric = isNumeric(collection);
    const staysNumeric = wasNumeric && isInteger(member);
    map.insert(member, EMPTY_SPAN, staysNumeric ? this.#rankOfInteger(member) : undefined);
    if (wasNumeric && !staysNumeric) collection.setField(0, NOT_NUMERIC);
    return true;
  }

  /** Like `add`, and faster for many members. It may stay invisible until `map.flush`. */
  queueAdd(member: ByteSpan): void {
    if (this.collection.head.isHashed) this.map.queueSet(member, EMPTY_SPAN);
    else this.add(member);
  }

  /** Returns whether the member was present. */
  delete(member: ByteSpan): boolean {
    return this.map.delete(member);
  }

  #rankOfInteger(member: ByteSpan): number {
    const { cursor } = this.map;
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >>> 1;
      cursor.seekRank(middle);
      if (compareIntegers(cursor.key(), member) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** The name of the most similar encoding in Redis 7.0. */
export function setEncodingOf(collection: Collection): string {
  return isNumeric(collection) ? 'intset' : 'hashtable';
}

function isNumeric(collection: Collection): boolean {
  return !collection.head.isHashed && !collection.field(0, 1).equals(NOT_NUMERIC);
}

/** Whether the text is a signed 64-bit integer in its shortest form. */
function isInteger(text: ByteSpan): boolean {
  const { bytes, start, end } = text;
  const first = bytes[start] === MINUS ? start + 1 : start;
  if (first >= end || text.length > INT64_MIN.length) return false;
  if (bytes[first] === ZERO) return text.length === 1;
  for (let at = first; at < end; at += 1) {
    if ((bytes[at] as number) < ZERO || (bytes[at] as number) > NINE) return false;
  }
  return compareIntegers(text, INT64_MIN) >= 0 && compareIntegers(text, INT64_MAX) <= 0;
}

/** Compares two integers in their shortest form. */
function compareIntegers(a: ByteSpan, b: ByteSpan): number {
  const sign = a.bytes[a.start] === MINUS ? -1 : 1;
  if (sign < 0 !== (b.bytes[b.start] === MINUS)) return sign;
  return sign * (a.length - b.length || a.compare(b));
}
