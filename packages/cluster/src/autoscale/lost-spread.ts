/** Whether the removal of a member would bring the copies of a partition closer together than they are. */
import { planReplicas } from '../placement/plan.ts';
import type { Violation } from '../placement/violations.ts';
import type { Topology } from '../topology/topology.ts';

/** The first rule on copies, racks or data centres that only the smaller ring violates. Spares and weights do not count. */
export function lostSpread(topology: Topology, leaver: string): string | undefined {
  const ofSpread = ({ kind }: Violation): boolean => kind !== 'spare-host' && kind !== 'weight';
  const textsOf = (ring: Topology): string[] =>
    planReplicas(ring)
      .violations.filter(ofSpread)
      .map(({ placementClass, what }) => `class ${placementClass}: ${what}`);
  const members = topology.members.map((one) => (one.id === leaver ? { ...one, state: 'leaving' as const } : one));
  const before = textsOf(topology);
  return textsOf({ ...topology, members }).find((text) => !before.includes(text));
}
