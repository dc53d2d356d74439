/** Restores the default consistency levels of databases. */
import { isDeepStrictEqual } from 'node:util';
import type { BackupPlanDatabase } from '@torc/server/admin/backup-plan';
import type { DatabaseStatus } from '@torc/server/status';
import { pendingMemberLines } from '../layout/pending-members.ts';
import { BackupError, TransientBackupError } from './backup-error.ts';
import { jsonIn, type NodeConnections, type Words } from './node-connections.ts';

/**
 * Returns a warning for each database whose levels were not restored: the target rejected them, or has different ones
 * and `replaces` is false. Neither is an error, so that a ring's keys can be restored on a node with too few replicas.
 * Levels that are pending on a member also cause a warning.
 */
export async function restoreLevels(
  link: NodeConnections,
  databases: readonly BackupPlanDatabase[],
  replaces: boolean,
): Promise<string[]> {
  if (databases.every(({ levels }) => levels === undefined)) return [];
  const target = await link.plan();
  const warnings: string[] = [];
  let latest: readonly DatabaseStatus[] = [];
  for (const { db, levels } of databases) {
    if (levels === undefined) continue;
    const [read, write] = [String(levels.read ?? 'default'), String(levels.write ?? 'default')];
    // Identical levels are set again, because an earlier attempt may have left them on one node only.
    const existing = target.databases.find((one) => one.db === db)?.levels ?? levels;
    const outcome =
      replaces || isDeepStrictEqual(existing, levels)
        ? await databasesOrRefusal(link, ['TORC.DB', 'LEVELS', String(db), 'READ', read, 'WRITE', write])
        : 'the target has its own';
    if (typeof outcome !== 'string') latest = outcome;
    else warnings.push(`the levels of database ${db} (read ${read}, write ${write}) were not restored: ${outcome}`);
  }
  return [...warnings, ...pendingMemberLines(latest)];
}

async function databasesOrRefusal(link: NodeConnections, words: Words): Promise<DatabaseStatus[] | string> {
  try {
    return jsonIn(await link.ask(words)) as DatabaseStatus[];
  } catch (error) {
    link.throwIfCancelled();
    if (!(error instanceof BackupError) || error instanceof TransientBackupError) throw error;
    return error.message;
  }
}
