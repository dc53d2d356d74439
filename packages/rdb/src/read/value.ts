/** Parses the value of a key, in a file or in a DUMP payload, by its type number and the version of the format. */
import { CodecError } from '@torc/base/errors';
import { intsetItems } from '../encodings/intset.ts';
import { listpackItems } from '../encodings/listpack.ts';
import { ziplistItems } from '../encodings/ziplist.ts';
import { zipmapItems } from '../encodings/zipmap.ts';
import type { CollectionType, KeyValueParseEvent, RdbKey } from '../events.ts';
import {
  DRAGONFLY_VALUE_TYPE,
  KEYDB_VALUE_TYPE,
  LAST_SHARED_RDB_VERSION,
  MODULE_TAG,
  RDB_VALUE_TYPE,
  type RdbFormat,
  REDIS_7_0_RDB_VERSION,
  REDIS_8_10_RDB_VERSION,
  VALKEY_VALUE_TYPE,
} from '../format.ts';
import { JSON_CBOR_MODULE_ID, JSON_TEXT_MODULE_ID } from '../json-document.ts';
import type { CollectionParser } from './batch.ts';
import {
  readDragonflySet,
  readLengthPrefixedElements,
  readLengthPrefixedHashFields,
  readLengthPrefixedSortedSet,
  readListOfListpacks,
  readListOfZiplists,
  readPackedElements,
  readPackedHashFields,
  readPackedSortedSet,
} from './collections.ts';
import { type HashTemplates, readHashWithOwnTemplate, readPackedHashWithOwnTemplate } from './hash-templates.ts';
import type { RdbInput, ResumableParser } from './input.ts';
import { readStreamValue } from './stream.ts';
import {
  skipBloomFilter,
  skipCountMinSketch,
  skipCronJob,
  skipModuleValue,
  skipPathHash,
  skipRedisArrayTypeValue,
  skipStrings,
  skipTopK,
} from './unsupported-values.ts';

type Collection = readonly [
  CollectionType,
  (input: RdbInput, key: RdbKey, templates: HashTemplates) => CollectionParser,
];

/** A type that Torc cannot store. If `skip` is absent, its layout is unknown, so parsing cannot continue after it. */
interface Unsupported {
  readonly detail: string;
  readonly skip?: (input: RdbInput) => ResumableParser<void>;
}

type ValueTypes = Readonly<Record<number, Collection | Unsupported>>;

const SHARED: ValueTypes = {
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
  [RDB_VALUE_TYPE.hashZipmap]: ['hash', (input) => readPackedHashFields(input, zipmapItems, 'none')],
  [RDB_VALUE_TYPE.hashZiplist]: ['hash', (input) => readPackedHashFields(input, ziplistItems, 'none')],
  [RDB_VALUE_TYPE.hashListpack]: ['hash', (input) => readPackedHashFields(input, listpackItems, 'none')],
  [RDB_VALUE_TYPE.stream1]: ['stream', (input, key) => readStreamValue(input, key, 1)],
  [RDB_VALUE_TYPE.stream2]: ['stream', (input, key) => readStreamValue(input, key, 2)],
  [RDB_VALUE_TYPE.stream3]: ['stream', (input, key) => readStreamValue(input, key, 3)],
  [RDB_VALUE_TYPE.unframedModule]: { detail: 'a module value of a release candidate of Redis 4.0' },
};

const DRAGONFLY_JSON: Unsupported = { detail: 'a JSON value of Dragonfly', skip: (input) => skipStrings(input, 1) };

const UP_TO_VERSION_11: ValueTypes = {
  ...SHARED,
  [DRAGONFLY_VALUE_TYPE.hashWithExpiriesMs]: { detail: "a hash in Dragonfly's newer encoding of field expiries" },
  [DRAGONFLY_VALUE_TYPE.json]: DRAGONFLY_JSON,
  [DRAGONFLY_VALUE_TYPE.hashWithExpiries]: ['hash', (input) => readLengthPrefixedHashFields(input, 'dragonfly')],
  [DRAGONFLY_VALUE_TYPE.setWithExpiries]: ['set', readDragonflySet],
  [DRAGONFLY_VALUE_TYPE.bloomFilter]: { detail: 'a Bloom filter', skip: (input) => skipBloomFilter(input, false) },
  [DRAGONFLY_VALUE_TYPE.chunkedBloomFilter]: {
    detail: 'a Bloom filter',
    skip: (input) => skipBloomFilter(input, true),
  },
  [DRAGONFLY_VALUE_TYPE.countMinSketch]: { detail: 'a count-min sketch', skip: skipCountMinSketch },
  [DRAGONFLY_VALUE_TYPE.topK]: { detail: 'a top-k list', skip: skipTopK },
  [DRAGONFLY_VALUE_TYPE.cuckooFilter]: { detail: 'a cuckoo filter of Dragonfly' },
  [KEYDB_VALUE_TYPE.cronJob]: { detail: 'a cron job of KeyDB', skip: skipCronJob },
};

const UP_TO_VERSION_9: ValueTypes = { ...UP_TO_VERSION_11, [DRAGONFLY_VALUE_TYPE.earlyJson]: DRAGONFLY_JSON };

