/**
 * The databases (called buckets in the code) of a simulated cluster. Also has helpers that name a key in violation
 * messages and read a node's local copy of a key.
 */
import { asciiBytes } from '@torc/base/bytes';
import type { TorcRecord } from '@torc/base/record/record';
import type { TorcNode } from '@torc/node/node';

export const LWW_DB = 0;
export const SIBLING_VALUES_DB = 1;
/** The database number of an optional third database, which uses last-write-wins and has its own replica count. */
export const CUSTOM_REPLICA_COUNT_DB = 2;
/** The second database of commands across slots. */
export const SECOND_TRANSACTION_DB = 9;
/** The database that is flushed again and again. */
export const FLUSHED_DB = 10;
/** The second database of key groups. */
export const KEY_GROUP_DB = 11;
/** The database that fills small disks. */
export const BALLAST_DB = 12;
/** The database with search indexes. */
export const SEARCH_DB = 13;

/** Returns the number of the eviction workload's cache database. The next number is its database without a policy. */
export function cacheDatabaseOf({ otherCopies }: { readonly otherCopies?: number }): number {
  return otherCopies === undefined ? CUSTOM_REPLICA_COUNT_DB : CUSTOM_REPLICA_COUNT_DB + 1;
}

export interface DbAndKey {
  readonly db: number;
  readonly key: string;
}

export function formatDbAndKey({ db, key }: DbAndKey): string {
  return `${db}/${key}`;
}

/** Whether the named key is in a last-write-wins database, where a read returns at most one value. */
export function isLastWriteWinsKey(name: string): boolean {
  return !name.startsWith(`${SIBLING_VALUES_DB}/`);
}

/** Reads a node's local record of a key. If the record is not in memory, reads it from disk synchronously. */
export function readLocalRecord(node: TorcNode, { db, key }: DbAndKey): TorcRecord | undefined {
  return node.withLoaded(() => node.keyspace.record(db, asciiBytes(key), 0, key.length));
}

export function bytesToText(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}
