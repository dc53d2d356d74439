/** Queries the leaders for the current state of the partitions in which given members have a voting replica. */
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import { Partitions } from '@torc/ring/replication/partitions';
import type { RingMember } from '../member.ts';

/** The state of one partition's replicas, which are identified by numeric node id. */
export interface SurveyedPartition {
  /** The replicas that count for a majority. */
  readonly counted: readonly number[];
  /** The subset of `counted` that replied to the survey. */
  readonly up: readonly number[];
  /** The subset of `up` that has all of the leader's writes. Empty if there is no leader. */
  readonly caughtUp: readonly number[];
  readonly leader: number | undefined;
}

export async function surveyReplicasOf(
  { mover, ring }: RingMember,
  actors: readonly number[],
): Promise<SurveyedPartition[]> {
  const partitions = new Partitions(ring.topology);
  const held = [...partitions.all()]
    .map(({ partition }) => partition)
    .filter((one) => partitions.countedOf(one).some((actor) => actors.includes(actor)));
  const surveyed: SurveyedPartition[] = [];
  for (let at = 0; at < held.length; at += PEER_LIMITS.replicas) {
    const batch = held.slice(at, at + PEER_LIMITS.replicas);
    const surveys = await mover.queries.survey(batch);
    const reports = new Map<number, { readonly leader: number; readonly caughtUp: readonly number[] }>();
    for (const [leader, { served }] of surveys) {
      for (const { partition, caughtUp } of served) reports.set(partition, { leader, caughtUp });
    }
    for (const partition of batch) {
      const { leader, caughtUp = [] } = reports.get(partition) ?? {};
      const counted = partitions.countedOf(partition);
      // Count a replica as up only if its own node replied to the survey. The leader's report is not enough, because an
      // idle leader does not notice that a follower is unresponsive.
      const up = counted.filter((one) => surveys.has(one));
      surveyed.push({ counted, up, caughtUp: up.filter((one) => caughtUp.includes(one)), leader });
    }
  }
  return surveyed;
}

export function isMajorityOfReplicas(replicas: readonly number[], { counted }: SurveyedPartition): boolean {
  return 2 * replicas.length > counted.length;
}

/** Whether a majority is caught up without the replicas that `isLeaving` selects. */
export function keepsMajorityWithoutLeavingReplicas(
  partition: SurveyedPartition,
  isLeaving: (actor: number) => boolean,
): boolean {
  return isMajorityOfReplicas(
    partition.caughtUp.filter((one) => !isLeaving(one)),
    partition,
  );
}
