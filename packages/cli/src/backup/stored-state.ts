/** A state of a store that a location holds, as a restore reads it. */
import { equalBytes } from '@torc/base/bytes';
import { COLLECTION_PAGE_VALUE_TYPE } from '@torc/base/record/value-type';
import type { BackupPartition } from '@torc/server/backup/backup-partition';
import { type BackupEntry, isLastBackupEntryOfKey, isMark } from '@torc/server/backup/entry';
import type { BackupArchive } from './archive.ts';
import { type EncodedBackupEntry, IncrementalLayerReader } from './layer.ts';
import type { Manifest } from './manifest.ts';

export interface EntryReader {
  /** Returns further entries, and none only at the end. */
  take(): Promise<EncodedBackupEntry[]>;
}

export interface StoredShare extends BackupPartition {
  /** The total size of the entries. */
  readonly dataBytes: number;
  /** The number of keys in each database that has any. */
  readonly keys: Readonly<Record<string, number>>;
  /** Reads the entries from the beginning. */
  open(): EntryReader;
}

export interface StoredState extends Pick<Manifest, 'id' | 'databases' | 'users' | 'libraries'> {
  /** For messages, such as "the backup 20270109T020000Z-b90324". */
  readonly name: string;
  /** The option that selects this state again. */
  readonly option: string;
  /** The state has all writes that were acknowledged before this time. */
  readonly timeMs: number;
  readonly shares: readonly StoredShare[];
}

export function stateOfBackup(archive: BackupArchive, manifest: Manifest): StoredState {
  const { id, databases, users, libraries, startedMs } = manifest;
  const shares = manifest.shares.map((share) => ({
    ...share,
    open: () => new IncrementalLayerReader(archive, share.layers),
  }));
  const [name, option] = [`the backup ${id}`, `--id ${id}`];
  return { id, name, option, timeMs: Math.floor(startedMs), databases, users, libraries, shares };
}

/** Whether the entry is the last one of its key, and that key has expired. */
export function hasExpired({ kind, number }: BackupEntry, nowMs: number): boolean {
  return isLastBackupEntryOfKey(kind) && !isMark(kind) && number !== 0 && number <= nowMs;
}

/** The keys that a restore or an undo applies to. */
export interface KeySelection {
  readonly databases: readonly number[];
  readonly prefix?: Uint8Array | undefined;
}

export function isSelected({ databases, prefix }: KeySelection, { db, key }: Pick<BackupEntry, 'db' | 'key'>): boolean {
  return databases.includes(db) && (prefix === undefined || hasPrefix(key, prefix));
}

/** Returns a test for the consecutive entries of one stream. A page counts as its key does. */
export function selectedEntryFilter(selection: KeySelection): (entry: BackupEntry) => boolean {
  let isWanted = false;
  return (entry) => (entry.kind === COLLECTION_PAGE_VALUE_TYPE ? isWanted : (isWanted = isSelected(selection, entry)));
}

function hasPrefix(key: Uint8Array, prefix: Uint8Array): boolean {
  return key.length >= prefix.length && equalBytes(key, 0, prefix.length, prefix, 0, prefix.length);
}
