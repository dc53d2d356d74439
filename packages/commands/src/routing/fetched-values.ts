/**
 * Runs a read-only command, such as LCS, on keys in several slots. Each value is read from its own leader, and the
 * command then runs on this node. The command must read its values with `readStringCopy`.
 */
import { assert } from '@torc/base/assert';
import { ringPositionOf } from '@torc/base/position';
import { argsFromValues, copyArgs } from '../args.ts';
import type { ReplySink } from '../command.ts';
import { WRONG_TYPE } from '../errors.ts';
import { withReplyMemoryAccounting, type ReplyRenderer } from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import { runCommand } from '../run-command.ts';
import { keyArguments } from '../table/keys.ts';
import type { CommandPlan } from './plan.ts';
import { encodeForwardedCommand } from './wire-format.ts';
import { replyFromLeaderResult } from './reply-from-leader-result.ts';
import { bulkStringOf, firstLineOf, isError } from './reply-parsing.ts';
import { type HashRangeRequest, sendCallToLeaders } from './send.ts';

export function fetchKeysAndRunLocally(
  { call: outer, command }: CommandPlan,
  ringHost: RingAccess,
  sink: ReplySink,
): void {
  const call = outer.nested(copyArgs(outer.args), outer.db);
  const keys = keyArguments(command, call.args);
  const requests = keys.map((arg): HashRangeRequest => {
    const key = call.copy(arg);
    const rangeId = ringHost.leaders.rangeIdAt(call.db, ringPositionOf(key, 0, key.length));
    assert(rangeId !== undefined, 'the bucket exists');
    return { rangeId, body: encodeForwardedCommand(argsFromValues(['GET', key]), call.db, 2) };
  });
  sendCallToLeaders(call, ringHost, requests, { writes: false }, (outcomes) => {
    const replies = outcomes.map(replyFromLeaderResult);
    const failed = replies.find((reply) => isError(reply) && firstLineOf(reply) !== WRONG_TYPE);
    if (failed !== undefined) return sink.settle((reply) => reply.raw(failed), 0, call);
    call.reads = new Map(
      replies.flatMap((value, i) => (isError(value) ? [] : [[keys[i] as number, bulkStringOf(value)]])),
    );
    const run: ReplyRenderer = () => {
      call.begin();
      runCommand(call, command);
    };
    const heldBytes = replies.reduce((sum, { length }) => sum + length, 0);
    sink.settle(withReplyMemoryAccounting(heldBytes, run), 0, call);
  });
}
