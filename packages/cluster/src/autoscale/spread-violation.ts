/** Checks whether removing a member would leave replicas less spread out over failure domains. */
import { planReplicas } from '../placement/plan.ts';
import type { Violation } from '../placement/violations.ts';
import { prefixMessageWithPlacementClass, type Topology } from '../topology/topology.ts';

/**
 * Checks whether removing the member `leaver` would newly violate a constraint on the replica count or on the spread
 * over racks or data centres, and describes the first such violation. Constraints on spare hosts and node weights are
 * ignored.
 */
export function replicaSpreadViolationOnRemoval(topology: Topology, leaver: string): string | undefined {
  const ofSpread = ({ kind }: Violation): boolean => kind !== 'spare-host' && kind !== 'weight';
  const textsOf = (ring: Topology): string[] =>
    planReplicas(ring)
      .violations.filter(ofSpread)
      .map(({ placementClass, what }) => prefixMessageWithPlacementClass(placementClass, what));
  const members = topology.members.map((one) => (one.id === leaver ? { ...one, state: 'leaving' as const } : one));
  const before = textsOf(topology);
  return textsOf({ ...topology, members }).find((text) => !before.includes(text));
}
