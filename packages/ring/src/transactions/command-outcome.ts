/** Converts a primary's answer into the outcome of a client's command, on the client's node. */
import { ByteRange } from '@torc/base/byte-range';
import type { Clock } from '@torc/base/ports/clock';
import { databaseOfSlot, firstPositionOfSlot, type SlotId } from '@torc/cluster/transactions/messages';
import { runInBackground } from '@torc/storage/background-errors';
import { rejectedOutcome, type RejectionCode } from '../outcome.ts';
import { tryDecode } from '../peers/receive-message.ts';
import type { Partitions } from '../replication/partitions.ts';
import { type RequestOutcome, type RoutedRequest, unknownOutcome } from '../request.ts';
import { OUTCOME_ENCODING } from './codec.ts';
import { DEADLINE_MS } from './limits.ts';
import type { SlotMessenger } from './slot-messenger.ts';

const RETRY_FAILED = unknownOutcome('the command failed when it was repeated after a failover');
const LEVEL_NOT_MET = unknownOutcome("too few replicas for the command's level answered before the deadline");

interface Deps {
  readonly clock: Clock;
  readonly messenger: SlotMessenger;
  partitions(): Partitions;
}

/** `onEnd` is called at once, unless the command has written at a level above a majority. */
export function finishCrossSlotRequest(
  deps: Deps,
  request: RoutedRequest,
  outcome: RequestOutcome,
  onEnd: (outcome: RequestOutcome) => void,
): void {
  // An earlier attempt may have run within one slot, and have left an ordinary reply.
  if (outcome.outcome !== 'answered' || !OUTCOME_ENCODING.matches(outcome.reply.view())) return onEnd(outcome);
  const answer = tryDecode(() => OUTCOME_ENCODING.decode(outcome.reply.view()));
  if (answer === undefined) return onEnd(unknownOutcome('another node sent a malformed reply'));
  if (answer.type === 'refused') {
    // The primary has not confirmed its leadership, so it may not know that an earlier attempt has committed.
    const mayHaveRun = request.writes && request.isRetry;
    return onEnd(mayHaveRun ? RETRY_FAILED : rejectedOutcome(answer.code as RejectionCode, answer.text));
  }
  const slotsByRange = new Map<number, SlotId>();
  for (const slot of answer.writtenSlots) {
    const rangeId = deps.partitions().storedRangeIdAt(databaseOfSlot(slot), firstPositionOfSlot(slot));
    if (rangeId !== undefined) slotsByRange.set(rangeId, slot);
  }
  const result = { ...outcome, reply: ByteRange.of(answer.result), writtenRangeIds: [...slotsByRange.keys()] };
  if (!request.writes || slotsByRange.size === 0 || request.demand.beyond.length === 0) return onEnd(result);
  const deadlineMs = deps.clock.monotonicMs() + DEADLINE_MS.short;
  const send = deps.messenger.createSender({ level: request.level, deadlineMs: () => deadlineMs });
  const steps = [...slotsByRange.values()].map((slot) => ({ slot, request: { type: 'replicate' } as const }));
  const ended = send(steps).then((all) => onEnd(all.every(({ type }) => type === 'ok') ? result : LEVEL_NOT_MET));
  void runInBackground(deps.clock, ended);
}
