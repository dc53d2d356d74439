/** The part of `torc db` that reports how sharding would affect the programs that use a database. */
import process from 'node:process';
import { durationText } from '@torc/base/quantity-text';
import { parseDatabaseList } from '@torc/server/settings/database-list';
import { type DatabaseStatus, type RefusedTopologyChange, multiSlotUsageWarnings } from '@torc/server/status';
import type { NodeEndpoint } from '../ask-node.ts';
import { sendAdminCommandForJson } from '../membership-changes/ask-changes.ts';
import { numericCell, renderTable } from '../table.ts';

const VERDICTS = {
  safe: 'safe',
  'loses-atomicity': 'loses atomicity',
  slower: 'slower',
  unknown: 'unknown',
  fails: 'commands fail',
} as const;

export function shardingSafetyText(use: DatabaseStatus['use']): string {
  return use ? VERDICTS[use.verdict] : '-';
}

export function shardingWarnings(databases: readonly DatabaseStatus[]): string[] {
  return multiSlotUsageWarnings(new Map(databases.flatMap(({ db, use }) => (use ? [[db, use]] : []))), Date.now());
}

/** A table of the commands that sharding would affect, after an empty line. Empty if there are none. */
export function affectedCommandsText(databases: readonly DatabaseStatus[]): string {
  const rows = databases.flatMap(({ db, use }) =>
    (use?.commands ?? []).map(({ effect, command, keyPrefixes, count, atMs }) => ({
      DB: db,
      'IF SHARDED': effect.replace('-', ' '),
      CALLS: numericCell(count.toLocaleString('en')),
      LAST: `${durationText(Math.max(0, Math.round((Date.now() - atMs) / 1000)))} ago`,
      COMMAND: command,
      KEYS: keyPrefixes.join(', ') || undefined,
    })),
  );
  return rows.length === 0 ? '' : `\n${renderTable(rows)}`;
}

/** Prints the warnings about sharding the listed databases. Refuses if commands would fail, unless `force` is set. */
export async function checkDatabasesSafeToShard(
  flags: NodeEndpoint & { readonly force: boolean },
  list: string,
): Promise<RefusedTopologyChange | undefined> {
  const all = await sendAdminCommandForJson<readonly DatabaseStatus[]>(flags, 'TORC.DB', 'LIST');
  if ('refused' in all) return all;
  const wanted = parseDatabaseList(list);
  const chosen = all.filter(({ db }) => wanted.includes(db));
  for (const note of shardingWarnings(chosen)) process.stderr.write(`torc: warning: ${note}\n`);
  const failing = chosen.filter(({ use }) => use?.verdict === 'fails').map(({ db }) => db);
  if (flags.force || failing.length === 0) return undefined;
  return {
    refused: 'invalid',
    message: `programs that use database ${failing.join(', ')} would get errors such as CROSSSLOT (torc db lists the commands): give their keys hash tags or move them to another database, and then add --force`,
  };
}
