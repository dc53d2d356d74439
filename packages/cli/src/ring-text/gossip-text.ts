/** The problems that gossip shows. */
import type { Status } from '@torc/server/status';
import { durationText } from '../duration-text.ts';

type MemberStatus = NonNullable<Status['ring']>['members'][number];

/** Names a member that is marked down, and says since when it has been silent. */
export function silenceProblem({ node, gossip }: MemberStatus): string[] {
  if (gossip?.health !== 'down') return [];
  // The node that answers may have started after the member fell silent.
  const span = `${durationText(gossip.silentMs / 1000)} or more`;
  return [
    `${node} has been silent for ${span}, and ${gossip.accusers.join(' and ')} marked it down: the ring keeps all newer tombstones until it is back`,
  ];
}
