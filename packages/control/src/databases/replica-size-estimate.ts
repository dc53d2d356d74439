/** Estimates the disk space that this node's replicas would take if they were up to date. */
import type { ReplicationHost } from '@torc/ring/replication/replication-host';
import type { PickNodeDependencies } from '@torc/ring/shared-parts';
import type { NodeDatabaseStats } from '@torc/wire/peer/database-messages';
import type { DatabaseSurvey } from './database-survey.ts';
import { storedDatabaseSizes } from './stored-databases.ts';

export interface ReplicaSizeEstimateDeps extends PickNodeDependencies<'engine' | 'ring'> {
  readonly databases: Pick<DatabaseSurvey, 'collect'>;
  readonly leaders: Pick<ReplicationHost, 'leadership' | 'partitions'>;
}

/**
 * Each partition counts as an equal share of what its leader stores, because another follower may be out of date too.
 * Resolves to `undefined` if no peer has answered.
 */
export async function estimateReplicaBytes(deps: ReplicaSizeEstimateDeps): Promise<number | undefined> {
  const { databases, engine, leaders, ring } = deps;
  const reports = new Map<number | undefined, readonly NodeDatabaseStats[]>();
  for (const [node, report] of await databases.collect())
    if (typeof report !== 'string') reports.set(node, report.stored);
  if (!ring.others.some((peer) => reports.has(peer))) return undefined;
  const { leadership, partitions } = leaders;
  const own = storedDatabaseSizes(engine, partitions.databases);
  const numbers = [...partitions.all()].map(({ partition }) => partition);
  const heldBy = (node: number): number[] => numbers.filter((one) => partitions.replicasOf(one).includes(node));
  const sourceOf = (partition: number): number => {
    const peers = partitions.countedOf(partition).filter((node) => node !== ring.actor);
    return [leadership?.leaderOf(partition), ...peers].find((node) => reports.has(node)) ?? ring.actor;
  };
  const peerStats = [...reports.values()].flat();
  let totalBytes = 0;
  for (const [node, wanted] of Map.groupBy(heldBy(ring.actor), sourceOf)) {
    const held = heldBy(node);
    for (const stats of reports.get(node) ?? own) {
      const countIn = (some: readonly number[]): number => some.filter((one) => partitions.spans(one, stats.db)).length;
      const samples = [...own, ...peerStats.filter(({ keys }) => 2 * keys >= stats.keys)];
      totalBytes += (liveBytesOf(stats, samples) * countIn(wanted)) / Math.max(countIn(held), 1);
    }
  }
  return totalBytes;
}

/**
 * After many deletes, the leader's size is mostly garbage and tombstones. Its number of records is exact at once, and
 * the sample with the least garbage shows the size of a record.
 */
function liveBytesOf({ bytes, db, keys, pages }: NodeDatabaseStats, samples: readonly NodeDatabaseStats[]): number {
  if (keys + pages === 0) return 0;
  const usable = samples.filter((one) => one.db === db && one.keys > 0);
  return Math.min(bytes, ...usable.map((one) => ((keys + pages) * one.bytes) / (one.keys + one.pages)));
}
