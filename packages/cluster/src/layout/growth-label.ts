/**
 * Up to release 0.6, a ring with this label sharded database 0 by itself once it had more members than replicas. The
 * label is part of a default ring's first topology, which every release must compute alike, so it is still written.
 * Every request for a layout of database 0 removes it, except one that such a release has made by itself.
 */
import { labelOf, withLabel } from '../topology/labels.ts';
import type { Label, Topology } from '../topology/topology.ts';
import { isShardingRequested } from './change-state.ts';

export const GROWTH_LABEL: Label = { key: 'shard-on-growth', value: '0' };

export function hasGrowthLabel(topology: Topology, db: number): boolean {
  return labelOf(topology, GROWTH_LABEL.key) === String(db);
}

/** Whether the database waits to be sharded at the request of an earlier release, and not of an operator. */
export function isShardingRequestedByGrowth(topology: Topology, db: number): boolean {
  return hasGrowthLabel(topology, db) && isShardingRequested(topology, db);
}

/** Returns the next topology, without the label, or `undefined` if none of these databases has it. */
export function withoutGrowthLabel(topology: Topology, databases: readonly number[]): Topology | undefined {
  return databases.some((db) => hasGrowthLabel(topology, db))
    ? withLabel(topology, GROWTH_LABEL.key, undefined)
    : undefined;
}
