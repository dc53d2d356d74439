/** Describes the requests to the leaders that `transaction-plan.ts` has chosen, and builds the reply of EXEC. */
import { asciiBytes } from '@torc/base/bytes';
import { EXEC_ABORT } from '../errors.ts';
import { runCommand } from '../run-command.ts';
import type { PublishedMessage } from '../pubsub/outbox.ts';
import { renderError, withReplyMemoryAccounting, withPubSubMessages, type ReplyRenderer } from '../render.ts';
import type { RingAccess, RequestOutcome } from '../ring-access.ts';
import { type TransactionCommand, encodeTransaction } from '../routing/wire-format.ts';
import {
  encodeErrorReply,
  messagesPublishedOnLeader,
  replyFromLeaderResult,
} from '../routing/reply-from-leader-result.ts';
import { elementsOf, isArray, isError, firstLineOf } from '../routing/reply-parsing.ts';
import type { HashRangeRequest, RequestRounds } from '../routing/send.ts';
import { joinReplies } from '../routing/split.ts';
import { scriptContextOfTransaction } from '../scripting/script-plan.ts';
import type { QueuedTransactionCall } from '../table/keys.ts';
import { OK_REPLY } from '../table/row.ts';
import type { Step, TransactionPlan } from './transaction-plan.ts';

const NOT_PUBLISHED = 'ERR the message was not sent, because a part of the transaction failed or may have failed';
const NOT_SENT = 'UNAVAILABLE the command was not run, because a part of the transaction failed or may have failed';

/** What one leader returned for its commands of the transaction. Both lists are indexed by command. */
interface LeaderResult {
  readonly replies: readonly Uint8Array[];
  readonly messages: ReadonlyMap<number, readonly PublishedMessage[]>;
  /** Whether the leader is known to have run and committed the commands. */
  readonly isCommitted: boolean;
  /** The error reply, if the leader has discarded the commands because of a limit or a fault. */
  readonly discardCause?: Uint8Array | undefined;
}

/** A hash range, and the commands for its leader. */
type Group = readonly [number, readonly TransactionCommand[]];

/** Maps a hash range to the result of its leader. */
type Replies = ReadonlyMap<number, LeaderResult>;

export function* transactionRounds(plan: TransactionPlan): RequestRounds<ReplyRenderer | Promise<ReplyRenderer>> {
  const { call, queue, rangeId, route, steps } = plan;
  if (call.node.probe.planted('message-leaves-before-commit')) publishEarly(plan);
  if (route === 'here') return joinedReply(plan, new Map());
  if (route === 'split') return joinedReply(plan, yield* additionsFirst(plan));
  const outcome = (yield requestsOf(plan, [[rangeId, groupsOf(steps).get(rangeId) ?? []]]))[0] as RequestOutcome;
  const reply = wholeReply(steps, outcome);
  if (isArray(reply) && steps.length < queue.length)
    return joinedReply(plan, new Map([[rangeId, leaderResultOf(reply, outcome, steps.length)]]));
  const render = withReplyMemoryAccounting(reply.length, (into) => into.raw(reply));
  render.hasFailed = isError(reply);
  return withPubSubMessages(render, call.session.outbox, messagesPublishedOnLeader(outcome));
}

function* additionsFirst(plan: TransactionPlan): RequestRounds<Replies> {
  const groups = [...groupsOf(plan.steps)];
  const adding = rangeIdsOf(plan.steps.filter(({ command }) => command.needsRoom));
  const writing = rangeIdsOf(plan.steps.filter(({ command }) => command.writes));
  if (writing.size === adding.size) return yield* resultsOf(plan, groups);
  const first = groups.filter(([rangeId]) => adding.has(rangeId));
  const rest = groups.filter(([rangeId]) => !adding.has(rangeId));
  const results = yield* resultsOf(plan, first);
  const failed = results.values().find(({ isCommitted }) => !isCommitted);
  if (failed === undefined) return new Map([...results, ...(yield* resultsOf(plan, rest))]);
  const error = failed.discardCause ?? encodeErrorReply(NOT_SENT);
  for (const [rangeId, group] of rest) {
    results.set(rangeId, { replies: group.map(() => error), messages: new Map(), isCommitted: false });
  }
  return results;
}

/** Yields the groups as one round, and returns the results of their leaders. */
function* resultsOf(plan: TransactionPlan, groups: readonly Group[]): RequestRounds<Map<number, LeaderResult>> {
  const outcomes = yield requestsOf(plan, groups);
  const results = new Map<number, LeaderResult>();
  for (const [i, [rangeId, { length }]] of groups.entries()) {
    const outcome = outcomes[i] as RequestOutcome;
    results.set(rangeId, leaderResultOf(replyFromLeaderResult(outcome), outcome, length));
  }
  return results;
}

