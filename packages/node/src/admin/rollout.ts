/**
 * The two questions of a rolling restart: may this member stop, and has it caught up after its start? Readiness answers
 * neither, because a member without a majority still serves clients.
 *
 * A partition whose majority is down counts for neither question. Otherwise an outage would block the restarts that
 * may end it, and keep members that serve other partitions away from their clients.
 */
import { isMajority, keepsMajority, type SurveyedPartition } from './replica-survey.ts';

/** With fewer replicas no restart keeps a majority, so waiting is pointless. */
const MIN_REPLICAS_TO_SPARE_ONE = 3;

export interface RolloutStatus {
  /** Partitions that would lose their majority if this member stopped now. */
  readonly needed: number;
  /** Partitions whose replica here is not known to have all writes. */
  readonly behind: number;
}

/** `held`: the partitions of `actor`. `quiesced`: members that may stop at any moment. */
export function rolloutStatus(
  held: readonly SurveyedPartition[],
  actor: number,
  quiesced: Pick<ReadonlySet<number>, 'has'>,
): RolloutStatus {
  const available = held.filter((partition) => isMajority(partition.up, partition));
  const needed = available.filter(
    (partition) =>
      partition.counted.length >= MIN_REPLICAS_TO_SPARE_ONE &&
      !keepsMajority(partition, (one) => one === actor || quiesced.has(one)),
  );
  // A member that reaches no majority at all has nothing to compare itself with.
  const behind = available.length === 0 ? held : available.filter(({ caughtUp }) => !caughtUp.includes(actor));
  return { needed: needed.length, behind: behind.length };
}
