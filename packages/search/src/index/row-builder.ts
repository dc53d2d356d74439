/** Derives a document's row from the schema of an index. */
import { latin1Text } from '@torc/base/bytes';
import { isValidPosition } from '@torc/base/geo/geohash';
import { STEP_BYTES, type Steps } from '@torc/json/steps';
import { JsonError, JsonLimitError } from '@torc/json/limits';
import { minify } from '@torc/json/minify';
import { quoted, refuse } from '../errors.ts';
import { MAX_DERIVED_ROW_BYTES, MAX_ROW_BYTES } from '../limits.ts';
import { numberIn } from '../values.ts';
import { type Document, elementsOf, expiryOf, type Item, itemsAt, textOf } from './document.ts';
import {
  GAP,
  MISSING,
  NUMBER,
  PENDING_ROW,
  Row,
  RowWriter,
  SORT_NUMBER,
  SORT_OMITTED,
  SORT_TEXT,
  STEM,
  VECTOR,
  WORD,
} from './row.ts';
import { type Field, foldsSortValue, type JsonType, type Schema } from './schema.ts';
import { sortableNumber, sortablePlace } from './terms.ts';
import { storedVector, storedVectorOfJson, type VectorSpace } from './vectors.ts';
import { foldCase, stemOf, tagsOf, wordsOf } from './words.ts';

/** Without `SORTABLE`, a longer value is not copied into the row. Few queries sort by a long text. */
const MAX_SORT_VALUE_BYTES = 128;
/** Redis does not stem the shorter words of a document. */
const MIN_STEMMED_BYTES = 4;
/** The fixed cost of indexing a word or another value, in scanned bytes. */
const VALUE_COST_BYTES = 32;

/** The format of `Date.prototype.toISOString`. The text of a date in another format would not compare by its time. */
const DATE = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;

/** Returns false if a value has the wrong type. */
type Indexing = Steps<boolean>;

/**
 * Returns the row, or `PENDING_ROW` if it would exceed `maxBytes`. It yields after every few hundred words, so a caller
 * can pause or abandon it. The document must not change meanwhile. Throws if a path or a value exceeds a limit.
 */
export function* buildRow(schema: Schema, document: Document, maxBytes: number = MAX_ROW_BYTES): Steps<Uint8Array> {
  const fields = [...schema.fields.values()].sort((a, b) => Number(a.type === 'VECTOR') - Number(b.type === 'VECTOR'));
  const validUntilMs = expiryOf(
    document,
    fields.map(({ location }) => location),
  );
  const builder = new RowBuilder(schema);
  const { writer } = builder;
  const indexing = builder.addFields(document, fields);
  for (;;) {
    const { value: isValid } = indexing.next();
    if (isValid === false) return failedRow(validUntilMs);
    if (writer.sizeBytes > maxBytes) return PENDING_ROW;
    if (isValid === true) break;
    yield;
  }
  return writer.finish({ hasFailed: false, validUntilMs, length: builder.length, maxFrequency: builder.maxFrequency });
}

/**
 * Like `buildRow`, for a document as it is stored. A string of `JSONSTRING` is minified first, and the result has that
 * text. A string beyond a limit of JSON may be a match, so it is an error instead of a failed row.
 */
export function* deriveRow(
  schema: Schema,
  name: string,
  stored: Document,
  maxBytes: number,
): Steps<{ readonly bytes: Uint8Array; readonly document: Document }> {
  let document = stored;
  try {
    if (schema.source === 'JSONSTRING' && 'json' in stored)
      document = { ...stored, json: (yield* minify(stored.json)).bytes };
  } catch (error) {
    if (error instanceof JsonLimitError) refuse(`the string ${quoted(name)} cannot be searched: ${error.message}`);
    if (!(error instanceof JsonError)) throw error;
    return { bytes: failedRow(stored.expiresAtMs), document };
  }
  return { bytes: yield* buildRow(schema, document, maxBytes), document };
}

/** Derives a row that is used at once. It may be larger than a stored one, and is never pending. */
export function* deriveRowForQuery(
  schema: Schema,
  name: string,
  stored: Document,
): Steps<{ readonly row: Row; readonly document: Document }> {
  const { bytes, document } = yield* deriveRow(schema, name, stored, MAX_DERIVED_ROW_BYTES);
  if (bytes === PENDING_ROW) refuse(`the indexed fields of ${quoted(name)} exceed ${MAX_DERIVED_ROW_BYTES} bytes`);
  return { row: new Row(bytes), document };
}

/** Returns the row of a document that the index omits. */
function failedRow(validUntilMs: number): Uint8Array {
  return new RowWriter().finish({ hasFailed: true, validUntilMs, length: 0, maxFrequency: 0 });
}

class RowBuilder {
  readonly writer = new RowWriter();
  length = 0;
  maxFrequency = 0;
  readonly #stopWords: ReadonlySet<string>;
  readonly #frequencies = new Map<string, number>();
  #stepBytes = 0;

  constructor({ stopWords }: Schema) {
    this.#stopWords = stopWords;
  }

