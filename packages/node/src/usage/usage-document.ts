/**
 * The document that says how programs have used the unsharded databases (`docs/internals/formats/uses.md`).
 *
 * For each database and kind, it has at most one main entry, which decides the verdict, and the `MAX_GROUPS` latest
 * entries that count a group of uses. A merge keeps the later of two entries, and drops those that precede their
 * database's `cleared` entry. Merges therefore give the same result in any order.
 */
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { DocumentDefinition } from '../documents/shared-document.ts';
import { withChecksum } from '../documents/small-file.ts';

const VERSION_1_KINDS = ['cleared', 'fails', 'loses-atomicity', 'unrecorded'] as const;

/** Releases 0.4 to 0.6 kept statistics in entries of these kinds, which are skipped. */
const OBSOLETE_LINE = /^\d{1,5} (most-(uses|keys|bytes)|last-minute|day-(uses|keys|bytes|locks)) /;

/**
 * - `fails`: a command that a sharded database would reject.
 * - `slower`: a command that a sharded database would run across slots.
 * - `loses-atomicity`: a command that a sharded database would run in several independent parts.
 * - `unrecorded`: the database has data from elsewhere, or a release that keeps no record may have served it.
 * - `cleared`: an operator has declared the earlier entries obsolete.
 */
export type MultiSlotUsageEntryKind = (typeof VERSION_1_KINDS)[number] | 'slower';
const ENTRY_KINDS: readonly MultiSlotUsageEntryKind[] = [...VERSION_1_KINDS, 'slower'];

/** The uses with one command and the same key prefixes. The texts are printable ASCII. */
export interface UsageGroup {
  readonly command: string;
  /** At most two. `*` stands for the rest of a key. */
  readonly keyPrefixes: readonly string[];
  readonly count: number;
}

export interface MultiSlotUsageEntry {
  readonly db: number;
  readonly kind: MultiSlotUsageEntryKind;
  /** Wall-clock time, in ms since 1970. */
  readonly atMs: number;
  /** In a main entry, an example command. Printable ASCII, up to `MAX_EXAMPLE_COMMAND_CHARS`. */
  readonly example: string;
  /** Absent in a main entry. */
  readonly group?: UsageGroup;
}

export const MAX_EXAMPLE_COMMAND_CHARS = 400;

/** Published in `docs/reference/limits.md`. */
export const MAX_GROUPS = 32;

const HEADER = /^torc uses [123]\n/;
const GROUP_FIELDS = /\t(\d{1,15})((?:\t[ -~]{0,255}){1,3})$/;
const ENTRY_LINE = new RegExp(`^(\\d{1,5}) (\\S+) (\\d{1,15})(?: ([ -~]{1,${MAX_EXAMPLE_COMMAND_CHARS}}))?$`);

/** If `databases` is given, the document drops the entries of all others. */
export function usageDocumentOf(databases?: readonly number[]): DocumentDefinition<readonly MultiSlotUsageEntry[]> {
  const kept = (entries: readonly MultiSlotUsageEntry[]): MultiSlotUsageEntry[] =>
    mergeMultiSlotUsageEntries(entries.filter(({ db }) => databases?.includes(db) ?? true));
  return {
    name: 'uses',
    empty: [],
    wire: { encode: encodeMultiSlotUsageEntries, decode: (bytes) => kept(decodeMultiSlotUsageEntries(bytes)) },
    formatVersion: 3,
    merge: (own, other) => kept([...own, ...other]),
    // The record only advises. `usage-gaps.ts` marks the databases as unknown.
    onDamage: 'start-empty',
    damageDetail: 'the record of database uses is damaged',
    peerChanges: 'at-once',
    isSilentWhileEmpty: true,
  };
}

function isOfVersion1({ kind, group }: MultiSlotUsageEntry): boolean {
  return group === undefined && VERSION_1_KINDS.some((known) => known === kind);
}

/** A merge keeps one entry with each id. */
export function entryIdOf({ db, kind, group }: Pick<MultiSlotUsageEntry, 'db' | 'kind' | 'group'>): string {
  return [db, kind, ...(group ? [group.command, ...group.keyPrefixes] : [])].join('\t');
}

/** Returns the entries that remain after a merge, ordered by database and kind, and then from the latest. */
export function mergeMultiSlotUsageEntries(entries: readonly MultiSlotUsageEntry[]): MultiSlotUsageEntry[] {
  const sorted = entries.toSorted(
    (a, b) => a.db - b.db || compare(a.kind, b.kind) || b.atMs - a.atMs || compare(encodeEntry(a), encodeEntry(b)),
  );
  const distinct = [...Map.groupBy(sorted, entryIdOf).values()].flatMap((same) => same.slice(0, 1));
  const latest = [...Map.groupBy(distinct, ({ db, kind }) => `${db} ${kind}`).values()].flatMap((same) => [
    ...same.filter(({ group }) => group === undefined),
    ...same.filter(({ group }) => group !== undefined).slice(0, MAX_GROUPS),
  ]);
  const clearedMs = new Map(latest.filter(({ kind }) => kind === 'cleared').map(({ db, atMs }) => [db, atMs]));
  return latest.filter(({ db, kind, atMs }) => kind === 'cleared' || atMs > (clearedMs.get(db) ?? -1));
}

export function encodeMultiSlotUsageEntries(entries: readonly MultiSlotUsageEntry[]): Uint8Array {
  const version = entries.every(isOfVersion1) ? 1 : 2;
  return asciiBytes(withChecksum(`torc uses ${version}\n${entries.map(encodeEntry).join('')}`));
}

function encodeEntry({ db, kind, atMs, example, group }: MultiSlotUsageEntry): string {
  const fields = group ? [group.count, group.command, ...group.keyPrefixes] : [];
  return `${[`${db} ${kind} ${atMs}${example && ` ${example}`}`, ...fields].join('\t')}\n`;
}

/** Throws a `CodecError` if the document is damaged, or has an unknown version. */
export function decodeMultiSlotUsageEntries(bytes: Uint8Array): MultiSlotUsageEntry[] {
  const text = latin1Text(bytes);
  const body = text.slice(0, text.lastIndexOf('sum '));
  const isIntact = /^[ -~\t\n]*$/.test(text) && HEADER.test(body) && withChecksum(body) === text;
  if (!isIntact) throw new CodecError('the record of database uses is damaged');
  return body
    .split('\n')
    .slice(1, -1)
    .filter((line) => !OBSOLETE_LINE.test(line))
    .map(decodeEntry);
}

/** Returns a valid document as this release encodes it. */
export function withoutObsoleteUsageEntries(bytes: Uint8Array): Uint8Array {
  return encodeMultiSlotUsageEntries(decodeMultiSlotUsageEntries(bytes));
}

function decodeEntry(line: string): MultiSlotUsageEntry {
  const fields = GROUP_FIELDS.exec(line);
  const [, db, word, atMs, example = ''] = ENTRY_LINE.exec(line.slice(0, fields?.index)) ?? [];
  const kind = ENTRY_KINDS.find((known) => known === word);
  if (kind === undefined) throw new CodecError('the record of database uses has an invalid entry');
  const entry = { db: Number(db), kind, atMs: Number(atMs), example };
  if (fields === null) return entry;
  const [, command = '', ...keyPrefixes] = (fields[2] as string).split('\t');
  return { ...entry, group: { command, keyPrefixes, count: Number(fields[1]) } };
}

function compare(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
