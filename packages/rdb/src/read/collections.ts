/**
 * Parsers for lists, sets, sorted sets and hashes. A large collection is a count followed by its elements. A small one
 * is a single string in a packed encoding, and a list is a sequence of such strings.
 */
import { latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { listpackItems } from '../encodings/listpack.ts';
import { itemAsBytes, itemAsInteger, itemAsScore, nextItem, type PackedItems } from '../encodings/packed-item.ts';
import { ziplistItems } from '../encodings/ziplist.ts';
import type { HashField, RdbKey, ScoredMember } from '../events.ts';
import { CollectionItemBatch, type CollectionParser } from './batch.ts';
import { type RdbInput, OVERSIZED_STRING_SENTINEL, type ResumableParser } from './input.ts';

type Unpack = (bytes: Uint8Array) => PackedItems;

/** The kinds of nodes in a list of listpacks. */
const SINGLE_ELEMENT = 1;
const PACKED_ELEMENTS = 2;

/** In place of the length of a score's text, these bytes stand for special values. */
const SPECIAL_SCORES: Readonly<Record<number, number>> = { 253: Number.NaN, 254: Infinity, 255: -Infinity };

const NO_EXPIRY = -1;
const DRAGONFLY_EPOCH_MS = 1_675_209_600_000;

export function* readLengthPrefixedElements(input: RdbInput): CollectionParser {
  const batch = elementBatch();
  for (let left = yield* input.length(); left > 0; left -= 1) {
    const element = input.tryString() ?? (yield* input.string());
    if (batch.add(element, element.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

export function* readPackedElements(input: RdbInput, unpack: Unpack): CollectionParser {
  const batch = elementBatch();
  for (const item of yield* packedItems(input, unpack)) {
    const element = itemAsBytes(item);
    if (batch.add(element, element.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

export function* readListOfZiplists(input: RdbInput): CollectionParser {
  for (let left = yield* input.length(); left > 0; left -= 1) yield* readPackedElements(input, ziplistItems);
}

export function* readListOfListpacks(input: RdbInput): CollectionParser {
  for (let left = yield* input.length(); left > 0; left -= 1) {
    const nodeKind = yield* input.length();
    if (nodeKind === PACKED_ELEMENTS) yield* readPackedElements(input, listpackItems);
    else if (nodeKind === SINGLE_ELEMENT) yield { kind: 'elements', elements: [yield* input.string()] };
    else throw new CodecError(`a list has a node of the unknown kind ${nodeKind}`);
  }
}

export function* readLengthPrefixedSortedSet(input: RdbInput, encoding: 'binary' | 'text'): CollectionParser {
  const batch = scoreBatch();
  for (let left = yield* input.length(); left > 0; left -= 1) {
    const member = input.tryString() ?? (yield* input.string());
    const score = yield* encoding === 'binary' ? input.double() : textScore(input);
    if (Number.isNaN(score)) throw new CodecError('a score is not a number');
    if (batch.add({ member, score }, member.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

function* textScore(input: RdbInput): ResumableParser<number> {
  const length = yield* input.byte();
  return SPECIAL_SCORES[length] ?? itemAsScore(yield* input.raw(length));
}

export function* readPackedSortedSet(input: RdbInput, unpack: Unpack): CollectionParser {
  const batch = scoreBatch();
  const items = yield* packedItems(input, unpack);
  for (const item of items) {
    const member = itemAsBytes(item);
    if (batch.add({ member, score: itemAsScore(nextItem(items)) }, member.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

/**
 * Reads the fields of a large hash. The servers encode field expiries differently:
 *
 *     redis         the minimum expiry precedes all fields; before each field, expiry - minimum + 1, or 0 for none
 *     early-redis   before each field, the expiry in ms, or 0 for none
 *     valkey        after each value, the expiry in ms, or -1 for none
 *     dragonfly     after each value, a string with the seconds since 1 February 2023, or -1 for none
 */
export function* readLengthPrefixedHashFields(
  input: RdbInput,
  expiries: 'none' | 'redis' | 'early-redis' | 'valkey' | 'dragonfly',
): CollectionParser {
  const batch = fieldBatch();
  const baseMs = expiries === 'redis' ? (yield* input.timeMs()) - 1 : 0;
  for (let left = yield* input.length(); left > 0; left -= 1) {
    const distanceMs = expiries === 'redis' || expiries === 'early-redis' ? yield* input.length() : 0;
    const field = input.tryString() ?? (yield* input.string());
    const value = input.tryString() ?? (yield* input.string());
    let timeMs = distanceMs === 0 ? NO_EXPIRY : baseMs + distanceMs;
    if (expiries === 'valkey') timeMs = yield* input.timeMs();
    else if (expiries === 'dragonfly') timeMs = yield* dragonflyExpiryMs(input);
    const expiresAtMs = timeMs === NO_EXPIRY ? undefined : timeMs;
    if (batch.add({ field, value, expiresAtMs }, field.length + value.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

/**
 * Reads the fields of a packed hash. With expiries, each value is followed by its expiry, or by 0 for none. The minimum
 * expiry precedes the listpack, except in the release candidates of Redis 7.4.
 */
export function* readPackedHashFields(
  input: RdbInput,
  unpack: Unpack,
  expiries: 'none' | 'redis' | 'early-redis',
): CollectionParser {
  const batch = fieldBatch();
  if (expiries === 'redis') yield* input.timeMs();
  const items = yield* packedItems(input, unpack);
  for (const item of items) {
    const field = itemAsBytes(item);
    const value = itemAsBytes(nextItem(items));
    const timeMs = expiries === 'none' ? 0 : Number(itemAsInteger(nextItem(items)));
    const expiresAtMs = timeMs === 0 ? undefined : timeMs;
    if (batch.add({ field, value, expiresAtMs }, field.length + value.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

/** Reads a Dragonfly set, in which each member is followed by its expiry. Torc cannot store these expiries. */
export function* readDragonflySet(input: RdbInput, key: RdbKey): CollectionParser {
  const batch = elementBatch();
  let hasExpiries = false;
  for (let left = yield* input.length(); left > 0; left -= 1) {
    const member = yield* input.string();
    if ((yield* dragonflyExpiryMs(input)) !== NO_EXPIRY) hasExpiries = true;
    if (batch.add(member, member.length)) yield* batch.flush();
  }
  yield* batch.flush();
  if (hasExpiries) yield { kind: 'omitted', key, detail: 'the expiries of its members' };
}

function* dragonflyExpiryMs(input: RdbInput): ResumableParser<number> {
  const text = latin1Text((yield* input.string()).subarray(0, 16));
  if (text === '-1') return NO_EXPIRY;
  if (!/^\d{1,10}$/.test(text)) throw new CodecError('the expiry of a member is not a number');
  return DRAGONFLY_EPOCH_MS + 1000 * Number(text);
}

/** Reads a packed string, and returns its items. An oversized string yields none. */
export function* packedItems(input: RdbInput, unpack: Unpack): ResumableParser<PackedItems> {
  const bytes = input.tryString() ?? (yield* input.string());
  return bytes === OVERSIZED_STRING_SENTINEL ? [].values() : unpack(bytes);
}

function elementBatch(): CollectionItemBatch<Uint8Array> {
  return new CollectionItemBatch((elements) => ({ kind: 'elements', elements }));
}

function scoreBatch(): CollectionItemBatch<ScoredMember> {
  return new CollectionItemBatch((members) => ({ kind: 'scores', members }));
}

export function fieldBatch(): CollectionItemBatch<HashField> {
  return new CollectionItemBatch((fields) => ({ kind: 'fields', fields }));
}
