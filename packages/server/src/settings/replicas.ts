/** Parses the value of `--replicas`, and the argument of `torc replicas`. */
import { parseReplicationFactor, type ReplicationFactor, TopologyError } from '@torc/ring/membership/initial-replicas';
import { PeerListError } from './peer-list.ts';

export { formatReplicationFactor, replicaShortage } from '@torc/ring/membership/initial-replicas';

/** Throws a `PeerListError` that describes the valid values. */
export function parseReplicas(text: string): ReplicationFactor {
  try {
    return parseReplicationFactor(text);
  } catch (error) {
    if (!(error instanceof TopologyError)) throw error;
    throw new PeerListError(`${error.message}.`);
  }
}

/** The argument of `torc replicas`, in which a data centre may have the count 0. */
export interface ReplicasChange {
  /** Absent if all counts are 0. */
  readonly factor: ReplicationFactor | undefined;
  readonly droppedDcs: readonly string[];
}

/** Throws a `PeerListError`. */
export function parseReplicasChange(text: string): ReplicasChange {
  const items = text.split(',').map((item) => ({ item, droppedDc: /^\s*(\S+?)\s*=\s*0+\s*$/.exec(item)?.[1] }));
  const droppedDcs = items.flatMap(({ droppedDc }) => droppedDc ?? []);
  const others = items.flatMap(({ item, droppedDc }) => (droppedDc === undefined ? item : []));
  const factor = others.length === 0 ? undefined : parseReplicas(others.join());
  if (droppedDcs.length > 0 && factor?.replicaCountByDc.length === 0)
    throw new PeerListError('expected either one number, or one for each data centre.');
  const repeated = factor?.replicaCountByDc.find(({ dc }) => droppedDcs.includes(dc));
  if (repeated !== undefined)
    throw new PeerListError(`expected each data centre once, but ${repeated.dc} is repeated.`);
  return { factor, droppedDcs };
}

/**
 * Returns the factor after a change. A data centre that it does not name keeps its count. `memberDcs` are the data
 * centres of the members. Throws a `PeerListError`.
 */
export function changedReplicas(
  current: ReplicationFactor,
  memberDcs: readonly string[],
  change: ReplicasChange,
): ReplicationFactor {
  const { factor, droppedDcs } = change;
  if (factor?.replicaCountByDc.length === 0) return factor;
  const given = factor?.replicaCountByDc ?? [];
  const named = new Set([...droppedDcs, ...given.map(({ dc }) => dc)]);
  const unknown = droppedDcs.find(
    (dc) => !memberDcs.includes(dc) && !current.replicaCountByDc.some((one) => one.dc === dc),
  );
  if (unknown !== undefined) throw new PeerListError(`the ring has no data centre ${unknown}.`);
  const uncounted = current.replicaCountByDc.length === 0 ? memberDcs.find((dc) => !named.has(dc)) : undefined;
  if (uncounted !== undefined)
    throw new PeerListError(
      `the data centre ${uncounted} has no count of its own yet: name it too, with 0 to drop its replicas.`,
    );
  const counts = [...given, ...current.replicaCountByDc.filter(({ dc }) => !named.has(dc))];
  return parseReplicas(counts.map(({ dc, replicaCount }) => `${dc}=${replicaCount}`).join());
}
