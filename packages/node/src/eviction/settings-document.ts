/**
 * The document with the eviction settings (`docs/internals/formats/eviction.md`). It has at most one entry for each
 * name. A merge keeps the later of two entries, so merges give the same result in any order.
 */
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { DocumentDefinition } from '../documents/shared-document.ts';
import { withChecksum } from '../membership/small-file.ts';
import { EVICTION_POLICIES } from './budget.ts';

export interface SettingEntry {
  readonly name: 'maxmemory' | 'maxmemory-policy' | `cache.${number}` | `horizon.${number}`;
  /** Wall-clock time, in ms since 1970. */
  readonly atMs: number;
  readonly value: string;
}

export const EVICTION_DOCUMENT: DocumentDefinition<readonly SettingEntry[]> = {
  name: 'eviction',
  empty: [],
  wire: { encode: encodeSettingEntries, decode: (bytes) => mergeSettingEntries(decodeSettingEntries(bytes)) },
  merge: (own, other) => mergeSettingEntries([...own, ...other]),
  // Without the file, `maxmemory-policy` could evict keys from a database that was exempt.
  onDamage: 'refuse-unless-salvage',
  damageDetail: 'the eviction settings have a wrong header, entry or checksum',
  // A node with a full disk needs a new budget most.
  peerChanges: 'at-once',
  isSilentWhileEmpty: true,
};

const HEADER = 'torc eviction 1\n';
const SIZE = '\\d{1,16}';
const POLICY = `(?:${EVICTION_POLICIES.join('|')})`;
const AT = '\\d{1,15}';
const ENTRY_LINE = new RegExp(
  `^(?:maxmemory ${AT} ${SIZE}|maxmemory-policy ${AT} ${POLICY}|` +
    `cache\\.\\d{1,5} ${AT} (?:off|${SIZE} ${POLICY})|horizon\\.\\d{1,5} ${AT})$`,
);

/** Returns the entries that remain after a merge, ordered by name. */
function mergeSettingEntries(entries: readonly SettingEntry[]): SettingEntry[] {
  return entries
    .toSorted((a, b) => compare(a.name, b.name) || b.atMs - a.atMs || compare(b.value, a.value))
    .filter(({ name }, at, all) => all[at - 1]?.name !== name);
}

function encodeSettingEntries(entries: readonly SettingEntry[]): Uint8Array {
  const lines = entries.map(({ name, atMs, value }) => `${name} ${atMs}${value && ` ${value}`}\n`);
  return asciiBytes(withChecksum(HEADER + lines.join('')));
}

/** Throws a `CodecError` if the document is damaged, or has an unknown version. */
function decodeSettingEntries(bytes: Uint8Array): SettingEntry[] {
  const text = latin1Text(bytes);
  const body = text.slice(0, text.lastIndexOf('sum '));
  if (!/^[ -~\n]*$/.test(text) || !body.startsWith(HEADER) || withChecksum(body) !== text)
    throw new CodecError('the eviction settings have a wrong header or checksum');
  return body.slice(HEADER.length).split('\n').slice(0, -1).map(decodeEntry);
}

function decodeEntry(line: string): SettingEntry {
  if (!ENTRY_LINE.test(line)) throw new CodecError('the eviction settings have an invalid entry');
  const [name, atMs, ...words] = line.split(' ');
  return { name: name as SettingEntry['name'], atMs: Number(atMs), value: words.join(' ') };
}

function compare(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
