/**
 * Creates the nodes of the replication simulation, each with its own clock. Optionally gives them initial data as
 * written by an older release, which had no partition leaders.
 */
import type { LeaderOptions } from '@torc/cluster/replication/protocol-context';
import type { ReplicaConfiguration } from '@torc/cluster/replication/replica';
import type { History, Request } from '../checkers/history.ts';
import type { SimCoverageAndFaultProbe } from '../probe.ts';
import type { SimRandom } from '../random.ts';
import { ReplicationNode } from './replication-node.ts';
import { KEY_NAMES_IN_EACH_PARTITION } from './replica-store.ts';
import type { DEFAULT_RUN_OPTIONS, ReplicationRunOptions } from './run-options.ts';

const MAX_OLD_WRITES = 4;

const SHORT_BACKLOGS: Partial<LeaderOptions> = { backlogBytes: 8, backlogReviewMs: 10, missedKeysBytes: 20 * 1024 };

export function createReplicationNodes(
  { hasShortBacklogs, messageBytes, nodes, isOld, stores }: ReplicationRunOptions & typeof DEFAULT_RUN_OPTIONS,
  ring: SimRandom,
  probe: SimCoverageAndFaultProbe,
  nowMs: number,
): ReplicationNode[] {
  const options = { messageBytes, ...(hasShortBacklogs ? SHORT_BACKLOGS : {}) };
  const deleted = new Map<string, number>();
  return Array.from({ length: nodes }, (_, node) => {
    const random = ring.fork(`clock ${node}`);
    const parts = { rate: 1 + (random.fraction() - 0.5) * 0.04, offsetMs: random.below(10_000) };
    return new ReplicationNode({ node, store: stores?.[node], deleted, probe, options, isOld, ...parts }, nowMs);
  });
}

/**
 * Seeds the replicas with writes and deletes from before partitions had leaders, and records them in the history.
 * Acknowledged ones are stored on a majority of replicas. The others may or may not survive.
 */
export function preloadLegacyLeaderlessWrites(
  nodes: readonly ReplicationNode[],
  placements: readonly ReplicaConfiguration[],
  history: History,
  random: SimRandom,
  nowMs: number,
): void {
  let writes = 0;
  for (const [partition, { replicas }] of placements.entries()) {
    // In some partitions, give all replicas identical initial data.
    const isAlike = random.chance(0.3);
    for (const key of KEY_NAMES_IN_EACH_PARTITION) {
      for (let left = random.below(MAX_OLD_WRITES); left > 0; left -= 1) {
        writes += 1;
        const value = random.chance(0.3) ? undefined : `old${writes}`;
        const request: Request = value === undefined ? { kind: 'delete' } : { kind: 'write', value };
        const operation = history.invoke('earlier', `${partition}/${key}`, request, nowMs);
        const replicaCount = isAlike ? replicas.length : 1 + random.below(replicas.length);
        const first = random.below(replicas.length);
        for (let at = 0; at < replicaCount; at += 1) {
          const { node } = replicas[(first + at) % replicas.length] as ReplicaConfiguration['replicas'][0];
          (nodes[node] as ReplicationNode).store.plant(partition, key, [value ?? null, writes * 16]);
        }
        if (replicaCount > replicas.length / 2) history.reply(operation, { outcome: 'applied' }, nowMs);
      }
    }
  }
  for (const node of nodes) node.observe((writes + 1) * 16);
}
