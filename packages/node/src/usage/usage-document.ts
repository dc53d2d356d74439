/**
 * The document that says how programs have used the unsharded databases (`docs/internals/formats/uses.md`).
 *
 * For each database and kind, it has at most one main entry, which decides the verdict, and the `MAX_GROUPS` latest
 * entries that count a group of uses. A daily peak has one entry for each of its latest days instead. A merge keeps the
 * later of two entries, and drops those that precede their database's `cleared` entry. Merges therefore give the same
 * result in any order.
 */
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { groupBy } from '@torc/base/group-by';
import type { DocumentDefinition } from '../documents/shared-document.ts';
import { withChecksum } from '../documents/small-file.ts';

const VERSION_1_KINDS = ['cleared', 'fails', 'loses-atomicity', 'unrecorded'] as const;
const FIGURE_KINDS = ['most-uses', 'most-keys', 'most-bytes', 'last-minute'] as const;
const DAILY_KINDS = ['day-uses', 'day-keys', 'day-bytes', 'day-locks'] as const;

/**
 * - `fails`: a command that a sharded database would reject.
 * - `slower`: a command that a sharded database would run across slots.
 * - `day-uses`, `day-keys`, `day-bytes`, `day-locks`: the daily peaks of those commands (`usage-peaks.ts`).
 * - `most-uses`, `most-keys`, `most-bytes`, `last-minute`: their figures in version 2.
 * - `loses-atomicity`: a command that a sharded database would run in several independent parts.
 * - `unrecorded`: the database has data from elsewhere, or a release that keeps no record may have served it.
 * - `cleared`: an operator has declared the earlier entries obsolete.
 */
export type MultiSlotUsageEntryKind =
  | (typeof VERSION_1_KINDS | typeof FIGURE_KINDS | typeof DAILY_KINDS)[number]
  | 'slower';
const ENTRY_KINDS: readonly MultiSlotUsageEntryKind[] = [...VERSION_1_KINDS, ...FIGURE_KINDS, ...DAILY_KINDS, 'slower'];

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
  /**
   * In a main entry, an example command. In an entry for a peak, a key prefix. Printable ASCII, up to
   * `MAX_EXAMPLE_COMMAND_CHARS`.
   */
  readonly example: string;
  /** Absent in a main entry. */
  readonly group?: UsageGroup;
  /** Present for the kinds with figures: a peak, or the number of a minute since 1970 and its uses. */
  readonly figures?: readonly number[];
}

export const MAX_EXAMPLE_COMMAND_CHARS = 400;

/** Published in `docs/reference/limits.md`. */
export const MAX_GROUPS = 32;

/** A peak counts on its own day, and for this many more, so that a weekly job is remembered. */
export const PEAK_DAYS = 7;
export const DAY_MS = 86_400_000;

const HEADER = /^torc uses [123]\n/;
const INVALID_ENTRY = 'the record of database uses has an invalid entry';
const GROUP_FIELDS = /\t(\d{1,15})((?:\t[ -~]{0,255}){1,3})$/;
const FIGURES = /^\d{1,15}( \d{1,15})?$/;
const DAILY_PEAK = /^(\d{1,15})(?: (.+))?$/;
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
    // The record only advises. `usage-gaps.ts` marks the databases as unknown, which prevents automatic sharding.
    onDamage: 'start-empty',
    damageDetail: 'the record of database uses is damaged',
    peerChanges: 'at-once',
    isSilentWhileEmpty: true,
  };
}

function isOfVersion1({ kind, group }: MultiSlotUsageEntry): boolean {
  return group === undefined && VERSION_1_KINDS.some((known) => known === kind);
}

export function isDailyPeak({ kind }: MultiSlotUsageEntry): boolean {
  return DAILY_KINDS.some((known) => known === kind);
}

/** The number of the UTC day since 1970. */
export function dayOf(wallMs: number): number {
  return Math.floor(wallMs / DAY_MS);
}

/** A merge keeps one entry with each id, or for a daily peak, one of each day. */
export function entryIdOf({ db, kind, group }: Pick<MultiSlotUsageEntry, 'db' | 'kind' | 'group'>): string {
  return [db, kind, ...(group ? [group.command, ...group.keyPrefixes] : [])].join('\t');
}

