/** Parses the value of a key, in a file or in a DUMP payload, by its type number. */
import { CodecError } from '@torc/base/errors';
import { intsetItems } from '../encodings/intset.ts';
import { listpackItems } from '../encodings/listpack.ts';
import { ziplistItems } from '../encodings/ziplist.ts';
import type { CollectionType, KeyEvent, RdbKey } from '../events.ts';
import { TYPE, VALKEY_VERSION } from '../format.ts';
import type { ContentParser } from './batch.ts';
import {
  readLengthPrefixedElements,
  readLengthPrefixedFields,
  readLengthPrefixedScores,
  listOfListpacks,
  listOfZiplists,
  readPackedElements,
  readPackedFields,
  readPackedScores,
} from './collections.ts';
import { skipArray, skipModuleValue } from './unsupported-values.ts';
import type { Input } from './input.ts';
import { streamContent } from './stream.ts';

type Encodings = Readonly<Record<number, readonly [CollectionType, (input: Input, key: RdbKey) => ContentParser]>>;

const SHARED: Encodings = {
  [TYPE.list]: ['list', readLengthPrefixedElements],
  [TYPE.listZiplist]: ['list', (input) => readPackedElements(input, ziplistItems)],
  [TYPE.listOfZiplists]: ['list', listOfZiplists],
  [TYPE.listOfListpacks]: ['list', listOfListpacks],
  [TYPE.set]: ['set', readLengthPrefixedElements],
  [TYPE.setIntset]: ['set', (input) => readPackedElements(input, intsetItems)],
  [TYPE.setListpack]: ['set', (input) => readPackedElements(input, listpackItems)],
  [TYPE.zset]: ['zset', (input) => readLengthPrefixedScores(input, 'binary')],
  [TYPE.zsetWithTextScores]: ['zset', (input) => readLengthPrefixedScores(input, 'text')],
  [TYPE.zsetZiplist]: ['zset', (input) => readPackedScores(input, ziplistItems)],
  [TYPE.zsetListpack]: ['zset', (input) => readPackedScores(input, listpackItems)],
  [TYPE.hash]: ['hash', (input) => readLengthPrefixedFields(input, 'none')],
  [TYPE.hashZiplist]: ['hash', (input) => readPackedFields(input, ziplistItems, 'none')],
  [TYPE.hashListpack]: ['hash', (input) => readPackedFields(input, listpackItems, 'none')],
  [TYPE.stream1]: ['stream', (input, key) => streamContent(input, key, 1)],
  [TYPE.stream2]: ['stream', (input, key) => streamContent(input, key, 2)],
  [TYPE.stream3]: ['stream', (input, key) => streamContent(input, key, 3)],
};

const REDIS: Encodings = {
  ...SHARED,
  [TYPE.hashWithExpiries]: ['hash', (input) => readLengthPrefixedFields(input, 'redis')],
  [TYPE.hashListpackWithExpiries]: ['hash', (input) => readPackedFields(input, listpackItems, 'redis')],
  [TYPE.stream4]: ['stream', (input, key) => streamContent(input, key, 4)],
  [TYPE.stream5]: ['stream', (input, key) => streamContent(input, key, 5)],
};

const VALKEY: Encodings = {
  ...SHARED,
  [TYPE.valkeyHashWithExpiries]: ['hash', (input) => readLengthPrefixedFields(input, 'valkey')],
};

/** Yields `undefined` while it waits for input. The caller must reset `input.excess` before the key's name. */
export function* valueEvents(
  input: Input,
  version: number,
  typeNumber: number,
  key: RdbKey,
): Generator<KeyEvent | undefined, void, void> {
  const isValkey = version === VALKEY_VERSION;
  const encoding = (isValkey ? VALKEY : REDIS)[typeNumber];
  if (encoding !== undefined) {
    const [type, content] = encoding;
    if (input.excess === undefined) yield { kind: 'begin', key, type };
    for (const event of content(input, key)) if (event === undefined || input.excess === undefined) yield event;
    yield tooLarge(input, key) ?? { kind: 'end' };
  } else if (typeNumber === TYPE.string) yield stringEvent(input, key, yield* input.string());
  else if (typeNumber === TYPE.module) {
    const detail = `a value of the module type ${yield* skipModuleValue(input)}`;
    yield { kind: 'skipped', key, reason: 'module', detail };
  } else if (typeNumber === TYPE.array && !isValkey) {
    yield* skipArray(input);
    yield { kind: 'skipped', key, reason: 'unsupported-type', detail: 'an array' };
  } else throw new CodecError(`the type ${typeNumber} is unknown`);
}

export function stringEvent(input: Input, key: RdbKey, value: Uint8Array): KeyEvent {
  return tooLarge(input, key) ?? { kind: 'string', key, value };
}

function tooLarge({ excess }: Input, key: RdbKey): KeyEvent | undefined {
  return excess === undefined ? undefined : { kind: 'skipped', key, reason: 'too-large', detail: excess };
}
