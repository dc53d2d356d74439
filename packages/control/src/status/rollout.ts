/**
 * The two checks of a rolling restart: whether this member may stop, and whether it has caught up after starting. The
 * readiness check answers neither question, because a member counts as ready even if its partitions have no majority.
 *
 * Both checks ignore partitions whose majority is down. Otherwise an outage would block the very restarts that might
 * end it. It would also keep clients away from members that can still serve other partitions.
 */
import { isMajorityOfReplicas, keepsMajorityWithoutLeavingReplicas, type SurveyedPartition } from './replica-survey.ts';

/**
 * The smallest replica count at which a partition keeps its majority when one replica stops. With fewer replicas, every
 * restart loses the majority, so waiting before a restart is pointless.
 */
const MIN_REPLICAS_TO_SPARE_ONE = 3;

/** Whether a restart stops one member, or all members with its host label. */
export type RestartScope = 'node' | 'host';

export interface RollingRestartStatus {
  /** The number of partitions that would lose their majority if the members stopped now. */
  readonly needed: number;
  /** The number of partitions in which their replica is not known to have all writes. */
  readonly behind: number;
}

/**
 * Computes whether the members with the numeric ids `actors` may stop together, and whether they have caught up. `held`
 * lists the partitions in which they have a replica. Members in `quiesced` may stop at any moment, so they do not count
 * towards a majority.
 */
export function rollingRestartStatus(
  held: readonly SurveyedPartition[],
  actors: readonly number[],
  quiesced: Pick<ReadonlySet<number>, 'has'>,
): RollingRestartStatus {
  const available = held.filter((partition) => isMajorityOfReplicas(partition.up, partition));
  const needed = available.filter(
    (partition) =>
      partition.counted.length >= MIN_REPLICAS_TO_SPARE_ONE &&
      !keepsMajorityWithoutLeavingReplicas(partition, (one) => actors.includes(one) || quiesced.has(one)),
  );
  // If none of the member's partitions has a majority, the member has no way to verify that its data is up to date. In
  // that case, count it as behind in all of its partitions.
  const behind =
    available.length === 0 ? held : available.filter(({ caughtUp }) => !caughtUp.some((one) => actors.includes(one)));
  return { needed: needed.length, behind: behind.length };
}
