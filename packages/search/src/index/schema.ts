/**
 * The definition of an index, parsed from the arguments of `FT.CREATE`. The same arguments always give the same schema,
 * so they can serve as its stored form.
 */
import { Arguments } from '../arguments.ts';
import { quoted, refuse } from '../errors.ts';
import { MAX_DEFINITION_BYTES, MAX_DIMENSIONS, MAX_FIELDS } from '../limits.ts';
import { type Location, parseLocation, type Source, SOURCES } from './document.ts';
import { METRICS, VECTOR_TYPES, type VectorSpace } from './vectors.ts';
import { DEFAULT_STOP_WORDS, foldCase } from './words.ts';

const FIELD_TYPES = ['TEXT', 'TAG', 'NUMERIC', 'GEO', 'VECTOR'] as const;
export type FieldType = (typeof FIELD_TYPES)[number];

/** The values of Torc's option `JSONTYPE`, without which a field also accepts arrays, and a `TAG` booleans. */
const JSON_TYPES = ['STRING', 'NUMBER', 'BOOLEAN', 'DATE', 'STRINGS'] as const;
export type JsonType = (typeof JSON_TYPES)[number];

export type FieldFlag =
  'SORTABLE' | 'UNF' | 'NOINDEX' | 'NOSTEM' | 'CASESENSITIVE' | 'INDEXMISSING' | 'INDEXEMPTY' | 'WITHSUFFIXTRIE';

export interface VectorOptions extends VectorSpace {
  /** Only for display, like `tuning`, because every search is exact. */
  readonly algorithm: 'FLAT' | 'HNSW';
  readonly tuning: ReadonlyMap<string, number>;
}

export interface Field {
  /** The position in the schema, which identifies the field in rows and terms. */
  readonly number: number;
  /** The name in queries. */
  readonly name: string;
  readonly location: Location;
  readonly type: FieldType;
  readonly flags: ReadonlySet<FieldFlag>;
  /** The factor by which each word of a `TEXT` field counts in scores. */
  readonly weight: number;
  readonly separator: string | undefined;
  readonly vector: VectorOptions | undefined;
  readonly jsonType: JsonType | undefined;
}

export interface Schema {
  readonly source: Source;
  /** Never empty: an index of all keys has the empty prefix. */
  readonly prefixes: readonly string[];
  readonly stopWords: ReadonlySet<string>;
  /** The factor of every score. */
  readonly score: number;
  /** The fields by name, in the order of their numbers. */
  readonly fields: ReadonlyMap<string, Field>;
}

const COMMON_FLAGS = ['SORTABLE', 'UNF', 'NOINDEX', 'INDEXMISSING'] as const;
const FLAGS: Record<FieldType, readonly FieldFlag[]> = {
  TEXT: [...COMMON_FLAGS, 'INDEXEMPTY', 'WITHSUFFIXTRIE', 'NOSTEM'],
  TAG: [...COMMON_FLAGS, 'INDEXEMPTY', 'WITHSUFFIXTRIE', 'CASESENSITIVE'],
  NUMERIC: COMMON_FLAGS,
  GEO: COMMON_FLAGS,
  VECTOR: ['INDEXMISSING'],
};
const TUNING = {
  FLAT: ['INITIAL_CAP', 'BLOCK_SIZE'],
  HNSW: ['INITIAL_CAP', 'BLOCK_SIZE', 'M', 'EF_CONSTRUCTION', 'EF_RUNTIME', 'EPSILON'],
};

/** Parses the arguments that follow the name of the index. */
export function parseSchema(definition: readonly string[]): Schema {
  if (definition.reduce((sum, arg) => sum + arg.length + 1, 0) > MAX_DEFINITION_BYTES) {
    refuse(`the definition of the index exceeds ${MAX_DEFINITION_BYTES} bytes`);
  }
  const args = new Arguments(definition);
  let source: Source = 'HASH';
  let prefixes: string[] = [];
  let stopWords = DEFAULT_STOP_WORDS;
  let score = 1;
  while (!args.accept('SCHEMA')) {
    if (args.isDone) refuse('No schema found: add SCHEMA and the fields');
    else if (args.accept('ON')) source = args.choice('ON', SOURCES);
    else if (args.accept('PREFIX')) prefixes = args.list('PREFIX');
    else if (args.accept('STOPWORDS')) stopWords = args.list('STOPWORDS').map(foldCase);
    else if (args.accept('SCORE')) score = args.number('SCORE', 1);
    else if (args.accept('LANGUAGE')) args.choice('LANGUAGE', ['ENGLISH']);
    else args.refuseNext('FT.CREATE');
  }
  const fields = new Map<string, Field>();
  do {
    if (fields.size === MAX_FIELDS) refuse(`Schema is limited to ${MAX_FIELDS} fields`);
    const field = parseField(args, source, fields.size);
    if (fields.has(field.name)) refuse(`Duplicate field in schema - ${quoted(field.name)}`);
    fields.set(field.name, field);
  } while (!args.isDone);
  return { source, prefixes: prefixes.length > 0 ? prefixes : [''], stopWords: new Set(stopWords), score, fields };
}

