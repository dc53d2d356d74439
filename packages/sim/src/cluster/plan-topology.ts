/**
 * Builds the initial cluster topology for a simulation plan. All members are active, all replicas are placed and
 * complete, and there is one database of each kind.
 */
import { withUnshardedClass } from '@torc/cluster/moves/unsharded-class';
import { withLayout } from '@torc/cluster/topology/database-layout';
import type { DcCopies, Topology } from '@torc/cluster/topology/topology';
import { LATEST_DB, OTHER_DB, SIBLINGS_DB } from './buckets.ts';
import { topologyOf } from './cluster-world.ts';
import type { ShapePlan } from './plan.ts';

export function planTopology({ members, partitionBits, copies, otherCopies, isUnsharded }: ShapePlan): Topology {
  const isOnePlace = members.every(({ dc }) => dc === copies[0]?.dc);
  const byDc = copies.map((one): DcCopies => ({ dc: one.dc, copies: one.copies }));
  const others = otherCopies === undefined ? [] : [Math.min(otherCopies, members.length)];
  const sharded = topologyOf({
    members: members.map((member) => ({ ...member, weight: 100 })),
    partitionBits,
    classes: [
      { name: 'main', copies: copiesOf(byDc), copiesByDc: isOnePlace ? [] : byDc },
      ...others.map((count) => ({ name: 'other', copies: count, copiesByDc: [] })),
    ],
    buckets: [
      { name: 'default', db: LATEST_DB, conflict: 'latest', placementClass: 'main' },
      { name: 'all', db: SIBLINGS_DB, conflict: 'siblings', placementClass: 'main' },
      ...others.map(() => ({ name: 'other', db: OTHER_DB, conflict: 'latest' as const, placementClass: 'other' })),
    ],
  });
  return isUnsharded === true ? withLayout(withUnshardedClass(sharded), [LATEST_DB], 'unsharded') : sharded;
}

function copiesOf(copies: readonly DcCopies[]): number {
  return copies.reduce((sum, each) => sum + each.copies, 0);
}
