/**
 * Regroups the replicas of a new ring while that moves almost no data. Its first topology has no replica groups,
 * because every release must compute the same one. If this step is missed, the status recommends `torc rebalance`.
 */
import type { Clock } from '@torc/base/ports/clock';
import { countedRows } from '@torc/cluster/placement/fault-tolerance';
import { excessiveFollowersOf } from '@torc/cluster/placement/groups/follower-counts';
import { targetPartitionBits } from '@torc/cluster/ring/doubling';
import type { Topology } from '@torc/cluster/topology/topology';
import type { RefusedTopologyChange } from '@torc/ring/membership/change-results';
import { NEW_RING_NOTE } from '@torc/ring/membership/first-topology';
import { sleep } from '@torc/node/time/sleep';
import type { RingMember } from '../member.ts';
import { MembershipApi } from './membership-api.ts';

const RETRY_MS = 1000;
/** Clients may write as soon as a majority is up, so a new ring is rarely entirely empty. */
const MAX_STORED_BYTES_PER_MEMBER: number = 16 * 1024 * 1024;

/** Call on each founder's first start. The first member requests the rebalance, once all members are up. */
export async function regroupNewRing(member: RingMember, clock: Clock): Promise<void> {
  const { peers, ring } = member;
  const { classes, members } = ring.topology;
  const isScattered = excessiveFollowersOf(countedRows({ classes: classes.slice(0, 1) })) !== undefined;
  if (!isScattered || ring.actor !== members[0]?.actor) return;
  const membership = new MembershipApi(member, clock);
  while (refusalIn(ring.topology) === undefined) {
    await sleep(clock, RETRY_MS);
    const isEmpty = peers.areAllUp(clock.monotonicMs()) ? await isNearlyEmpty(member) : undefined;
    if (isEmpty === false) return;
    // Groups need enough partitions, so wait until they have split.
    if (isEmpty === undefined || targetPartitionBits(ring.topology) > ring.topology.partitionBits) continue;
    const change = await membership.apply({ kind: 'rebalance' }, { notes: [NEW_RING_NOTE], refusalIn });
    if (!('refused' in change) || change.refused !== 'unavailable') return;
  }
}

/** Whether the ring stores little enough data for an automatic regrouping; `undefined` if a member did not answer. */
export async function isNearlyEmpty({ mover, ring }: RingMember): Promise<boolean | undefined> {
  const usages = await mover.queries.queryDiskUsage([]);
  if ([...usages.values()].some(({ storedBytes }) => storedBytes > MAX_STORED_BYTES_PER_MEMBER)) return false;
  return usages.size === ring.topology.members.length ? true : undefined;
}

/** The automatic change must not supersede an operator's. */
function refusalIn({ changes = [] }: Topology): RefusedTopologyChange | undefined {
  return changes.length === 0 ? undefined : { refused: 'invalid', message: 'the ring has already been changed' };
}
