/**
 * The topology label that makes a ring count its majority by replicas (`docs/internals/majorities.md`). The choice is
 * stored because a node that restarts during an outage cannot ask the unreachable members how they count.
 */
import { countedRows, faultToleranceOf } from '../placement/fault-tolerance.ts';
import { withTargetPlacement } from '../placement/target-placement.ts';
import { labelOf, withLabel } from '../topology/labels.ts';
import { membersInService } from '../topology/out-of-service.ts';
import type { Member, Topology } from '../topology/topology.ts';

const LABEL = 'ring-votes';
const BY_REPLICAS = 'replicas';

export function usesReplicaVotes(topology: Topology): boolean {
  return labelOf(topology, LABEL) === BY_REPLICAS;
}

export function withReplicaVotes(topology: Topology): Topology {
  return withLabel(withTargetPlacement(topology), LABEL, BY_REPLICAS);
}

/**
 * Whether a further failure that the data survives can leave at most half of the members with a vote. The votes of
 * members that are `down`, or whose data centre is out of service, count as lost already.
 */
export function needsReplicaVotes(topology: Topology, down: ReadonlySet<number> = new Set()): boolean {
  const { members } = topology;
  const inService = membersInService(topology);
  const left = inService.filter(({ actor }) => !down.has(actor));
  // If most members are only cut off, they keep their majority, and the label would create a second one here.
  if (2 * left.length < inService.length) return false;
  const rows = countedRows(topology).filter(({ length }) => length > 0);
  const available = rows.map((row) => row.filter((actor) => !down.has(actor)));
  // Once a partition has lost its majority, no further failure counts as survivable.
  if (rows.some((row, at) => 2 * (available[at]?.length ?? 0) <= row.length)) return false;
  const { anyRack, dcs, hosts } = faultToleranceOf(members, rows, available);
  const lostCounts = [
    countInLargestDomains(left, hosts, ({ host }) => host),
    countInLargestDomains(left, anyRack ? 1 : 0, ({ dc, rack }) => `${dc}/${rack}`),
    ...dcs.map((lost) => left.filter(({ dc }) => dc === lost).length),
  ];
  return 2 * (left.length - Math.max(...lostCounts)) <= members.length;
}

function countInLargestDomains(members: readonly Member[], count: number, domainOf: (one: Member) => string): number {
  const sizes = new Map<string, number>();
  for (const domain of members.map(domainOf)) sizes.set(domain, (sizes.get(domain) ?? 0) + 1);
  const largest = [...sizes.values()].sort((a, b) => b - a).slice(0, count);
  return largest.reduce((sum, size) => sum + size, 0);
}
