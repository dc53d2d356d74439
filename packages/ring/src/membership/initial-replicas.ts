/** Checks the replication factor of a new ring against the locations of its members. */
import { DEFAULT_REPLICAS, type ReplicationFactor } from '@torc/cluster/topology/replication-factor';
import type { Member } from '@torc/cluster/topology/topology';

export {
  DEFAULT_REPLICAS,
  formatReplicationFactor,
  parseReplicationFactor,
  type ReplicationFactor,
  replicationFactorOf,
} from '@torc/cluster/topology/replication-factor';
export { TopologyError } from '@torc/cluster/topology/topology';

type Location = Pick<Member, 'dc' | 'host'>;

export function isDefaultReplicationFactor(replicas: ReplicationFactor = DEFAULT_REPLICAS): boolean {
  return replicas.replicaCount === DEFAULT_REPLICAS.replicaCount && replicas.replicaCountByDc.length === 0;
}

/**
 * Describes the data centres that have replicas but no founder, which are probably misspelt. A sole founder only needs
 * a replica in its own data centre, because all other members join later.
 */
export function unknownDcProblem(
  founders: readonly Pick<Location, 'dc'>[],
  { replicaCountByDc }: ReplicationFactor = DEFAULT_REPLICAS,
): string | undefined {
  const known = new Set(founders.map(({ dc }) => dc));
  const unknown = replicaCountByDc.map(({ dc }) => dc).filter((dc) => !known.has(dc));
  if (unknown.length === 0 || (founders.length === 1 && unknown.length < replicaCountByDc.length)) return undefined;
  return `--replicas names ${unknown.join(', ')}, but the ring starts with members only in ${[...known].sort().join(', ')}: correct the names, or add a data centre later with torc replicas`;
}

/** Says why these members cannot hold all replicas, if they cannot. */
export function replicaShortage(members: readonly Location[], replicas: ReplicationFactor): string | undefined {
  const { replicaCount, replicaCountByDc } = replicas;
  const wanted = replicaCountByDc.length > 0 ? replicaCountByDc : [{ dc: undefined, replicaCount }];
  for (const { dc, replicaCount: count } of wanted) {
    const hosts = new Set(members.filter((one) => dc === undefined || one.dc === dc).map(({ host }) => host));
    const where = dc === undefined ? 'the ring' : `data centre ${dc}`;
    if (hosts.size < count) return `each replica needs its own host, and ${where} has ${hosts.size} of ${count}`;
  }
  return undefined;
}
