/** Parses the value of `--replicas`. */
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
