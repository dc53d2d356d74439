/**
 * Asks a key's leader whether the key exists, so that a blocking pop can skip empty keys. A check removes no element,
 * so many can run concurrently, and those of one turn share a message to each leader.
 */
import { RoutedRequestWithCallback, type RequestOutcome } from '@torc/ring/request';
import type { EngineKey } from '@torc/storage/key';
import { argsFromValues } from '../args.ts';
import type { Call } from '../call.ts';
import { writeLevelIn } from '../routing/levels.ts';
import { replyFromLeaderResult } from '../routing/reply-from-leader-result.ts';
import { elementsOf, firstLineOf, isError } from '../routing/reply-parsing.ts';
import { encodeForwardedCommand } from '../routing/wire-format.ts';
import type { Session } from '../session.ts';

/** `onResult` may be called synchronously. A failed check yields true, so that the pop itself reports the error. */
export function checkKeyAtLeader(
  { node, ringHost }: Call,
  session: Session,
  key: EngineKey,
  onResult: (mayExist: boolean) => void,
): void {
  const rangeId = ringHost?.leaders.rangeIdAt(key.bucket, key.position);
  // Checks that waited for a leader would pile up while their clients pop from earlier keys.
  if (ringHost === undefined || rangeId === undefined || node.waits.link?.leaderOf([key]) === undefined)
    return onResult(true);
  const { leaders, ring } = ringHost;
  // A forwarded WATCH only returns a version, which is positive for a live key. Unlike EXISTS, it counts no miss.
  const body = encodeForwardedCommand(argsFromValues(['WATCH', key.bytes.subarray(key.start, key.end)]), key.bucket, 2);
  const onEnd = (outcome: RequestOutcome): void => {
    const reply = replyFromLeaderResult(outcome);
    onResult(isError(reply) || elementsOf(reply).some((version) => Number(firstLineOf(version)) > 0));
  };
  const writeLevel = writeLevelIn({ node, session }, key.bucket);
  const level = writeLevel === 'strict' || writeLevel === 'all' ? 'strict' : 'quorum';
  const head = { rangeId, body, writes: false, level, role: 'command' } as const;
  leaders.run(new RoutedRequestWithCallback(head, ring.monotonicMs() + ring.options.deadlineMs, onEnd));
}
