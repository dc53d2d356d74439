/** Restores the definitions of search indexes. */
import { isDeepStrictEqual } from 'node:util';
import { latin1Bytes } from '@torc/base/bytes';
import type { BackupPlanDatabase } from '@torc/server/admin/backup-plan';
import type { NodeConnections } from './node-connections.ts';

/** Returns the names of the indexes that the target defines differently, and that were kept. */
export async function restoreIndexes(
  link: NodeConnections,
  databases: readonly BackupPlanDatabase[],
  replaces: boolean,
): Promise<string[]> {
  if (databases.every(({ indexes }) => indexes === undefined)) return [];
  const target = await link.plan();
  const kept: string[] = [];
  for (const { db, indexes = [] } of databases) {
    const existing = target.databases.find((one) => one.db === db)?.indexes;
    for (const { name, args } of indexes) {
      // An identical index is created again, because an earlier attempt may have left it on one node only.
      const present = existing?.find((one) => one.name === name)?.args ?? args;
      if (!replaces && !isDeepStrictEqual(present, args)) kept.push(name);
      else await link.ask(['TORC.BACKUP', 'INDEX', String(db), ...[name, ...args].map(latin1Bytes)]);
    }
  }
  return kept;
}
