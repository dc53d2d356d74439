/**
 * The text format of shared documents that consist of named settings. A document has at most one entry for each name.
 * A merge keeps the later of two entries, so merges give the same result in any order.
 */
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { withChecksum } from './small-file.ts';
import type { DocumentDefinition, SharedDocumentName } from './shared-document.ts';

export interface SettingEntry<Name extends string = string> {
  readonly name: Name;
  /** Wall-clock time, in ms since 1970. */
  readonly atMs: number;
  readonly value: string;
}

interface SettingsFormat {
  readonly name: SharedDocumentName;
  /** Names the settings in errors, in the plural. */
  readonly title: string;
  /** Matches the valid entries: a name, a time and an optional value, separated by spaces. */
  readonly entryLine: RegExp;
  /** Returns the oldest version of the format that can hold these entries. Default: 1. */
  readonly versionOf?: (entries: readonly SettingEntry[]) => number;
}

export function settingsDocumentOf<Name extends string>(
  format: SettingsFormat,
): Omit<DocumentDefinition<readonly SettingEntry<Name>[]>, 'onDamage' | 'peerChanges'> {
  return {
    name: format.name,
    empty: [],
    wire: { encode: (entries) => encode(format, entries), decode: (bytes) => merge(decode<Name>(format, bytes)) },
    merge: (own, other) => merge([...own, ...other]),
    onlySettings,
    changedSettings: (own, older) =>
      onlySettings(own)
        .filter((entry) => !older.some((other) => isSameEntry(entry, other)))
        .map(({ name }) => name),
    damageDetail: `${format.title} have a wrong header, entry or checksum`,
    isSilentWhileEmpty: true,
  };
}

/** Returns a time for a change that is later than that of the replaced entry, even if this node's clock is behind. */
export function changeTimeMs(replaced: SettingEntry | undefined, wallMs: number): number {
  return Math.max(Math.floor(wallMs), (replaced?.atMs ?? 0) + 1);
}

/** Returns the entries that remain after a merge, ordered by name. */
function merge<Entry extends SettingEntry>(entries: readonly Entry[]): Entry[] {
  return entries
    .toSorted((a, b) => compare(a.name, b.name) || b.atMs - a.atMs || compare(b.value, a.value))
    .filter(({ name }, at, all) => all[at - 1]?.name !== name);
}

/** An entry without a value, such as an eviction horizon, is no setting of an operator. */
function onlySettings<Entry extends SettingEntry>(entries: readonly Entry[]): Entry[] {
  return entries.filter(({ value }) => value !== '');
}

function isSameEntry(a: SettingEntry, b: SettingEntry): boolean {
  return a.name === b.name && a.atMs === b.atMs && a.value === b.value;
}

function encode(format: SettingsFormat, entries: readonly SettingEntry[]): Uint8Array {
  const lines = entries.map(({ name, atMs, value }) => `${name} ${atMs}${value && ` ${value}`}\n`);
  return asciiBytes(withChecksum(headerOf(format, entries) + lines.join('')));
}

/** Throws a `CodecError` if the document is damaged, or has an unknown version. */
function decode<Name extends string>(format: SettingsFormat, bytes: Uint8Array): SettingEntry<Name>[] {
  const text = latin1Text(bytes);
  const body = text.slice(0, text.lastIndexOf('sum '));
  if (!/^[ -~\n]*$/.test(text) || withChecksum(body) !== text)
    throw new CodecError(`${format.title} have a wrong checksum`);
  const lines = body.split('\n').slice(1, -1);
  const entries = lines.map((line) => {
    if (!format.entryLine.test(line)) throw new CodecError(`${format.title} have an invalid entry`);
    const [name, atMs, ...words] = line.split(' ');
    return { name: name as Name, atMs: Number(atMs), value: words.join(' ') };
  });
  if (!body.startsWith(headerOf(format, entries))) throw new CodecError(`${format.title} have a wrong header`);
  return entries;
}

function headerOf({ name, versionOf }: SettingsFormat, entries: readonly SettingEntry[]): string {
  return `torc ${name} ${versionOf?.(entries) ?? 1}\n`;
}

function compare(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
