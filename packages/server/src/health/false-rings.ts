/** Reports nodes that serve, or have served, in place of a member that has lost its disk, and forked topologies. */
import { addressText } from '../settings/node-address.ts';
import type { NodeStatus } from '../status.ts';
import { type ClusterView, ringsOf } from './cluster-view.ts';

/** `answer` came from the address of the member `node`, but not from a member of this ring. */
export function otherStoreProblem(node: string, answer: NodeStatus, { ring, places }: ClusterView): string {
  const other = answer.ring === undefined ? 'a standalone node' : `a member of another ring, ${answer.ring.clusterId},`;
  const seed = places[ring.node];
  return `${other} answers at the address of ${node}, and its writes do not reach this ring: stop it, keep its directory, and start ${node} on an empty one with --node ${node} --join ${seed === undefined ? 'HOST:PORT' : addressText(seed)}`;
}

export function falseRingProblems(node: string, { ring }: NodeStatus): string[] {
  return (ring?.falseRings ?? []).map(
    (path) =>
      `${node} has acknowledged writes that this ring lacks, while it served without the ring after a lost disk: they are in ${path} of its data directory; move that folder away, and run torc start --data on it to read them`,
  );
}

/** One warning for the whole ring, because every member adopts the same join. */
export function joinedTopologyWarnings(view: ClusterView): string[] {
  const epochs = ringsOf(view).flatMap(({ joinedEpoch }) => joinedEpoch ?? []);
  if (epochs.length === 0) return [];
  return [
    `two majorities have changed the topology separately, and epoch ${Math.max(...epochs)} has discarded the changes of one: see torc topology history, and repeat any that are missing`,
  ];
}