function requestsOf({ call, position, queue, watched }: TransactionPlan, groups: readonly Group[]): HashRangeRequest[] {
  const { protocol } = call.reply;
  const sent = queue.filter((one) => 'parts' in one || one.command.loadsScript === true);
  const context = scriptContextOfTransaction(sent, position);
  return groups.map(([rangeId, group]) => ({ rangeId, body: encodeTransaction(watched, group, protocol, context) }));
}

async function joinedReply({ queue }: TransactionPlan, replies: Replies): Promise<ReplyRenderer> {
  const renders: ReplyRenderer[] = [];
  const isCommitted = [...replies.values()].every((one) => one.isCommitted);
  for (const one of queue) {
    if (!('parts' in one)) {
      const isSkipped = one.command.publishes === true && !isCommitted;
      renders.push(isSkipped ? renderError(NOT_PUBLISHED) : await runHere(one));
      continue;
    }
    const { call, command, parts, indexes } = one;
    const own = parts.map(({ rangeId }, i) => replies.get(rangeId)?.replies[indexes[i] as number] as Uint8Array);
    const reply = joinReplies(command, call.args, parts, own);
    const messages = parts.flatMap(({ rangeId }, i) => replies.get(rangeId)?.messages.get(indexes[i] as number) ?? []);
    const render: ReplyRenderer = (into) => into.raw(reply);
    render.heldBytes = reply.length;
    renders.push(withPubSubMessages(render, call.session.outbox, messages));
  }
  const bytes = renders.reduce((sum, { heldBytes = 0 }) => sum + heldBytes, 0);
  const renderAll = withReplyMemoryAccounting(bytes, (into) => {
    into.array(renders.length);
    for (const render of renders) render(into);
  });
  renderAll.hasFailed = !isCommitted;
  return renderAll;
}

/**
 * Runs a queued command that has no keys on this node. A command that involves the whole ring starts immediately. Any
 * other command runs later, when its reply is due to be written.
 */
function runHere({ call, command }: QueuedTransactionCall): ReplyRenderer | Promise<ReplyRenderer> {
  const ringHost = call.ringHost as RingAccess;
  if (command.onRing !== undefined) return command.onRing(call, ringHost.ring, ringHost);
  return () => {
    call.begin();
    const beganMs = call.server.clock.monotonicMs();
    runCommand(call, command);
    call.server.stats.ranQueued(command, call, beganMs);
  };
}

/** The planted bug: sends the transaction's messages before its commands have run. */
function publishEarly({ queue }: TransactionPlan): void {
  for (const { call, command } of queue) {
    if (command.publishes !== true) continue;
    call.node.broker.publish({ kind: 'channel', channel: call.copy(1), payload: call.copy(2) });
  }
}

function rangeIdsOf(steps: readonly Step[]): Set<number> {
  return new Set(steps.flatMap(({ parts }) => parts.map(({ rangeId }) => rangeId)));
}

/** Groups the commands by hash range, keeping the order of the queue. */
function groupsOf(steps: readonly Step[]): Map<number, TransactionCommand[]> {
  const groups = new Map<number, TransactionCommand[]>();
  for (const { call, parts, indexes } of steps) {
    for (const { rangeId, picks } of parts) {
      const group = groups.getOrInsert(rangeId, []);
      indexes.push(group.length);
      group.push({ args: call.args, db: call.db, picks });
    }
  }
  return groups;
}

/**
 * Returns the reply of a transaction whose keys are all in one slot. If the transaction ran but its reply was lost, the
 * reply is reconstructed, provided that every command is a write that always replies OK.
 */
function wholeReply(steps: readonly Step[], outcome: RequestOutcome): Uint8Array {
  const isKnown = outcome.outcome === 'done' && steps.every(({ call, command }) => command.isBlind(call.args));
  return isKnown ? asciiBytes(`*${steps.length}\r\n${OK_REPLY.repeat(steps.length)}`) : replyFromLeaderResult(outcome);
}

/** Splits one leader's reply into a reply per command. If the whole group failed, each command gets that error. */
function leaderResultOf(reply: Uint8Array, outcome: RequestOutcome, count: number): LeaderResult {
  const messages = Map.groupBy(messagesPublishedOnLeader(outcome), ({ step }) => step);
  if (isArray(reply)) return { replies: elementsOf(reply), messages, isCommitted: true };
  const text = firstLineOf(reply);
  const error = encodeErrorReply(text.replace(EXEC_ABORT, ''));
  return {
    replies: Array.from({ length: count }, () => error),
    messages,
    isCommitted: outcome.outcome === 'done',
    discardCause: text.startsWith(EXEC_ABORT) ? error : undefined,
  };
}
