/** Runs one attempt of a blocking command: on this node if it is standalone, and otherwise at the keys' leader. */
import { RoutedRequestWithCallback, type RequestOutcome, type RequestRole } from '@torc/ring/request';
import { runInBackground } from '@torc/storage/background-errors';
import type { Call } from '../call.ts';
import type { WaitingCall } from '../command-waits.ts';
import type { BlockingWatch, Command } from '../command.ts';
import { execute } from '../execute.ts';
import { renderException, type ReplyRenderer } from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import { blockingReadLevelIn, writeLevelIn } from '../routing/levels.ts';
import { encodeBlockingCommandAttempt, leaderExecutionTimeUsOf } from '../routing/wire-format.ts';
import { appendBlockingRetryArgs } from '../routing/empty-attempt.ts';
import { leaderReplyOrRebuiltAfterFailover } from '../routing/reply-from-leader-result.ts';
import { recordWriteForWaitCommand } from '../routing/send.ts';
import type { Session } from '../session.ts';

export interface BlockingAttemptResult {
  /** The RESP reply. It is valid only during the callback that receives it. */
  readonly reply: Uint8Array;
  /** The log batch that must be committed before the reply is sent; 0 for none. */
  readonly waitBatch: number;
  /** The time for which the command ran. */
  readonly tookUs: number;
}

/** Receives `undefined` if the attempt was abandoned before it had any effect. */
export type BlockingAttemptCallback = (result: BlockingAttemptResult | undefined) => void;

/** `call` has a session of its own. `onResult` is called in the turn in which the command has run. */
export function tryBlockingCommandLocally(
  call: Call,
  command: Command,
  onResult: BlockingAttemptCallback,
  resumed?: WaitingCall,
): void {
  const { reply, server } = call;
  const beganMs = server.clock.monotonicMs();
  reply.end = 0;
  call.begin();
  const waiting = execute(call, command, resumed);
  call.forgetLargeValues();
  if (waiting !== undefined) {
    waiting.onResume = () => resumeLocally(call, command, onResult, waiting);
    return;
  }
  appendBlockingRetryArgs(call, command);
  const tookUs = (server.clock.monotonicMs() - beganMs + (resumed?.workedMs ?? 0)) * 1000;
  onResult({ reply: reply.bytes.subarray(0, reply.end), waitBatch: call.waitBatch, tookUs });
}

/** Resumes a delayed attempt, or abandons it if its call has ended or the node has become a ring meanwhile. */
function resumeLocally(call: Call, command: Command, onResult: BlockingAttemptCallback, waiting: WaitingCall): void {
  if (call.session.closing || call.ringHost !== undefined) {
    waiting.cancel();
    onResult(undefined);
  } else tryBlockingCommandLocally(call, command, onResult, waiting);
}

/** `call` has a session of its own. A watch reads only committed data. */
export function tryWatch(call: Call, watch: BlockingWatch, isLast: boolean, onResult: BlockingAttemptCallback): void {
  const { reply, server } = call;
  const finish = (render: ReplyRenderer | undefined): void => {
    reply.end = 0;
    if (render === undefined) reply.value(null);
    else render(reply);
    onResult({ reply: reply.bytes.subarray(0, reply.end), waitBatch: 0, tookUs: 0 });
  };
  const finished = watch.attempt(isLast).then(finish, (error: unknown) => finish(renderException(error)));
  void runInBackground(server.clock, finished);
}

export interface BlockingCommandRoute {
  readonly ringHost: RingAccess;
  readonly rangeId: number;
  readonly role: RequestRole;
  /** The client's session. */
  readonly session: Session;
}

/**
 * Routes an attempt, even if this node is the leader. It then has a request id, so it runs once and keeps its reply
 * in a failover.
 */
export function tryBlockingCommandAtLeader(
  { args, db, node, origin, reply }: Call,
  command: Command,
  { ringHost: { leaders, ring }, rangeId, role, session }: BlockingCommandRoute,
  onResult: BlockingAttemptCallback,
): void {
  const { writes } = command;
  const body = encodeBlockingCommandAttempt(args, db, reply.protocol, origin.isWoken);
  const onEnd = (outcome: RequestOutcome): void => {
    if (writes) recordWriteForWaitCommand(session, rangeId, outcome);
    const tookUs = outcome.outcome === 'answered' ? leaderExecutionTimeUsOf(outcome.reply) : 0;
    onResult({ reply: leaderReplyOrRebuiltAfterFailover(command, { args }, outcome), waitBatch: 0, tookUs });
  };
  const head = {
    rangeId,
    body,
    writes,
    level: writes ? writeLevelIn({ node, session }, db) : blockingReadLevelIn({ node, session }, db),
    role,
    caller: session,
  } as const;
  leaders.run(new RoutedRequestWithCallback(head, ring.monotonicMs() + ring.options.deadlineMs, onEnd));
}
