/** Parses the value of a key, in a file or in a DUMP payload, by its type number. */
import { CodecError } from '@torc/base/errors';
import { intsetItems } from '../encodings/intset.ts';
import { listpackItems } from '../encodings/listpack.ts';
import { ziplistItems } from '../encodings/ziplist.ts';
import type { CollectionType, KeyEvent, RdbKey } from '../events.ts';
import { TYPE, VALKEY_VERSION } from '../format.ts';
import type { Content } from './batch.ts';
import {
  countedElements,
  countedFields,
  countedScores,
  listOfListpacks,
  listOfZiplists,
  packedElements,
  packedFields,
  packedScores,
} from './collections.ts';
import { skipArray, skipModuleValue } from './foreign-values.ts';
import type { Input } from './input.ts';
import { streamContent } from './stream.ts';

type Encodings = Readonly<Record<number, readonly [CollectionType, (input: Input, key: RdbKey) => Content]>>;

const SHARED: Encodings = {
  [TYPE.list]: ['list', countedElements],
  [TYPE.listZiplist]: ['list', (input) => packedElements(input, ziplistItems)],
  [TYPE.listOfZiplists]: ['list', listOfZiplists],
  [TYPE.listOfListpacks]: ['list', listOfListpacks],
  [TYPE.set]: ['set', countedElements],
  [TYPE.setIntset]: ['set', (input) => packedElements(input, intsetItems)],
  [TYPE.setListpack]: ['set', (input) => packedElements(input, listpackItems)],
  [TYPE.zset]: ['zset', (input) => countedScores(input, 'binary')],
  [TYPE.zsetWithTextScores]: ['zset', (input) => countedScores(input, 'text')],
  [TYPE.zsetZiplist]: ['zset', (input) => packedScores(input, ziplistItems)],
  [TYPE.zsetListpack]: ['zset', (input) => packedScores(input, listpackItems)],
  [TYPE.hash]: ['hash', (input) => countedFields(input, 'none')],
  [TYPE.hashZiplist]: ['hash', (input) => packedFields(input, ziplistItems, 'none')],
  [TYPE.hashListpack]: ['hash', (input) => packedFields(input, listpackItems, 'none')],
  [TYPE.stream1]: ['stream', (input, key) => streamContent(input, key, 1)],
  [TYPE.stream2]: ['stream', (input, key) => streamContent(input, key, 2)],
  [TYPE.stream3]: ['stream', (input, key) => streamContent(input, key, 3)],
};

const REDIS: Encodings = {
  ...SHARED,
  [TYPE.hashWithExpiries]: ['hash', (input) => countedFields(input, 'redis')],
  [TYPE.hashListpackWithExpiries]: ['hash', (input) => packedFields(input, listpackItems, 'redis')],
  [TYPE.stream4]: ['stream', (input, key) => streamContent(input, key, 4)],
  [TYPE.stream5]: ['stream', (input, key) => streamContent(input, key, 5)],
};

const VALKEY: Encodings = {
  ...SHARED,
  [TYPE.valkeyHashWithExpiries]: ['hash', (input) => countedFields(input, 'valkey')],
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
