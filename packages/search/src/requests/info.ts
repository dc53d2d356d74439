/** Writes the reply of `FT.INFO`. Clients read its nested lists by position, so their order is that of Redis. */
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Field, FieldFlag, Schema } from '../index/schema.ts';
import { DEFAULT_STOP_WORDS } from '../index/words.ts';

export interface DocumentCounts {
  readonly indexedCount: number;
  /** The documents that the index omits, because a value has the wrong type. */
  readonly failedCount: number;
}

/** A string is a byte string, and a number an integer, unless it is in a `Double`. */
type Item = string | number | Double | readonly Item[] | ReadonlyMap<string, Item>;

interface Double {
  readonly double: number;
}

const FLAG_ORDER: readonly FieldFlag[] = [
  'CASESENSITIVE',
  'SORTABLE',
  'UNF',
  'NOSTEM',
  'NOINDEX',
  'WITHSUFFIXTRIE',
  'INDEXEMPTY',
  'INDEXMISSING',
];

/** The options of `HNSW` that Redis shows, with their names in the reply, and its defaults. */
const HNSW_OPTIONS = [
  ['M', 'M', 16],
  ['EF_CONSTRUCTION', 'ef_construction', 200],
] as const;

export function writeInfoReply(
  reply: ReplyBuffer,
  name: string,
  schema: Schema,
  counts: DocumentCounts,
  builtShare = 1,
): void {
  const { source, prefixes, score, stopWords } = schema;
  const definition = { key_type: source, prefixes, default_score: { double: score } };
  const hasOwnStopWords = stopWords.symmetricDifference(new Set(DEFAULT_STOP_WORDS)).size > 0;
  const info = {
    index_name: name,
    index_options: [],
    index_definition: mapOf(definition),
    attributes: Array.from(schema.fields.values(), (field) => attributeOf(field, reply.protocol === 3)),
    num_docs: counts.indexedCount,
    hash_indexing_failures: counts.failedCount,
    indexing: Number(builtShare < 1),
    percent_indexed: { double: builtShare },
    ...(hasOwnStopWords && { stopwords_list: [...stopWords] }),
  };
  write(reply, mapOf(info));
}

/** In RESP2, the flags follow the pairs in the same list. */
function attributeOf(field: Field, isMap: boolean): Item {
  const pairs = mapOf({
    identifier: field.location.text,
    attribute: field.name,
    type: field.type,
    ...optionsOf(field),
  });
  const flags = FLAG_ORDER.filter((flag) => field.flags.has(flag));
  return isMap ? pairs.set('flags', flags) : [...pairs.entries().flatMap((pair) => pair), ...flags];
}

function optionsOf({ type, weight, separator = '', vector }: Field): Record<string, Item> {
  if (type === 'TEXT') return { WEIGHT: { double: weight } };
  if (type === 'TAG') return { SEPARATOR: separator };
  if (vector === undefined) return {};
  const { algorithm, dimensions, metric, tuning } = vector;
  const options: Record<string, Item> = { algorithm, data_type: vector.type, dim: dimensions, distance_metric: metric };
  for (const [option, name, usual] of algorithm === 'HNSW' ? HNSW_OPTIONS : []) {
    options[name] = Math.min(Math.floor(tuning.get(option) ?? usual), Number.MAX_SAFE_INTEGER);
  }
  return options;
}

function mapOf(fields: Record<string, Item>): Map<string, Item> {
  return new Map(Object.entries(fields));
}

function write(reply: ReplyBuffer, item: Item): void {
  if (typeof item === 'string') reply.byteString(item);
  else if (typeof item === 'number') reply.integer(item);
  else if ('double' in item) reply.double(`${item.double}`);
  else if ('size' in item) {
    reply.map(item.size);
    for (const pair of item) for (const part of pair) write(reply, part);
  } else {
    reply.array(item.length);
    for (const element of item) write(reply, element);
  }
}