  *addFields(document: Document, fields: readonly Field[]): Indexing {
    for (const field of fields) {
      if (!(yield* this.#addField(field, yield* itemsAt(document, field.location)))) return false;
    }
    return true;
  }

  *#addField(field: Field, selected: readonly Item[]): Indexing {
    const items = selected.filter(({ type }) => type !== 'null');
    const [first] = items;
    if (first === undefined) {
      if (field.flags.has('INDEXMISSING')) this.writer.add(field.number, MISSING);
      return true;
    }
    if (field.vector !== undefined) return yield* this.#addVectors(field, field.vector, items);
    if (field.type !== 'NUMERIC') this.#addSortText(field, first);
    let isFirst = true;
    for (const item of items) {
      if (field.jsonType !== undefined && !hasJsonType(item, field.jsonType)) return false;
      for (const value of item.type === 'array' ? yield* elementsOf(item) : [item]) {
        if (value.type !== 'null') {
          if (field.jsonType === 'STRINGS' && value.type !== 'string') return false;
          if (!(yield* this.#addValue(field, value, isFirst))) return false;
          isFirst = false;
        }
        if (this.#isStepOver(value.bytes.length)) yield;
      }
    }
    return true;
  }

  #addSortText(field: Field, item: Item): void {
    if (item.bytes.length > MAX_SORT_VALUE_BYTES && !field.flags.has('SORTABLE')) {
      return this.writer.add(field.number, SORT_OMITTED);
    }
    const text = textOf(item) ?? '';
    this.writer.add(field.number, SORT_TEXT, foldsSortValue(field) ? foldCase(text) : text);
  }

  *#addValue(field: Field, { type, bytes }: Item, isFirst: boolean): Indexing {
    const expected = field.type === 'NUMERIC' ? 'number' : 'string';
    if (type !== 'bytes' && type !== expected && !(type === 'boolean' && field.type === 'TAG')) return false;
    const text = latin1Text(bytes);
    const isIndexed = !field.flags.has('NOINDEX');
    if (field.type === 'NUMERIC' || field.type === 'GEO') {
      const sortable = field.type === 'GEO' ? placeIn(text) : sortableNumberIn(text);
      if (sortable === undefined) return false;
      if (isFirst && field.type === 'NUMERIC') this.writer.add(field.number, SORT_NUMBER, sortable);
      if (isIndexed) this.writer.add(field.number, NUMBER, sortable);
    } else if (isIndexed && field.type === 'TAG') yield* this.#addTags(field, text);
    else if (isIndexed) {
      if (!isFirst) this.writer.add(field.number, GAP);
      yield* this.#addWords(field, text);
    }
    return true;
  }

  *#addTags({ number, flags, separator }: Field, text: string): Steps {
    for (const tag of tagsOf(text, separator)) {
      if (tag !== '' || flags.has('INDEXEMPTY')) {
        this.writer.add(number, WORD, flags.has('CASESENSITIVE') ? tag : foldCase(tag));
      }
      if (this.#isStepOver(tag.length)) yield;
    }
  }

  *#addWords({ number, flags, weight }: Field, text: string): Steps {
    if (text === '' && flags.has('INDEXEMPTY')) this.writer.add(number, WORD);
    const isStemmed = !flags.has('NOSTEM');
    for (const word of wordsOf(text)) {
      if (!this.#stopWords.has(word)) {
        this.writer.add(number, WORD, word);
        const stem = isStemmed && word.length >= MIN_STEMMED_BYTES ? stemOf(word) : word;
        if (stem !== word) this.writer.add(number, STEM, stem);
        const frequency = (this.#frequencies.get(word) ?? 0) + weight;
        this.#frequencies.set(word, frequency);
        this.maxFrequency = Math.max(this.maxFrequency, frequency);
        this.length += weight;
      }
      if (this.#isStepOver(word.length)) yield;
    }
  }

  *#addVectors({ number }: Field, space: VectorSpace, items: readonly Item[]): Indexing {
    for (const item of items) {
      for (const vector of vectorsIn(space, item)) {
        if (vector === undefined) return false;
        this.writer.add(number, VECTOR, vector);
        if (this.#isStepOver(vector.length)) yield;
      }
    }
    return true;
  }

  #isStepOver(sizeBytes: number): boolean {
    this.#stepBytes += VALUE_COST_BYTES + sizeBytes;
    if (this.#stepBytes < STEP_BYTES) return false;
    this.#stepBytes = 0;
    return true;
  }
}

/** The elements of an array are not tested. */
function hasJsonType({ type, bytes }: Item, jsonType: JsonType): boolean {
  if (jsonType === 'DATE') return type === 'string' && DATE.test(latin1Text(bytes));
  return type === (jsonType === 'STRINGS' ? 'array' : jsonType.toLowerCase());
}

function sortableNumberIn(text: string): string | undefined {
  const value = numberIn(text);
  return value === undefined ? undefined : sortableNumber(value);
}

/** Parses a longitude and a latitude, with a comma or a space between them. */
function placeIn(text: string): string | undefined {
  const [, longitude, latitude] = /^ *([^ ,]+)(?: *, *| +)([^ ,]+) *$/.exec(text)?.map(numberIn) ?? [];
  if (longitude === undefined || latitude === undefined) return undefined;
  return isValidPosition({ longitude, latitude }) ? sortablePlace({ longitude, latitude }) : undefined;
}

/** A JSON value is one vector, or an array of vectors. An invalid vector is `undefined`. */
function vectorsIn(space: VectorSpace, { type, bytes }: Item): (Uint8Array | undefined)[] {
  if (type !== 'array') return [type === 'bytes' ? storedVector(space, bytes) : undefined];
  const parsed = JSON.parse(latin1Text(bytes)) as unknown[];
  return (Array.isArray(parsed[0]) ? parsed : [parsed]).map((numbers) => storedVectorOfJson(space, numbers));
}
