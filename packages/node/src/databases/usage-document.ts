/**
 * The document that says how programs have used the unsharded databases (`docs/internals/formats/uses.md`).
 *
 * It has at most one entry for each database and kind. A merge keeps the later of two entries, and drops those that
 * precede their database's `cleared` entry. Merges therefore give the same result in any order.
 */
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { DocumentDefinition } from '../documents/shared-document.ts';
import { withChecksum } from '../membership/small-file.ts';

/**
 * - `fails`: a command that a sharded database would reject.
 * - `loses-atomicity`: a command that a sharded database would run in several independent parts.
 * - `unrecorded`: a release that keeps no record may have served the database.
 * - `cleared`: an operator has declared the earlier entries obsolete.
 */
const ENTRY_KINDS = ['cleared', 'fails', 'loses-atomicity', 'unrecorded'] as const;
export type MultiSlotUsageEntryKind = (typeof ENTRY_KINDS)[number];

export interface MultiSlotUsageEntry {
  readonly db: number;
  readonly kind: MultiSlotUsageEntryKind;
  /** Wall-clock time, in ms since 1970. */
  readonly atMs: number;
  /** Printable ASCII, at most `MAX_EXAMPLE_COMMAND_CHARS` long. Empty unless the entry describes a command. */
  readonly example: string;
}

export const MAX_EXAMPLE_COMMAND_CHARS = 400;

const HEADER = 'torc uses 1\n';
const ENTRY_LINE = new RegExp(`^(\\d{1,5}) (\\S+) (\\d{1,15})(?: ([ -~]{1,${MAX_EXAMPLE_COMMAND_CHARS}}))?$`);

/** If `databases` is given, the document drops the entries of all others. */
export function usageDocumentOf(databases?: readonly number[]): DocumentDefinition<readonly MultiSlotUsageEntry[]> {
  const kept = (entries: readonly MultiSlotUsageEntry[]): MultiSlotUsageEntry[] =>
    mergeMultiSlotUsageEntries(entries.filter(({ db }) => databases?.includes(db) ?? true));
  return {
    name: 'uses',
    empty: [],
    wire: { encode: encodeMultiSlotUsageEntries, decode: (bytes) => kept(decodeMultiSlotUsageEntries(bytes)) },
    merge: (own, other) => kept([...own, ...other]),
    // The record only advises. `usage-gaps.ts` marks the databases as unknown, which prevents automatic sharding.
    onDamage: 'start-empty',
    damageDetail: 'the record of database uses is damaged',
    peerChanges: 'at-once',
    isSilentWhileEmpty: true,
  };
}

/** Returns the entries that remain after a merge, ordered by database and kind. */
export function mergeMultiSlotUsageEntries(entries: readonly MultiSlotUsageEntry[]): MultiSlotUsageEntry[] {
  const latest = entries
    .toSorted((a, b) => a.db - b.db || compare(a.kind, b.kind) || b.atMs - a.atMs || compare(a.example, b.example))
    .filter(({ db, kind }, at, all) => all[at - 1]?.db !== db || all[at - 1]?.kind !== kind);
  const clearedMs = new Map(latest.filter(({ kind }) => kind === 'cleared').map(({ db, atMs }) => [db, atMs]));
  return latest.filter(({ db, kind, atMs }) => kind === 'cleared' || atMs > (clearedMs.get(db) ?? -1));
}

export function encodeMultiSlotUsageEntries(entries: readonly MultiSlotUsageEntry[]): Uint8Array {
  const lines = entries.map(({ db, kind, atMs, example }) => `${db} ${kind} ${atMs}${example && ` ${example}`}\n`);
  return asciiBytes(withChecksum(HEADER + lines.join('')));
}

/** Throws a `CodecError` if the document is damaged, or has an unknown version. */
export function decodeMultiSlotUsageEntries(bytes: Uint8Array): MultiSlotUsageEntry[] {
  const text = latin1Text(bytes);
  const body = text.slice(0, text.lastIndexOf('sum '));
  const isIntact = /^[ -~\n]*$/.test(text) && body.startsWith(HEADER) && withChecksum(body) === text;
  if (!isIntact) throw new CodecError('the record of database uses is damaged');
  return body.slice(HEADER.length).split('\n').slice(0, -1).map(decodeEntry);
}

function decodeEntry(line: string): MultiSlotUsageEntry {
  const [, db, word, atMs, example = ''] = ENTRY_LINE.exec(line) ?? [];
  const kind = ENTRY_KINDS.find((known) => known === word);
  if (kind === undefined) throw new CodecError('the record of database uses has an invalid entry');
  return { db: Number(db), kind, atMs: Number(atMs), example };
}

function compare(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
