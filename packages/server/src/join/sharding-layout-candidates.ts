/**
 * Finds the layouts with which a listed ring was created. They are part of its cluster id, and their default has
 * changed between releases. A member on an empty disk therefore cannot tell from its own settings which ring it belongs
 * to, and asks the other members. It also asks for the default replication factor, because `--replicas` may have been
 * added to its flags after the ring was created.
 */
import { type InitialShardingLayouts, initialShardingLayouts } from '@torc/ring/membership/initial-sharding-layouts';
import { DEFAULT_REPLICAS } from '@torc/ring/membership/initial-replicas';
import type { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { requestMemberAddresses } from './member-requests.ts';
import { parseDatabaseList } from '../settings/database-list.ts';
import { membershipFromPeerList, type PeerListEntry, type RingCreationSettings } from '../settings/peer-list.ts';

/** It is short, so that an unreachable member does not delay the start. */
const TIMEOUT_MS = 1000;

/** The layouts that `npm start` and the deployment files of 0.2 chose, and the default before 0.3. */
export const LEGACY_SHARDING_LAYOUTS: readonly InitialShardingLayouts[] = [
  { unsharded: parseDatabaseList('1-15'), hasGrowthLabel: false },
  { unsharded: [], hasGrowthLabel: false },
];

export interface ShardingLayoutCandidate {
  readonly clusterId: string;
  readonly settings: RingCreationSettings;
}

/**
 * Returns the configured layouts, followed by those that the node accepts instead. All nodes rank the alternatives
 * alike, and accept only later ones, so two new nodes never swap their choices.
 */
export function shardingLayoutCandidates(
  members: readonly PeerListEntry[],
  configured: RingCreationSettings,
): ShardingLayoutCandidate[] {
  const candidateOf = (settings: RingCreationSettings): ShardingLayoutCandidate => ({
    clusterId: membershipFromPeerList(members, '', false, settings).clusterId,
    settings,
  });
  const ranked = [configured.replicas, DEFAULT_REPLICAS].flatMap((replicas) => {
    const usual = initialShardingLayouts({ replicas }, members, configured.buckets);
    return [configured, usual, ...LEGACY_SHARDING_LAYOUTS].map((layouts) =>
      candidateOf({ ...configured, ...layouts, replicas }),
    );
  });
  const rankOf = ({ clusterId }: ShardingLayoutCandidate): number =>
    ranked.findLastIndex((one) => one.clusterId === clusterId);
  const own = candidateOf(configured);
  return [own, ...ranked.filter((one, at) => at > rankOf(own) && at === rankOf(one))];
}

/** Returns the last of the candidates whose ring one of `others` is running. */
export async function findShardingLayoutOfPeers(
  dialer: PeerDialer,
  others: readonly PeerListEntry[],
  candidates: readonly ShardingLayoutCandidate[],
): Promise<ShardingLayoutCandidate | undefined> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const replies = await Promise.all(
    candidates.flatMap(({ clusterId }) =>
      others.map((address) =>
        requestMemberAddresses(dialer, { question: { kind: 'roll-call', clusterId }, signal, address }),
      ),
    ),
  );
  return candidates.findLast(({ clusterId }) => replies.some((reply) => reply?.clusterId === clusterId));
}
