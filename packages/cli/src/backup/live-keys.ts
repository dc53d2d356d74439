/** Addresses the keys of a running store by partition, and asks their leaders when they were last written. */
import { ByteWriter } from '@torc/base/byte-writer';
import { ringPositionOf } from '@torc/base/position';
import { STRING } from '@torc/base/record/value-type';
import type { BackupPlan } from '@torc/server/admin/backup-plan';
import { type BackupEntry, NO_BYTES, writeEntry } from '@torc/server/backup/entry';
import { BackupError } from './backup-error.ts';
import { inParallel } from './in-parallel.ts';
import { type NodeConnections, retryOnTransientBackupError } from './node-connections.ts';

const REQUESTS_AT_ONCE = 8;
/** A node runs a batch without serving other clients, so batches are small. */
export const BATCH_BYTES: number = 256 * 1024;
export const BATCH_ENTRIES = 1024;

export type KeyName = Pick<BackupEntry, 'db' | 'key'>;

/** A partition of the store, as a request names it. */
export interface Place {
  readonly db: number;
  readonly first: number;
}

export interface LastWrite {
  /** The stamp of the key's value or tombstone, or 0 if it has neither. */
  readonly stamp: number;
  readonly exists: boolean;
  /** The stamp of the last write that changed the key. It is lower after a delete of a key that was missing. */
  readonly changedStamp?: number;
  /** Identifies the run of the change feed without which a delete of this missing key would leave no trace, or is 0. */
  readonly feed?: number;
}

export function placeFinderOf({ shares }: BackupPlan): (name: KeyName) => Place {
  const widths = new Map(shares.flatMap((one) => one.databases.map((db) => [db, one.last - one.first + 1])));
  return ({ db, key }) => {
    const position = ringPositionOf(key, 0, key.length);
    return { db, first: position - (position % (widths.get(db) ?? 1)) };
  };
}

/** `feature` names what the user has asked for. */
export function requireCurrentRelease({ hasRecoveryCommands }: BackupPlan, feature: string): void {
  if (hasRecoveryCommands !== true) throw new BackupError(`${feature} needs release 0.7 on every node: upgrade them`);
}

/** Returns the last write of each key. Keys of one partition should be adjacent. */
export function readLastWrites(
  link: NodeConnections,
  plan: BackupPlan,
  names: readonly KeyName[],
): Promise<LastWrite[]> {
  return retryOnTransientBackupError(async (isRetry) => {
    const placeOf = placeFinderOf(isRetry ? await link.plan() : plan);
    const batches: (Place & { readonly entries: ByteWriter; count: number })[] = [];
    for (const { db, key } of names) {
      const { first } = placeOf({ db, key });
      let batch = batches.at(-1);
      if (
        batch?.db !== db ||
        batch.first !== first ||
        batch.count === BATCH_ENTRIES ||
        batch.entries.end >= BATCH_BYTES
      )
        batches.push((batch = { db, first, entries: new ByteWriter(), count: 0 }));
      writeEntry(batch.entries, { kind: STRING, db, number: 0, key, value: NO_BYTES });
      batch.count += 1;
    }
    const replies = await inParallel(batches, REQUESTS_AT_ONCE, ({ db, first, entries }) =>
      link.ask(['TORC.BACKUP', 'STAMPS', String(db), String(first), entries.written]),
    );
    return (replies as [number, number, number, number][][])
      .flat()
      .map(([stamp, exists, changedStamp, feed]) => ({ stamp, exists: exists === 1, changedStamp, feed }));
  });
}