/** Whether a key with this name belongs to the index, if it has the type of the index's source. */
export function coversKey({ prefixes }: Schema, name: string): boolean {
  return prefixes.some((prefix) => name.startsWith(prefix));
}

/** Whether the field's sort value is in lower case, and can therefore differ from the document's value. */
export function foldsSortValue({ type, flags }: Field): boolean {
  return type !== 'NUMERIC' && flags.has('SORTABLE') && !flags.has('UNF') && !flags.has('CASESENSITIVE');
}

function parseField(args: Arguments, source: Source, number: number): Field {
  const path = args.text('SCHEMA');
  const name = args.accept('AS') ? args.text('AS') : path;
  const type = FIELD_TYPES.find((candidate) => args.accept(candidate));
  if (type === undefined) {
    // An unknown option of the previous field is indistinguishable from the name of the next.
    const found = args.isDone ? 'nothing' : quoted(args.text('SCHEMA'));
    refuse(`${quoted(path)} is neither a supported option nor a field of a supported type: ${found} follows it`);
  }
  const vector = type === 'VECTOR' ? parseVectorOptions(args) : undefined;
  const flags = new Set<FieldFlag>();
  let weight = 1;
  let jsonType: JsonType | undefined;
  let separator = type === 'TAG' && source === 'HASH' ? ',' : undefined;
  for (;;) {
    const flag = FLAGS[type].find((candidate) => args.accept(candidate));
    if (flag !== undefined) flags.add(flag);
    else if (type === 'TEXT' && args.accept('WEIGHT')) weight = args.number('WEIGHT');
    else if (type === 'TAG' && args.accept('SEPARATOR')) separator = args.text('SEPARATOR');
    else if (source === 'JSONSTRING' && args.accept('JSONTYPE')) jsonType = args.choice('JSONTYPE', JSON_TYPES);
    else break;
  }
  if (separator !== undefined && separator.length !== 1) refuse(`SEPARATOR must be one byte, not ${quoted(separator)}`);
  if (flags.has('NOINDEX') && flags.has('INDEXMISSING')) {
    refuse(`field ${quoted(name)} cannot have both NOINDEX and INDEXMISSING`);
  }
  return { number, name, location: parseLocation(source, path), type, flags, weight, separator, vector, jsonType };
}

function parseVectorOptions(outer: Arguments): VectorOptions {
  const algorithm = outer.choice('VECTOR', ['FLAT', 'HNSW']);
  const args = new Arguments(outer.list(algorithm));
  const tuning = new Map<string, number>();
  let type: VectorSpace['type'] | undefined;
  let metric: VectorSpace['metric'] | undefined;
  let dimensions = 0;
  while (!args.isDone) {
    if (args.accept('TYPE')) type = args.choice('TYPE', VECTOR_TYPES);
    else if (args.accept('DIM')) dimensions = args.integer('DIM', MAX_DIMENSIONS);
    else if (args.accept('DISTANCE_METRIC')) metric = args.choice('DISTANCE_METRIC', METRICS);
    else {
      const option = TUNING[algorithm].find((name) => args.accept(name)) ?? args.refuseNext(`VECTOR ${algorithm}`);
      tuning.set(option, args.number(option));
    }
  }
  if (type === undefined || metric === undefined || dimensions === 0) {
    refuse('Missing mandatory parameter: a VECTOR field needs TYPE, DISTANCE_METRIC and a DIM of at least 1');
  }
  return { algorithm, type, dimensions, metric, tuning };
}
