/** Skips values that Torc cannot store: module data, and the types that are specific to one server. */
import { CodecError } from '@torc/base/errors';
import { MODULE_TAG } from '../format.ts';
import type { RdbInput, ResumableParser } from './input.ts';

const NAME_CHARACTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';

const ARRAY_TAG = { string: 0, integer: 1, double: 2, shortString: 3 } as const;

/** Returns the name of the module's type. Its ID has nine characters of 6 bits, and a version of 10 bits. */
export function* skipModuleValue(input: RdbInput, id: bigint): ResumableParser<string> {
  yield* skipTaggedValues(input);
  return Array.from({ length: 9 }, (_, index) => NAME_CHARACTERS[Number((id >> BigInt(58 - 6 * index)) & 63n)]).join(
    '',
  );
}

/** Skips the data that modules have attached to a key. Each part starts with a 4-byte class. */
export function* skipKeyMetadata(input: RdbInput): ResumableParser<void> {
  for (let left = yield* input.length(); left > 0; left -= 1) {
    yield* input.raw(4);
    yield* skipTaggedValues(input);
  }
}

function* skipTaggedValues(input: RdbInput): ResumableParser<void> {
  for (let tag = yield* input.length(); tag !== MODULE_TAG.end; tag = yield* input.length()) {
    if (tag === MODULE_TAG.signed || tag === MODULE_TAG.unsigned) yield* input.length();
    else if (tag === MODULE_TAG.float) yield* input.raw(4);
    else if (tag === MODULE_TAG.double) yield* input.raw(8);
    else if (tag === MODULE_TAG.string) yield* input.string();
    else throw new CodecError(`a module's data has the unknown tag ${tag}`);
  }
}

/** An array is a count, an optional insertion index, and an index, a tag and a value for each element. */
export function* skipRedisArrayTypeValue(input: RdbInput): ResumableParser<void> {
  const count = yield* input.length();
  if ((yield* input.length()) !== 0) yield* input.length();
  for (let left = count; left > 0; left -= 1) {
    yield* input.length();
    const tag = yield* input.length();
    if (tag === ARRAY_TAG.string || tag === ARRAY_TAG.shortString) yield* input.string();
    else if (tag === ARRAY_TAG.integer || tag === ARRAY_TAG.double) yield* input.raw(8);
    else throw new CodecError(`an array's element has the unknown tag ${tag}`);
  }
}

/** Valkey's path hash is a list of paths, each with its fields and their values. */
export function* skipPathHash(input: RdbInput): ResumableParser<void> {
  for (let left = yield* input.length(); left > 0; left -= 1) {
    yield* input.string();
    yield* skipStrings(input, 2 * (yield* input.length()));
  }
}

/** KeyDB's cron job is a script, a start time, an interval, a list of keys and a list of arguments. */
export function* skipCronJob(input: RdbInput): ResumableParser<void> {
  yield* input.string();
  yield* input.skipRaw(16);
  yield* skipStrings(input, yield* input.length());
  yield* skipStrings(input, yield* input.length());
}

/**
 * Dragonfly's Bloom filter consists of an options field, two doubles, three sizes, and a list of filters. Each filter
 * is a hash count followed by one string or, if chunked, by a total size and strings that add up to that size.
 */
export function* skipBloomFilter(input: RdbInput, isChunked: boolean): ResumableParser<void> {
  yield* requireNoOptions(input);
  yield* input.skipRaw(16);
  yield* skipLengths(input, 3);
  for (let left = yield* input.length(); left > 0; left -= 1) {
    yield* input.length();
    if (!isChunked) yield* input.string();
    for (let leftBytes = isChunked ? yield* input.length() : 0; leftBytes > 0;) {
      const { length } = yield* input.string();
      if (length === 0) throw new CodecError('a Bloom filter has an empty or oversized chunk');
      leftBytes -= length;
    }
  }
}

/** Dragonfly's count-min sketch is a width, a depth, a total, and a matrix of 8-byte counters. */
export function* skipCountMinSketch(input: RdbInput): ResumableParser<void> {
  const counterCount = (yield* input.length()) * (yield* input.length());
  yield* input.length();
  yield* input.skipRaw(8 * counterCount);
}

/** Dragonfly's top-k is its options, three sizes, a double, a list of items with counts, and a block of counters. */
export function* skipTopK(input: RdbInput): ResumableParser<void> {
  yield* requireNoOptions(input);
  yield* skipLengths(input, 3);
  yield* input.skipRaw(8);
  for (let left = yield* input.length(); left > 0; left -= 1) {
    yield* input.string();
    yield* input.length();
  }
  yield* input.skipRaw(yield* input.length());
}

/** Dragonfly reserves the options field for future layouts, so a value with nonzero options cannot be skipped. */
function* requireNoOptions(input: RdbInput): ResumableParser<void> {
  if ((yield* input.length()) !== 0) throw new CodecError('a value of Dragonfly has an unknown layout');
}

export function* skipStrings(input: RdbInput, count: number): ResumableParser<void> {
  for (let left = count; left > 0; left -= 1) yield* input.string();
}

export function* skipLengths(input: RdbInput, count: number): ResumableParser<void> {
  for (let left = count; left > 0; left -= 1) yield* input.length();
}
