/** Skips the data that Torc has no type for: that of modules, and Redis's arrays. */
import { CodecError } from '@torc/base/errors';
import type { RdbInput, ResumableParser } from './input.ts';

const NAME_CHARACTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';

const MODULE_TAG = { end: 0, signed: 1, unsigned: 2, float: 3, double: 4, string: 5 } as const;
const ARRAY_TAG = { string: 0, integer: 1, double: 2, shortString: 3 } as const;

/** Returns the name of the module's type. Its ID has nine characters of 6 bits, and a version of 10 bits. */
export function* skipModuleValue(input: RdbInput): ResumableParser<string> {
  const id = yield* input.u64();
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