const FROM_REDIS_7_4: ValueTypes = {
  ...SHARED,
  [RDB_VALUE_TYPE.earlyHashWithExpiries]: ['hash', (input) => readLengthPrefixedHashFields(input, 'early-redis')],
  [RDB_VALUE_TYPE.earlyHashListpackWithExpiries]: [
    'hash',
    (input) => readPackedHashFields(input, listpackItems, 'early-redis'),
  ],
  [RDB_VALUE_TYPE.hashWithExpiries]: ['hash', (input) => readLengthPrefixedHashFields(input, 'redis')],
  [RDB_VALUE_TYPE.hashListpackWithExpiries]: ['hash', (input) => readPackedHashFields(input, listpackItems, 'redis')],
  [RDB_VALUE_TYPE.stream4]: ['stream', (input, key) => readStreamValue(input, key, 4)],
  [RDB_VALUE_TYPE.stream5]: ['stream', (input, key) => readStreamValue(input, key, 5)],
  [RDB_VALUE_TYPE.array]: { detail: 'an array', skip: skipRedisArrayTypeValue },
};

const FROM_REDIS_8_10: ValueTypes = {
  ...FROM_REDIS_7_4,
  [RDB_VALUE_TYPE.templateHashListpack]: ['hash', readPackedHashWithOwnTemplate],
  [RDB_VALUE_TYPE.sharedTemplateHashListpack]: ['hash', (input, _, templates) => templates.readPackedHash(input)],
  [RDB_VALUE_TYPE.templateHash]: ['hash', readHashWithOwnTemplate],
  [RDB_VALUE_TYPE.sharedTemplateHash]: ['hash', (input, _, templates) => templates.readHash(input)],
};

const VALKEY: ValueTypes = {
  ...SHARED,
  [VALKEY_VALUE_TYPE.hashWithExpiries]: ['hash', (input) => readLengthPrefixedHashFields(input, 'valkey')],
  [VALKEY_VALUE_TYPE.pathHash]: { detail: 'a path hash', skip: skipPathHash },
};

/** Yields `undefined` while it waits for input. The caller must reset `input.excess` before the key's name. */
export function* readValueAsEvents(
  input: RdbInput,
  format: RdbFormat,
  typeNumber: number,
  key: RdbKey,
  templates: HashTemplates,
): Generator<KeyValueParseEvent | undefined, void, void> {
  if (typeNumber === RDB_VALUE_TYPE.string) return yield parseEventForStringValue(input, key, yield* input.string());
  let valueType = valueTypesOf(format)[typeNumber];
  if (typeNumber === RDB_VALUE_TYPE.module) {
    const id = yield* input.u64();
    if (id !== JSON_TEXT_MODULE_ID && id !== JSON_CBOR_MODULE_ID) {
      const name = yield* skipModuleValue(input, id);
      const detail = `a value of the module type ${name}${name === 'ReJSON-RL' ? ` in encoding ${id & 1023n}` : ''}`;
      return yield { kind: 'skipped', key, reason: 'module', detail };
    }
    valueType = ['json', () => readJsonDocument(input, id === JSON_CBOR_MODULE_ID)];
  }
  if (valueType === undefined) {
    throw new CodecError(
      `the type ${typeNumber} is unknown in RDB version ${format.version}: the data is damaged, or too new for this release`,
    );
  }
  if ('detail' in valueType) {
    const { detail, skip } = valueType;
    if (skip === undefined) {
      throw new CodecError(`${detail} cannot be read: delete the key in the source, and save again`);
    }
    yield* skip(input);
    return yield { kind: 'skipped', key, reason: 'unsupported-type', detail };
  }
  const [type, content] = valueType;
  if (input.excess === undefined) yield { kind: 'begin', key, type };
  for (const event of content(input, key, templates))
    if (event === undefined || input.excess === undefined) yield event;
  yield tooLarge(input, key) ?? { kind: 'end' };
}

function* readJsonDocument(input: RdbInput, isCbor: boolean): CollectionParser {
  if ((yield* input.length()) !== MODULE_TAG.string) throw new CodecError('a JSON document is not a string');
  const bytes = yield* input.string();
  if ((yield* input.length()) !== MODULE_TAG.end) throw new CodecError('a JSON document has trailing data');
  yield { kind: 'document', bytes, isCbor };
}

function valueTypesOf({ dialect, version }: RdbFormat): ValueTypes {
  if (dialect === 'valkey') return VALKEY;
  if (version >= REDIS_8_10_RDB_VERSION) return FROM_REDIS_8_10;
  if (version > LAST_SHARED_RDB_VERSION) return FROM_REDIS_7_4;
  return version >= REDIS_7_0_RDB_VERSION ? UP_TO_VERSION_11 : UP_TO_VERSION_9;
}

export function parseEventForStringValue(input: RdbInput, key: RdbKey, value: Uint8Array): KeyValueParseEvent {
  return tooLarge(input, key) ?? { kind: 'string', key, value };
}

function tooLarge({ excess }: RdbInput, key: RdbKey): KeyValueParseEvent | undefined {
  return excess === undefined ? undefined : { kind: 'skipped', key, reason: 'too-large', detail: excess };
}
