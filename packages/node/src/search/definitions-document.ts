/**
 * The definitions of a ring's search indexes, as one document that nodes exchange and merge
 * (`docs/internals/formats/indexes.md`).
 *
 * 1. For each database and name, the entry with the highest stamp wins. In a tie a tombstone wins, then the lower id.
 * 2. A dropped index stays as a tombstone, so that a node that was down does not restore it.
 * 3. Only the newest tombstones are kept, because programs create and drop indexes under ever new names. A node that
 *    has missed more drops than that can restore a definition, and the members then agree on keeping it.
 */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { isListOf, isText, parseJson } from '../documents/json-checks.ts';
import type { DocumentDefinition } from '../documents/shared-document.ts';

/** In its strings, each character stands for one byte. */
export interface IndexDefinition {
  readonly db: number;
  readonly name: string;
  /** The time of the last change in ms since 1970, raised above the stamps of all entries that its node knew. */
  readonly stamp: number;
  /** A random number that tells this index from earlier ones of the same name. A tombstone has 0. */
  readonly id: number;
  /** The arguments of `FT.CREATE` after the name. A tombstone has none. */
  readonly args: readonly string[];
}

/** The entries, sorted by database and name. */
export type SortedDefinitions = readonly IndexDefinition[];

export const MAX_INDEX_TOMBSTONES = 2048;

const HEAD = 'torc indexes 1\n';
const FIELDS = ['db', 'name', 'stamp', 'id', 'args'];
const CODEC = { encode: encodeDefinitions, decode: decodeDefinitions };

export const INDEXES_DOCUMENT: DocumentDefinition<SortedDefinitions> = {
  name: 'indexes',
  empty: [],
  wire: CODEC,
  fileBody: CODEC,
  merge: mergeDefinitions,
  onDamage: 'refuse-unless-salvage',
  damageDetail: 'the list of search indexes is invalid',
  peerChanges: 'when-durable',
  isSilentWhileEmpty: true,
};

export function isDropped({ id }: IndexDefinition): boolean {
  return id === 0;
}

/** Returns `own` itself if `other` has nothing newer. */
function mergeDefinitions(own: SortedDefinitions, other: SortedDefinitions): SortedDefinitions {
  const entries = new Map(own.map((entry) => [keyOf(entry), entry]));
  const newer = other.filter((entry) => wins(entry, entries.get(keyOf(entry))));
  if (newer.length === 0) return own;
  for (const entry of newer) entries.set(keyOf(entry), entry);
  const merged = [...entries.values()].sort(compare);
  const newestFirst = merged.filter(isDropped).sort((a, b) => b.stamp - a.stamp);
  const forgotten = new Set(newestFirst.slice(MAX_INDEX_TOMBSTONES));
  return merged.filter((entry) => !forgotten.has(entry));
}

function keyOf({ db, name }: IndexDefinition): string {
  return `${db} ${name}`;
}

function wins(entry: IndexDefinition, over: IndexDefinition | undefined): boolean {
  return over === undefined || (entry.stamp - over.stamp || over.id - entry.id) > 0;
}

function compare(a: IndexDefinition, b: IndexDefinition): number {
  return a.db - b.db || Number(a.name > b.name) - Number(a.name < b.name);
}

function encodeDefinitions(document: SortedDefinitions): Uint8Array {
  return latin1Bytes(HEAD + document.map((entry) => `${JSON.stringify(entry, FIELDS)}\n`).join(''));
}

function decodeDefinitions(bytes: Uint8Array): SortedDefinitions {
  const text = latin1Text(bytes);
  if (!text.startsWith(HEAD) || !text.endsWith('\n')) throw new CodecError('not a version 1 list of search indexes');
  const entries = text.slice(HEAD.length).split('\n').slice(0, -1).map(parseJson);
  if (!isListOf(entries, isEntry) || !isSorted(entries)) {
    throw new CodecError('malformed line in the list of search indexes');
  }
  return entries;
}

function isSorted(entries: SortedDefinitions): boolean {
  return entries.every((entry, at) => at === 0 || compare(entries[at - 1] as IndexDefinition, entry) < 0);
}

function isEntry(value: unknown): value is IndexDefinition {
  const { db, name, stamp, id, args } = Object(value) as Record<string, unknown>;
  const hasNumbers = [db, stamp, id].every((number) => Number.isSafeInteger(number) && (number as number) >= 0);
  return hasNumbers && isText(name) && isListOf(args, isText) && (id === 0) === (args.length === 0);
}
