/**
 * Labels are cluster-wide settings, stored in the topology as key-value strings. Nodes preserve labels that they do not
 * know, so adding a label does not require a new version of the topology format.
 */
import { withNextEpoch } from './edits.ts';
import type { Label, Topology } from './topology.ts';

export function labelOf({ labels = [] }: Topology, key: string): string | undefined {
  return labels.find((label) => label.key === key)?.value;
}

/** Returns the next topology with the label set, or removed if `value` is `undefined`. */
export function withLabel(topology: Topology, key: string, value: string | undefined): Topology {
  const others = (topology.labels ?? []).filter((label) => label.key !== key);
  const labels: Label[] = value === undefined ? others : [...others, { key, value }];
  return withNextEpoch(topology, { labels: labels.sort((a, b) => (a.key < b.key ? -1 : 1)) });
}
