/** The units in which a backup is copied. A *share* is one partition of a ring, or all of a standalone node. */
import type { Partitions } from '../replication/partitions.ts';

export interface BackupShare {
  readonly databases: readonly number[];
  /** The first and the last ring position. */
  readonly first: number;
  readonly last: number;
}

/** The share of an unused partition has no databases. */
export function backupShareOf(partitions: Partitions, partition: number): BackupShare {
  const { bits, index } = partitions.shareOf(partition);
  const width = 2 ** (32 - bits);
  const first = index * width;
  const databases = partitions.databases.filter((db) => partitions.at(db, first) === partition);
  return { databases: databases.sort((a, b) => a - b), first, last: first + width - 1 };
}

export function shareContains({ databases, first, last }: BackupShare, db: number, position: number): boolean {
  return first <= position && position <= last && databases.includes(db);
}

/** Equal shares have equal names. */
export function backupShareName({ databases, first, last }: BackupShare): string {
  return `${databases.join()}:${first}-${last}`;
}
