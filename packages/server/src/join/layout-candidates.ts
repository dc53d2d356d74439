/**
 * Finds the layouts with which a listed ring was created. They are part of its cluster id, and their default has
 * changed between releases. A member on an empty disk therefore cannot tell from its own settings which ring it belongs
 * to, and asks the other members.
 */
import { type FirstLayouts, firstLayouts } from '@torc/node/membership/first-layouts';
import type { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { requestAddresses } from './member-requests.ts';
import { parseDatabaseList } from '../settings/database-list.ts';
import { expectedMembership, type ListedMember, type RingSettings } from '../settings/peer-list.ts';

/** It is short, so that an unreachable member does not delay the start. */
const TIMEOUT_MS = 1000;

/** The layouts that `npm start` and the deployment files of 0.2 chose, and the default before 0.3. */
export const LEGACY_LAYOUTS: readonly FirstLayouts[] = [
  { unsharded: parseDatabaseList('1-15'), shardsOnGrowth: false },
  { unsharded: [], shardsOnGrowth: false },
];

export interface LayoutCandidate {
  readonly clusterId: string;
  readonly settings: RingSettings;
}

/**
 * Returns the configured layouts, followed by those that the node accepts instead. All nodes rank the alternatives
 * alike, and accept only later ones, so two new nodes never swap their choices.
 */
export function layoutCandidates(members: readonly ListedMember[], configured: RingSettings): LayoutCandidate[] {
  const candidateOf = (settings: RingSettings): LayoutCandidate => ({
    clusterId: expectedMembership(members, '', false, settings).clusterId,
    settings,
  });
  const own = candidateOf(configured);
  const usual = [firstLayouts({}, members.length, configured.buckets), ...LEGACY_LAYOUTS];
  const ranked = usual.map((layouts) => candidateOf({ ...configured, ...layouts }));
  return [own, ...ranked.slice(ranked.findLastIndex(({ clusterId }) => clusterId === own.clusterId) + 1)];
}

/** Returns the last of the candidates whose ring one of `others` is running. */
export async function findRunningLayout(
  dialer: PeerDialer,
  others: readonly ListedMember[],
  candidates: readonly LayoutCandidate[],
): Promise<LayoutCandidate | undefined> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const replies = await Promise.all(
    candidates.flatMap(({ clusterId }) =>
      others.map((address) =>
        requestAddresses(dialer, { question: { kind: 'roll-call', clusterId }, signal, address }),
      ),
    ),
  );
  return candidates.findLast(({ clusterId }) => replies.some((reply) => reply?.clusterId === clusterId));
}
