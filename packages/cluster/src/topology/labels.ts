/**
 * Labels: settings of the whole ring that the voters agree on, as text by key. A node keeps the keys that it does not
 * know, so a new one needs no new format.
 */
import { edited } from './edits.ts';
import type { Label, Topology } from './topology.ts';

export function labelOf({ labels = [] }: Topology, key: string): string | undefined {
  return labels.find((label) => label.key === key)?.value;
}

/** The next document. `undefined` takes the label away. */
export function withLabel(topology: Topology, key: string, value: string | undefined): Topology {
  const others = (topology.labels ?? []).filter((label) => label.key !== key);
  const labels: Label[] = value === undefined ? others : [...others, { key, value }];
  return edited(topology, { labels: labels.sort((a, b) => (a.key < b.key ? -1 : 1)) });
}
