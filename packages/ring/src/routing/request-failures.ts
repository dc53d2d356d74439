/** The outcomes with which a coordinator ends a request that no leader has answered. */
import type { Level } from '@torc/base/consistency-level';
import { REPLICATION_LIMITS } from '@torc/cluster/replication/codec/limits';
import { rejectedOutcome } from '../outcome.ts';
import { CLIENT_DEPARTED, type RequestOutcome, type RoutedRequest, unknownOutcome } from '../request.ts';

export const TOO_LARGE: RequestOutcome = rejectedOutcome(
  'batch-too-large',
  `command too large for a ring (at most ${REPLICATION_LIMITS.changesBytes} bytes): send less data per command or transaction; nothing was written`,
);
export const TIMED_OUT: RequestOutcome = unknownOutcome('no answer came before the deadline');
export const ABANDONED: RequestOutcome = rejectedOutcome('unavailable', CLIENT_DEPARTED);
export const NO_MAJORITY = "no majority of the key's replicas can be reached";
export const PARTITIONS_SPLIT_ERROR_MESSAGE = 'partitions were split while the command was waiting';
const LEADER_CHANGED = 'the leader changed while the command was in progress';
export const NO_LEADER = "no leader of the key's partition could be reached before the deadline";
export const BEHIND_HINTS = "this node's earlier writes to a slot of the command have not reached that slot's leader";
export const STUCK_SLOTS = 'a large command on the same slots has just timed out while others waited for memory';
export const KEY_IN_DOUBT = 'the key is locked by a command across slots whose outcome is in doubt';

export function unavailable({ writes }: RoutedRequest, why: string): RequestOutcome {
  return rejectedOutcome('unavailable', writes ? `${why}; nothing was written` : why);
}

/** Adds the choice that a user of the default level has to the reason for which no leader has served a command. */
export function withSloppyAdvice(why: string, level: Level): string {
  return level === 'quorum' ? `${why} (at the level sloppy, GET, SET, DEL and scans need no majority)` : why;
}

/** Like `unavailable`, but the outcome is unknown if an attempt may have written. */
export function failure(request: RoutedRequest, why: string): RequestOutcome {
  return request.mayHaveWritten ? unknownOutcome(why) : unavailable(request, why);
}

/** The outcome of a request that may have run at an earlier leader, and must not run again. */
export function lostInFailover({ writes }: RoutedRequest): RequestOutcome {
  return writes ? unknownOutcome(LEADER_CHANGED) : rejectedOutcome('unavailable', LEADER_CHANGED);
}
