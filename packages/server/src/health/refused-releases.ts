/** Reports the members that refuse each other because their releases are too far apart. */
import { incompatibilityText } from '@torc/base/protocol';
import { listText } from '@torc/base/quantity-text';
import { type ClusterView, statusesOf } from './cluster-view.ts';

interface Refusal {
  readonly own: { readonly node: string; readonly protocol: number };
  readonly peer: { readonly node: string; readonly protocol: number };
}

/** Returns one problem for each pair of releases. */
export function refusedReleaseProblems(view: ClusterView): string[] {
  const byReleases = Map.groupBy(refusalsOf(view), ({ own, peer }) => `${own.protocol} ${peer.protocol}`);
  return Array.from(byReleases.values(), (alike) => {
    const sideOf = (side: keyof Refusal): { name: string; protocol: number } => ({
      name: listText([...new Set(alike.map((refusal) => refusal[side].node))].sort()),
      protocol: alike[0]?.[side].protocol ?? 0,
    });
    return incompatibilityText(sideOf('peer'), sideOf('own'));
  });
}

/** Whether either member refuses the release of the other. */
export function refuseEachOther(view: ClusterView, a: string, b: string): boolean {
  return refusalsOf(view).some(({ own, peer }) => [own.node, peer.node].every((node) => node === a || node === b));
}

function refusalsOf(view: ClusterView): Refusal[] {
  return statusesOf(view).flatMap(([node, { ring }]) => {
    const { protocol = 0, refusedPeers = [] } = ring ?? {};
    return refusedPeers.map((peer) => ({ own: { node, protocol }, peer }));
  });
}
