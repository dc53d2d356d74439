/**
 * The function libraries of a ring, as one document that nodes exchange and merge
 * (`docs/internals/formats/functions.md`).
 *
 * 1. `mergeLibraries` is commutative, associative and idempotent, so nodes that received the same changes in any order
 *    agree.
 * 2. For each library, the entry with the highest timestamp wins. In a tie a deletion wins, then the greater source.
 * 3. A deleted library stays as a tombstone, so that a node that was down does not restore it.
 */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { DocumentDefinition } from '@torc/node/documents/shared-document';
import { isListOf, isText, parseJson } from '@torc/node/documents/json-checks';
import type { FunctionInfo } from './lua/registration.ts';

export interface LibraryEntry {
  readonly name: string;
  /** The time of the last change in ms since 1970, raised above the timestamps of all entries that its node knew. */
  readonly stamp: number;
  /** Empty for a deleted library. */
  readonly source: string;
  /** The functions that the source registers. They are stored so that a node can find them without compiling it. */
  readonly functions: readonly FunctionInfo[];
}

/** The entries, sorted by name. */
export type SortedFunctionLibraries = readonly LibraryEntry[];

export const FUNCTIONS_DOCUMENT: DocumentDefinition<SortedFunctionLibraries> = {
  name: 'functions',
  empty: [],
  wire: { encode: encodeLibraries, decode: decodeLibraries },
  fileBody: { encode: encodeLibraries, decode: decodeLibraries },
  merge: mergeLibraries,
  // The file may be the only copy of libraries that were acknowledged as stored.
  onDamage: 'refuse',
  damageDetail: 'the list of function libraries is invalid',
  // A function that a node has run must not disappear when the node restarts.
  peerChanges: 'when-durable',
};

const HEAD = 'torc functions 1\n';

/** Returns `own` itself if `other` has nothing newer. */
export function mergeLibraries(own: SortedFunctionLibraries, other: SortedFunctionLibraries): SortedFunctionLibraries {
  const entries = new Map(own.map((entry) => [entry.name, entry]));
  const newer = other.filter((entry) => wins(entry, entries.get(entry.name)));
  if (newer.length === 0) return own;
  for (const entry of newer) entries.set(entry.name, entry);
  return [...entries.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

function wins(entry: LibraryEntry, over: LibraryEntry | undefined): boolean {
  if (over === undefined) return true;
  if (entry.stamp !== over.stamp) return entry.stamp > over.stamp;
  return over.source !== '' && (entry.source === '' || entry.source > over.source);
}

/** Equal documents have equal bytes. */
export function encodeLibraries(document: SortedFunctionLibraries): Uint8Array {
  const fields = ['name', 'stamp', 'source', 'functions', 'description', 'flags'];
  return latin1Bytes(HEAD + document.map((entry) => `${JSON.stringify(entry, fields)}\n`).join(''));
}

/** Throws a `CodecError` if the bytes are malformed. */
export function decodeLibraries(bytes: Uint8Array): SortedFunctionLibraries {
  const text = latin1Text(bytes);
  if (!text.startsWith(HEAD) || !text.endsWith('\n'))
    throw new CodecError('not a version 1 list of function libraries');
  const entries = text.slice(HEAD.length).split('\n').slice(0, -1).map(parseJson);
  if (!isListOf(entries, isEntry) || !isSorted(entries)) {
    throw new CodecError('malformed line in the list of function libraries');
  }
  return entries;
}

function isSorted(entries: SortedFunctionLibraries): boolean {
  return entries.every(({ name }, at) => name > (entries[at - 1]?.name ?? ''));
}

function isEntry(value: unknown): value is LibraryEntry {
  const { name, stamp, source, functions } = Object(value) as Record<string, unknown>;
  return isText(name) && Number.isSafeInteger(stamp) && isText(source) && isListOf(functions, isFunction);
}

function isFunction(value: unknown): value is FunctionInfo {
  const { name, description = '', flags } = Object(value) as Record<string, unknown>;
  return isText(name) && isText(description) && isListOf(flags, isText);
}
