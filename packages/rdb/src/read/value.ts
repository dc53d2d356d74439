/** Parses the value of a key, in a file or in a DUMP payload, by its type number. */
import { CodecError } from '@torc/base/errors';
import { intsetItems } from '../encodings/intset.ts';
import { listpackItems } from '../encodings/listpack.ts';
import { ziplistItems } from '../encodings/ziplist.ts';
import type { CollectionType, KeyValueParseEvent, RdbKey } from '../events.ts';
import { RDB_VALUE_TYPE, VALKEY_RDB_VERSION } from '../format.ts';
import type { CollectionParser } from './batch.ts';
import {
  readLengthPrefixedElements,
  readLengthPrefixedHashFields,
  readLengthPrefixedSortedSet,
  readListOfListpacks,
  readListOfZiplists,
  readPackedElements,
  readPackedHashFields,
  readPackedSortedSet,
} from './collections.ts';
import { skipRedisArrayTypeValue, skipModuleValue } from './unsupported-values.ts';
import type { RdbInput } from './input.ts';
import { readStreamValue } from './stream.ts';

type Encodings = Readonly<
  Record<number, readonly [CollectionType, (input: RdbInput, key: RdbKey) => CollectionParser]>
>;

const SHARED: Encodings = {
  [RDB_VALUE_TYPE.list]: ['list', readLengthPrefixedElements],
  [RDB_VALUE_TYPE.listZiplist]: ['list', (input) => readPackedElements(input, ziplistItems)],
  [RDB_VALUE_TYPE.listOfZiplists]: ['list', readListOfZiplists],
  [RDB_VALUE_TYPE.listOfListpacks]: ['list', readListOfListpacks],
  [RDB_VALUE_TYPE.set]: ['set', readLengthPrefixedElements],
  [RDB_VALUE_TYPE.setIntset]: ['set', (input) => readPackedElements(input, intsetItems)],
  [RDB_VALUE_TYPE.setListpack]: ['set', (input) => readPackedElements(input, listpackItems)],
  [RDB_VALUE_TYPE.zset]: ['zset', (input) => readLengthPrefixedSortedSet(input, 'binary')],
  [RDB_VALUE_TYPE.zsetWithTextScores]: ['zset', (input) => readLengthPrefixedSortedSet(input, 'text')],
  [RDB_VALUE_TYPE.zsetZiplist]: ['zset', (input) => readPackedSortedSet(input, ziplistItems)],
  [RDB_VALUE_TYPE.zsetListpack]: ['zset', (input) => readPackedSortedSet(input, listpackItems)],
  [RDB_VALUE_TYPE.hash]: ['hash', (input) => readLengthPrefixedHashFields(input, 'none')],
  [RDB_VALUE_TYPE.hashZiplist]: ['hash', (input) => readPackedHashFields(input, ziplistItems, 'none')],
  [RDB_VALUE_TYPE.hashListpack]: ['hash', (input) => readPackedHashFields(input, listpackItems, 'none')],
  [RDB_VALUE_TYPE.stream1]: ['stream', (input, key) => readStreamValue(input, key, 1)],
  [RDB_VALUE_TYPE.stream2]: ['stream', (input, key) => readStreamValue(input, key, 2)],
  [RDB_VALUE_TYPE.stream3]: ['stream', (input, key) => readStreamValue(input, key, 3)],
};

const REDIS: Encodings = {
  ...SHARED,
  [RDB_VALUE_TYPE.hashWithExpiries]: ['hash', (input) => readLengthPrefixedHashFields(input, 'redis')],
  [RDB_VALUE_TYPE.hashListpackWithExpiries]: ['hash', (input) => readPackedHashFields(input, listpackItems, 'redis')],
  [RDB_VALUE_TYPE.stream4]: ['stream', (input, key) => readStreamValue(input, key, 4)],
  [RDB_VALUE_TYPE.stream5]: ['stream', (input, key) => readStreamValue(input, key, 5)],
};

const VALKEY: Encodings = {
  ...SHARED,
  [RDB_VALUE_TYPE.valkeyHashWithExpiries]: ['hash', (input) => readLengthPrefixedHashFields(input, 'valkey')],
};

/** Yields `undefined` while it waits for input. The caller must reset `input.excess` before the key's name. */
export function* readValueAsEvents(
  input: RdbInput,
  version: number,
  typeNumber: number,
  key: RdbKey,
): Generator<KeyValueParseEvent | undefined, void, void> {
  const isValkey = version === VALKEY_RDB_VERSION;
  const encoding = (isValkey ? VALKEY : REDIS)[typeNumber];
  if (encoding !== undefined) {
    const [type, content] = encoding;
    if (input.excess === undefined) yield { kind: 'begin', key, type };
    for (const event of content(input, key)) if (event === undefined || input.excess === undefined) yield event;
    yield tooLarge(input, key) ?? { kind: 'end' };
  } else if (typeNumber === RDB_VALUE_TYPE.string) yield parseEventForStringValue(input, key, yield* input.string());
  else if (typeNumber === RDB_VALUE_TYPE.module) {
    const detail = `a value of the module type ${yield* skipModuleValue(input)}`;
    yield { kind: 'skipped', key, reason: 'module', detail };
  } else if (typeNumber === RDB_VALUE_TYPE.array && !isValkey) {
    yield* skipRedisArrayTypeValue(input);
    yield { kind: 'skipped', key, reason: 'unsupported-type', detail: 'an array' };
  } else throw new CodecError(`the type ${typeNumber} is unknown`);
}

export function parseEventForStringValue(input: RdbInput, key: RdbKey, value: Uint8Array): KeyValueParseEvent {
  return tooLarge(input, key) ?? { kind: 'string', key, value };
}

function tooLarge({ excess }: RdbInput, key: RdbKey): KeyValueParseEvent | undefined {
  return excess === undefined ? undefined : { kind: 'skipped', key, reason: 'too-large', detail: excess };
}