/** Returns the entries that remain after a merge, ordered by database and kind, and then from the latest. */
export function mergeMultiSlotUsageEntries(entries: readonly MultiSlotUsageEntry[]): MultiSlotUsageEntry[] {
  const sorted = entries.toSorted(
    (a, b) =>
      a.db - b.db ||
      compare(a.kind, b.kind) ||
      b.atMs - a.atMs ||
      (b.figures?.[0] ?? 0) - (a.figures?.[0] ?? 0) ||
      compare(encodeEntry(a), encodeEntry(b)),
  );
  const idOf = (entry: MultiSlotUsageEntry): string => entryIdOf(entry) + (isDailyPeak(entry) ? dayOf(entry.atMs) : '');
  const distinct = [...groupBy(sorted, idOf).values()].flatMap((same) => same.slice(0, 1));
  const latest = [...groupBy(distinct, ({ db, kind }) => `${db} ${kind}`).values()].flatMap((same) => [
    ...same.filter(({ group }) => group === undefined).slice(0, 1 + PEAK_DAYS),
    ...same.filter(({ group }) => group !== undefined).slice(0, MAX_GROUPS),
  ]);
  const clearedMs = new Map(latest.filter(({ kind }) => kind === 'cleared').map(({ db, atMs }) => [db, atMs]));
  return latest.filter(({ db, kind, atMs }) => kind === 'cleared' || atMs > (clearedMs.get(db) ?? -1));
}

export function encodeMultiSlotUsageEntries(entries: readonly MultiSlotUsageEntry[]): Uint8Array {
  const version = entries.every(isOfVersion1) ? 1 : entries.some(isDailyPeak) ? 3 : 2;
  return asciiBytes(withChecksum(`torc uses ${version}\n${entries.map(encodeEntry).join('')}`));
}

function encodeEntry({ db, kind, atMs, example, group, figures }: MultiSlotUsageEntry): string {
  const text = [...(figures ?? []), ...(example === '' ? [] : [example])].join(' ');
  const fields = group ? [group.count, group.command, ...group.keyPrefixes] : [];
  return `${[`${db} ${kind} ${atMs}${text && ` ${text}`}`, ...fields].join('\t')}\n`;
}

/** Throws a `CodecError` if the document is damaged, or has an unknown version. */
export function decodeMultiSlotUsageEntries(bytes: Uint8Array): MultiSlotUsageEntry[] {
  const text = latin1Text(bytes);
  const body = text.slice(0, text.lastIndexOf('sum '));
  const isIntact = /^[ -~\t\n]*$/.test(text) && HEADER.test(body) && withChecksum(body) === text;
  if (!isIntact) throw new CodecError('the record of database uses is damaged');
  return body.split('\n').slice(1, -1).map(decodeEntry);
}

function decodeEntry(line: string): MultiSlotUsageEntry {
  const fields = GROUP_FIELDS.exec(line);
  const [, db, word, atMs, example = ''] = ENTRY_LINE.exec(line.slice(0, fields?.index)) ?? [];
  const kind = ENTRY_KINDS.find((known) => known === word);
  const hasFigures = FIGURE_KINDS.some((known) => known === word);
  if (kind === undefined || (hasFigures && !FIGURES.test(example))) throw new CodecError(INVALID_ENTRY);
  const entry = { db: Number(db), kind, atMs: Number(atMs), example };
  if (hasFigures) return { ...entry, example: '', figures: example.split(' ').map(Number) };
  if (isDailyPeak(entry)) {
    const [, peak, prefix = ''] = DAILY_PEAK.exec(example) ?? [];
    if (peak === undefined) throw new CodecError(INVALID_ENTRY);
    return { ...entry, example: prefix, figures: [Number(peak)] };
  }
  if (fields === null) return entry;
  const [, command = '', ...keyPrefixes] = (fields[2] as string).split('\t');
  return { ...entry, group: { command, keyPrefixes, count: Number(fields[1]) } };
}

function compare(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
