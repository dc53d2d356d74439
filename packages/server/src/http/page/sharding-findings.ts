/** Lists the recorded uses that sharding would affect, without the keys that a user may not see. */
import type { CompiledAclRights } from '@torc/commands/acl/rights';
import type { ReasonNotToShardDatabase } from '@torc/dashboard/model';
import { unshardedDatabaseUsage } from '@torc/control/status/database-status';
import type { MultiSlotCommandExample } from '@torc/node/usage/multi-slot-usage-record';
import type { TorcNode } from '@torc/node/node';

export function shardingIncompatibilitiesForUser(
  rights: CompiledAclRights,
  node: TorcNode,
): ReasonNotToShardDatabase[] | null {
  if (!rights.allows('torc.db|list')) return null;
  const finding = (
    db: number,
    effect: ReasonNotToShardDatabase['effect'],
    use: MultiSlotCommandExample | null,
  ): ReasonNotToShardDatabase[] => {
    if (use === null) return [];
    return [{ databases: [db], effect, timeMs: use.atMs, example: rights.readable(db) ? '' : use.example }];
  };
  const uses = [...unshardedDatabaseUsage(node)];
  const findings = uses.flatMap(([db, { fails, slower, losesAtomicity }]) => [
    ...finding(db, 'fails', fails),
    ...finding(db, 'slower', slower),
    ...finding(db, 'loses-atomicity', losesAtomicity),
  ]);
  const unknown = uses.filter(([, use]) => use.unrecordedBeforeMs !== null);
  if (unknown.length === 0) return findings;
  const timeMs = Math.max(...unknown.map(([, use]) => use.unrecordedBeforeMs ?? 0));
  return [...findings, { databases: unknown.map(([db]) => db), effect: 'unknown', timeMs, example: '' }];
}
