/**
 * The encoding of manifest edits, specified in `docs/internals/formats/manifest.md`. A frame's payload is a sequence of
 * items, each a tag byte followed by its fields.
 *
 * Decoding is strict: an unknown tag, a duplicate item or trailing bytes cause a `CodecError`. Skipping an item from a
 * later release could produce the wrong set of live tables.
 */
import { ByteReader } from '@torc/base/byte-reader';
import type { KeyHashSeed } from '../key-hash.ts';
import type { ByteWriter } from '@torc/base/byte-writer';
import { CodecError } from '@torc/base/errors';
import type { KeyRange } from '../key.ts';
import { NUMERIC_META_FIELDS, type NumericTableMeta } from '../sstable/table-meta.ts';
import {
  STATE_LOG_END_BATCH_NUMBER,
  STATE_LOG_END_BYTE_OFFSET,
  STATE_LOG_END_CHECKSUM,
  STATE_LOG_END_SEGMENT,
} from '../state-variable-ids.ts';
import type { ManifestTable, VersionEdit } from './edit.ts';

export const TAG_KEY_HASH_SEED = 1;
export const TAG_PUT_TABLE = 2;
export const TAG_REMOVE_TABLE = 3;
export const TAG_MIN_LOG_NUMBER = 4;
export const TAG_STATE_VARIABLE = 5;
export const TAG_KEY_COUNTS = 6;
export const TAG_KEY_COUNT_CHANGES = 7;
export const TAG_NEXT_TABLE_NUMBER = 8;

/**
 * The decoded contents of one manifest frame. Only the first frame of a file has `hashKeys`, the secret seed for
 * hashing keys.
 */
export interface DecodedEdit {
  readonly edit: VersionEdit;
  readonly hashKeys?: KeyHashSeed;
}

/** Writes the items of an edit and returns how many there are. */
export function writeEdit(into: ByteWriter, edit: VersionEdit, hashKeys?: KeyHashSeed): number {
  let items = 0;
  const item = (tag: number): void => {
    into.u8(tag);
    items += 1;
  };
  if (hashKeys !== undefined) {
    item(TAG_KEY_HASH_SEED);
    into.u32(hashKeys.hashKey0);
    into.u32(hashKeys.hashKey1);
  }
  for (const table of edit.put ?? []) {
    item(TAG_PUT_TABLE);
    writeTable(into, table);
  }
  for (const number of edit.removed ?? []) {
    item(TAG_REMOVE_TABLE);
    into.varint(number);
  }
  for (const [tag, value] of [
    [TAG_MIN_LOG_NUMBER, edit.logFloor],
    [TAG_NEXT_TABLE_NUMBER, edit.nextTable],
  ] as const) {
    if (value === undefined) continue;
    item(tag);
    into.varint(value);
  }
  for (const [tag, pairs] of [
    [TAG_STATE_VARIABLE, stateWithEnd(edit)],
    [TAG_KEY_COUNTS, edit.counts],
    [TAG_KEY_COUNT_CHANGES, edit.countChanges],
  ] as const) {
    if (pairs === undefined) continue;
    item(tag);
    writePairs(into, pairs);
  }
  return items;
}

function writeTable(into: ByteWriter, { rank, meta, holes, damaged }: ManifestTable): void {
  into.varint(rank);
  for (const name of NUMERIC_META_FIELDS) into.varint(meta[name]);
  writeKey(into, meta.firstKey);
  writeKey(into, meta.lastKey);
  writeRanges(into, holes);
  writeRanges(into, damaged);
}

/**
 * Encodes a list of key ranges. The length of each upper bound is stored plus one, so that 0 can mean that the range
 * has no upper bound.
 */
function writeRanges(into: ByteWriter, ranges: readonly KeyRange[]): void {
  into.varint(ranges.length);
  for (const { from, to } of ranges) {
    writeKey(into, from);
    into.varint(to === undefined ? 0 : to.length + 1);
    if (to !== undefined) into.raw(to);
  }
}

function writeKey(into: ByteWriter, key: Uint8Array): void {
  into.varint(key.length);
  into.raw(key);
}

function writePairs(into: ByteWriter, pairs: ReadonlyMap<number, number>): void {
  into.varint(pairs.size);
  for (const [name, value] of pairs) {
    into.varint(name);
    into.u8(value < 0 ? 1 : 0);
    into.varint(Math.abs(value));
  }
}

/** Decodes the edit in `[start, end)`, which has `items` items. Throws a `CodecError` if it is malformed. */
export function readEdit(bytes: Uint8Array, start: number, end: number, items: number): DecodedEdit {
  const reader = new ByteReader('manifest edit', bytes, start, end);
  const seen = new SeenItems();
  for (let read = 0; read < items; read += 1) readItem(reader, seen);
  if (!reader.isDone) throw new CodecError('unexpected bytes follow the last item of a manifest edit');
  return seen.edit();
}

/** Accumulates the items of an edit during decoding. */
class SeenItems {
  readonly put: ManifestTable[] = [];
  readonly removed: number[] = [];
  readonly #once = new Map<number, number | ReadonlyMap<number, number> | KeyHashSeed>();

