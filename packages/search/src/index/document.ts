/** Reads the values of hashes and JSON documents through one interface. Values are views of the document's bytes. */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { JsonError } from '@torc/json/limits';
import { parsePath, type PathStep } from '@torc/json/path';
import { select } from '@torc/json/select';
import { finish, type Steps } from '@torc/json/steps';
import { JsonText, type Kind } from '@torc/json/text';
import { quoted, refuse } from '../errors.ts';
import { numberIn, type Value } from '../values.ts';

/** `JSONSTRING` is Torc's own: the documents are strings that hold JSON text. */
export const SOURCES = ['HASH', 'JSON', 'JSONSTRING'] as const;
export type Source = (typeof SOURCES)[number];

/** An expiry of 0 means none. */
export interface HashField {
  readonly value: Uint8Array;
  readonly expiresAtMs: number;
}

/** The fields of a hash that have not expired. A `Map` implements this. */
export interface HashFields {
  get(name: string): HashField | undefined;
  entries(): Iterable<readonly [string, HashField]>;
}

/** `json` must be canonical text, as `minify` returns it. */
export type Document = { readonly expiresAtMs: number } & (
  | { readonly fields: HashFields }
  | { readonly json: Uint8Array }
);

/** The name of a hash field, or a JSON path. */
export interface Location {
  readonly text: string;
  /** Empty for a hash field. */
  readonly steps: readonly PathStep[];
}

/** The value of a hash field, which has the type `bytes`, or a JSON value. A JSON string is without its quoting. */
export interface Item {
  readonly type: 'bytes' | Exclude<Kind, 'integer'>;
  readonly bytes: Uint8Array;
}

const EVERY_ELEMENT: readonly PathStep[] = [{ descends: false, selectors: [{ kind: 'wildcard' }] }];

export function parseLocation(source: Source, text: string): Location {
  try {
    return { text, steps: source === 'HASH' ? [] : parsePath(latin1Bytes(text)).steps };
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    return refuse(`Invalid JSONPath ${quoted(text)}: ${error.message}`);
  }
}

/** Locates a name in a request that is not in the schema. In a JSON document, only a `$` path names anything. */
export function locationOutsideSchema(source: Source, text: string): Location | undefined {
  return source === 'HASH' || text.startsWith('$') ? parseLocation(source, text) : undefined;
}

/** Throws a `JsonLimitError` if a path selects or scans too much. */
export function* itemsAt(document: Document, { text, steps }: Location): Steps<Item[]> {
  if ('json' in document) return yield* jsonItems(document.json, steps);
  const field = document.fields.get(text);
  return field === undefined ? [] : [{ type: 'bytes', bytes: field.value }];
}

export function firstItemAt(document: Document, location: Location): Item | undefined {
  return finish(itemsAt(document, location))[0];
}

export function elementsOf(array: Item): Steps<Item[]> {
  return jsonItems(array.bytes, EVERY_ELEMENT);
}

/** Returns the text that a reply shows. Redis shows a JSON boolean as a number. */
export function textOf(item: Item | undefined): string | null | undefined {
  if (item === undefined) return undefined;
  if (item.type === 'null') return null;
  const text = latin1Text(item.bytes);
  return item.type === 'boolean' ? `${Number(text === 'true')}` : text;
}

/** Like `textOf`, but a JSON number or boolean is a number. */
export function valueOf(item: Item | undefined): Value {
  const text = textOf(item);
  return item?.type === 'number' || item?.type === 'boolean' ? numberIn(text as string) : text;
}

/** Returns the names and values with which a reply shows a whole document. */
export function contentOf(document: Document): [string, string][] {
  if ('json' in document) return [['$', latin1Text(document.json)]];
  return Array.from(document.fields.entries(), ([name, { value }]) => [name, latin1Text(value)]);
}

/** Returns the earliest expiry of the key and the fields at these locations, or 0 if there is none. */
export function expiryOf(document: Document, locations: readonly Location[]): number {
  const ofFields = 'json' in document ? [] : locations.map(({ text }) => document.fields.get(text)?.expiresAtMs ?? 0);
  const expiries = [document.expiresAtMs, ...ofFields].filter((atMs) => atMs > 0);
  return expiries.length === 0 ? 0 : Math.min(...expiries);
}

function* jsonItems(json: Uint8Array, steps: readonly PathStep[]): Steps<Item[]> {
  const text = new JsonText(json);
  const items: Item[] = [];
  for (const span of yield* select(text, steps)) {
    const kind = text.kindOf(span);
    const bytes = kind === 'string' ? yield* text.stringOf(span) : text.bytesOf(span);
    items.push({ type: kind === 'integer' ? 'number' : kind, bytes });
    if (text.spend()) yield;
  }
  return items;
}
