/** Reports the links between members that fail although both members run. */
import { listText } from '@torc/base/quantity-text';
import { type ClusterView, ringsOf } from './cluster-view.ts';
import { refuseEachOther } from './refused-releases.ts';

const REMEDY = 'check the network and the firewalls between them';

interface RelayedPair {
  readonly ends: string;
  readonly via: string;
  readonly isRecovering: boolean;
}

export function brokenLinkProblems(view: ClusterView): string[] {
  const relayed = relayedPairsOf(view).filter(({ isRecovering }) => !isRecovering);
  return [
    ...relayed.map(({ ends, via }) => `the link between ${ends} is broken, and is relayed through ${via}: ${REMEDY}`),
    ...ringsOf(view).flatMap(({ node, unreachableLeaders = [] }) =>
      unreachableLeaders
        .filter((leader) => !refuseEachOther(view, node, leader))
        .map((leader) => `${node} is not ready, because it cannot reach the leader ${leader} by any route: ${REMEDY}`),
    ),
  ];
}

export function brokenLinkWarnings(view: ClusterView): string[] {
  return relayedPairsOf(view)
    .filter(({ isRecovering }) => isRecovering)
    .map(({ ends, via }) => `the link between ${ends} was broken, and is relayed through ${via} until it is stable`);
}

/** Merges the reports of a link's two ends. */
function relayedPairsOf(view: ClusterView): RelayedPair[] {
  const pairs = new Map<string, RelayedPair>();
  for (const { node, relayedLinks = [] } of ringsOf(view)) {
    for (const { peer, via, isRecovering } of relayedLinks) {
      const ends = listText([node, peer].sort());
      if (pairs.get(ends)?.isRecovering !== false) pairs.set(ends, { ends, via: listText(via), isRecovering });
    }
  }
  return [...pairs.values()];
}
