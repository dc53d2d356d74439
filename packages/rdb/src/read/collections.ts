/**
 * Parsers for lists, sets, sorted sets and hashes. A large collection is a count followed by its elements. A small one
 * is a single string in a packed encoding, and a list is a sequence of such strings.
 */
import { CodecError } from '@torc/base/errors';
import { listpackItems } from '../encodings/listpack.ts';
import { itemBytes, itemInteger, itemScore, nextItem, type PackedItems } from '../encodings/packed-item.ts';
import { ziplistItems } from '../encodings/ziplist.ts';
import type { HashField, ScoredMember } from '../events.ts';
import { Batch, type ContentParser } from './batch.ts';
import { type Input, OVERSIZED_STRING, type ResumableParser } from './input.ts';

type Unpack = (bytes: Uint8Array) => PackedItems;

/** The kinds of nodes in a list of listpacks. */
const SINGLE_ELEMENT = 1;
const PACKED_ELEMENTS = 2;

/** In place of the length of a score's text, these bytes stand for special values. */
const SPECIAL_SCORES: Readonly<Record<number, number>> = { 253: Number.NaN, 254: Infinity, 255: -Infinity };

export function* readLengthPrefixedElements(input: Input): ContentParser {
  const batch = elementBatch();
  for (let left = yield* input.length(); left > 0; left -= 1) {
    const element = input.tryString() ?? (yield* input.string());
    if (batch.add(element, element.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

export function* readPackedElements(input: Input, unpack: Unpack): ContentParser {
  const batch = elementBatch();
  for (const item of yield* packedItems(input, unpack)) {
    const element = itemBytes(item);
    if (batch.add(element, element.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

export function* listOfZiplists(input: Input): ContentParser {
  for (let left = yield* input.length(); left > 0; left -= 1) yield* readPackedElements(input, ziplistItems);
}

export function* listOfListpacks(input: Input): ContentParser {
  for (let left = yield* input.length(); left > 0; left -= 1) {
    const nodeKind = yield* input.length();
    if (nodeKind === PACKED_ELEMENTS) yield* readPackedElements(input, listpackItems);
    else if (nodeKind === SINGLE_ELEMENT) yield { kind: 'elements', elements: [yield* input.string()] };
    else throw new CodecError(`a list has a node of the unknown kind ${nodeKind}`);
  }
}

export function* readLengthPrefixedScores(input: Input, encoding: 'binary' | 'text'): ContentParser {
  const batch = scoreBatch();
  for (let left = yield* input.length(); left > 0; left -= 1) {
    const member = input.tryString() ?? (yield* input.string());
    const score = yield* encoding === 'binary' ? input.double() : textScore(input);
    if (Number.isNaN(score)) throw new CodecError('a score is not a number');
    if (batch.add({ member, score }, member.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

function* textScore(input: Input): ResumableParser<number> {
  const length = yield* input.byte();
  return SPECIAL_SCORES[length] ?? itemScore(yield* input.raw(length));
}

export function* readPackedScores(input: Input, unpack: Unpack): ContentParser {
  const batch = scoreBatch();
  const items = yield* packedItems(input, unpack);
  for (const item of items) {
    const member = itemBytes(item);
    if (batch.add({ member, score: itemScore(nextItem(items)) }, member.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

/**
 * Redis starts with the earliest expiry, and precedes each field with its distance from that time plus 1, or with 0.
 * Valkey follows each value with its expiry, or with -1.
 */
export function* readLengthPrefixedFields(input: Input, expiries: 'none' | 'redis' | 'valkey'): ContentParser {
  const batch = fieldBatch();
  const earliestMs = expiries === 'redis' ? yield* input.timeMs() : 0;
  for (let left = yield* input.length(); left > 0; left -= 1) {
    const distanceMs = expiries === 'redis' ? yield* input.length() : 0;
    const field = input.tryString() ?? (yield* input.string());
    const value = input.tryString() ?? (yield* input.string());
    const timeMs = expiries === 'valkey' ? yield* input.timeMs() : distanceMs === 0 ? -1 : earliestMs + distanceMs - 1;
    const expiresAtMs = timeMs === -1 ? undefined : timeMs;
    if (batch.add({ field, value, expiresAtMs }, field.length + value.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

/** With expiries, the earliest one comes first, and each value is followed by its own, or by 0. */
export function* readPackedFields(input: Input, unpack: Unpack, expiries: 'none' | 'redis'): ContentParser {
  const batch = fieldBatch();
  if (expiries === 'redis') yield* input.timeMs();
  const items = yield* packedItems(input, unpack);
  for (const item of items) {
    const field = itemBytes(item);
    const value = itemBytes(nextItem(items));
    const timeMs = expiries === 'redis' ? Number(itemInteger(nextItem(items))) : 0;
    const expiresAtMs = timeMs === 0 ? undefined : timeMs;
    if (batch.add({ field, value, expiresAtMs }, field.length + value.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

function* packedItems(input: Input, unpack: Unpack): ResumableParser<PackedItems> {
  const bytes = input.tryString() ?? (yield* input.string());
  return bytes === OVERSIZED_STRING ? noItems() : unpack(bytes);
}

function* noItems(): PackedItems {
  yield* [];
}

function elementBatch(): Batch<Uint8Array> {
  return new Batch((elements) => ({ kind: 'elements', elements }));
}

function scoreBatch(): Batch<ScoredMember> {
  return new Batch((members) => ({ kind: 'scores', members }));
}

function fieldBatch(): Batch<HashField> {
  return new Batch((fields) => ({ kind: 'fields', fields }));
}