  once(tag: number, value: number | ReadonlyMap<number, number> | KeyHashSeed): void {
    if (this.#once.has(tag)) throw new CodecError(`duplicate item with tag ${tag} in a manifest edit`);
    this.#once.set(tag, value);
  }

  edit(): DecodedEdit {
    const hashKeys = this.#once.get(TAG_KEY_HASH_SEED) as KeyHashSeed | undefined;
    const edit = {
      ...(this.put.length === 0 ? {} : { put: this.put }),
      ...(this.removed.length === 0 ? {} : { removed: this.removed }),
      ...this.#field('logFloor', TAG_MIN_LOG_NUMBER),
      ...splitState(this.#once.get(TAG_STATE_VARIABLE) as ReadonlyMap<number, number> | undefined),
      ...this.#field('counts', TAG_KEY_COUNTS),
      ...this.#field('countChanges', TAG_KEY_COUNT_CHANGES),
      ...this.#field('nextTable', TAG_NEXT_TABLE_NUMBER),
    };
    return { edit, ...(hashKeys === undefined ? {} : { hashKeys }) };
  }

  #field(name: keyof VersionEdit, tag: number): VersionEdit {
    const value = this.#once.get(tag);
    return value === undefined ? {} : { [name]: value };
  }
}

function readItem(reader: ByteReader, seen: SeenItems): void {
  const tag = reader.u8();
  switch (tag) {
    case TAG_KEY_HASH_SEED:
      return seen.once(tag, { hashKey0: reader.u32() | 0, hashKey1: reader.u32() | 0 });
    case TAG_PUT_TABLE:
      seen.put.push(readTable(reader));
      return;
    case TAG_REMOVE_TABLE:
      seen.removed.push(reader.varint());
      return;
    case TAG_MIN_LOG_NUMBER:
    case TAG_NEXT_TABLE_NUMBER:
      return seen.once(tag, reader.varint());
    case TAG_STATE_VARIABLE:
    case TAG_KEY_COUNTS:
    case TAG_KEY_COUNT_CHANGES:
      return seen.once(tag, readPairs(reader));
    default:
      throw new CodecError(`unknown item tag ${tag}, possibly written by a later release`);
  }
}

function readTable(reader: ByteReader): ManifestTable {
  const rank = reader.varint();
  const numbers: Partial<NumericTableMeta> = {};
  for (const name of NUMERIC_META_FIELDS) numbers[name] = reader.varint();
  const meta = { ...(numbers as NumericTableMeta), firstKey: readKey(reader), lastKey: readKey(reader) };
  return { rank, meta, holes: readRanges(reader), damaged: readRanges(reader) };
}

function readRanges(reader: ByteReader): KeyRange[] {
  const ranges: KeyRange[] = [];
  for (let left = readCount(reader); left > 0; left -= 1) {
    const from = readKey(reader);
    const end = reader.varint();
    ranges.push(end === 0 ? { from } : { from, to: readKey(reader, end - 1) });
  }
  return ranges;
}

function readPairs(reader: ByteReader): Map<number, number> {
  const pairs = new Map<number, number>();
  for (let left = readCount(reader); left > 0; left -= 1) {
    const name = reader.varint();
    if (pairs.has(name)) throw new CodecError(`duplicate map key ${name}`);
    pairs.set(name, readSigned(reader));
  }
  return pairs;
}

/** Reads a key and returns a copy of it. A view would keep the buffer of the whole manifest file in memory. */
function readKey(reader: ByteReader, length = reader.varint()): Uint8Array {
  return reader.raw(length).slice();
}

/**
 * Reads an item count, and throws if it exceeds the number of remaining bytes. This keeps a corrupt count from causing
 * a huge allocation.
 */
function readCount(reader: ByteReader): number {
  const count = reader.varint();
  reader.need(count);
  return count;
}

/** Reads a sign byte (1 for negative), then the magnitude. */
function readSigned(reader: ByteReader): number {
  const sign = reader.u8();
  const magnitude = reader.varint();
  reader.require(sign === 0 || (sign === 1 && magnitude > 0), 'invalid sign byte');
  return sign === 1 ? -magnitude : magnitude;
}

/**
 * Returns the edit's state variables, plus extra ones that record where the log ended at a clean shutdown (`cleanEnd`).
 *
 * That position is stored as state variables because older releases would reject a new type of manifest item. If an
 * older release opens the directory, it leaves these variables unchanged but creates a newer log segment. When the
 * current release later finds that segment, it knows that the stored position is stale.
 */
function stateWithEnd({ state, cleanEnd }: VersionEdit): ReadonlyMap<number, number> | undefined {
  if (state === undefined || cleanEnd === undefined) return state;
  const { segment, endBytes, nextBatch, checksum } = cleanEnd;
  return new Map([
    ...state,
    [STATE_LOG_END_SEGMENT, segment],
    [STATE_LOG_END_BYTE_OFFSET, endBytes],
    [STATE_LOG_END_BATCH_NUMBER, nextBatch],
    [STATE_LOG_END_CHECKSUM, checksum],
  ]);
}

/** The inverse of `stateWithEnd`. */
function splitState(pairs: ReadonlyMap<number, number> | undefined): Pick<VersionEdit, 'state' | 'cleanEnd'> {
  if (pairs === undefined) return {};
  const segment = pairs.get(STATE_LOG_END_SEGMENT);
  const endBytes = pairs.get(STATE_LOG_END_BYTE_OFFSET);
  const nextBatch = pairs.get(STATE_LOG_END_BATCH_NUMBER);
  const checksum = pairs.get(STATE_LOG_END_CHECKSUM);
  if (segment === undefined || endBytes === undefined || nextBatch === undefined || checksum === undefined) {
    return { state: pairs };
  }
  const state = new Map(pairs);
  for (const name of [
    STATE_LOG_END_SEGMENT,
    STATE_LOG_END_BYTE_OFFSET,
    STATE_LOG_END_BATCH_NUMBER,
    STATE_LOG_END_CHECKSUM,
  ])
    state.delete(name);
  return { state, cleanEnd: { segment, endBytes, nextBatch, checksum } };
}
