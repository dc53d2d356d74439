/** Sends a transaction to the leaders that `transaction-plan.ts` has chosen, and builds the reply of EXEC. */
import { asciiBytes } from '@torc/base/bytes';
import type { RequestOutcome } from '@torc/ring/request';
import { runInBackground } from '@torc/storage/background-errors';
import type { Call } from '../call.ts';
import type { ReplySink } from '../command.ts';
import { EXEC_ABORT } from '../errors.ts';
import { runCommand } from '../run-command.ts';
import type { PublishedMessage } from '../pubsub/outbox.ts';
import {
  renderError,
  withReplyMemoryAccounting,
  withPubSubMessages,
  type ReplyRenderer,
  renderException,
} from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import { type TransactionCommand, encodeTransaction } from '../routing/wire-format.ts';
import { copyCallArgsWithSession, refuse } from '../routing/forward.ts';
import {
  encodeErrorReply,
  longestLeaderTimeUsOf,
  messagesPublishedOnLeader,
  replyFromLeaderResult,
} from '../routing/reply-from-leader-result.ts';
import { elementsOf, isArray, isError, firstLineOf } from '../routing/reply-parsing.ts';
import { type ForwardedRequestSettings, deadlineOf, sendRequestsToLeaders } from '../routing/send.ts';
import { joinReplies } from '../routing/split.ts';
import { scriptContextOfTransaction } from '../scripting/forward-script.ts';
import type { QueuedTransactionCall } from '../table/keys.ts';
import { OK_REPLY } from '../table/row.ts';
import { type Step, TransactionPlan } from './transaction-plan.ts';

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

export function forwardExec(call: Call, ringHost: RingAccess, sink: ReplySink): void {
  const plan = new TransactionPlan(call, ringHost);
  call.session.transaction = undefined;
  if (plan.route === 'refused') refuse(call, sink, plan.error);
  else new ForwardedExec(call, ringHost, plan, sink).start();
}

class ForwardedExec {
  readonly #call: Call;
  readonly #ringHost: RingAccess;
  readonly #plan: TransactionPlan;
  readonly #settle: (render: ReplyRenderer) => void;
  readonly #settings: ForwardedRequestSettings;
  /** The execution time at the leaders. Of requests that ran at the same time, the slowest counts. */
  #tookUs = 0;

  constructor(call: Call, ringHost: RingAccess, plan: TransactionPlan, sink: ReplySink) {
    const { level, route, writes } = plan;
    const caller = copyCallArgsWithSession(call);
    this.#call = call;
    this.#ringHost = ringHost;
    this.#plan = plan;
    this.#settle = (render) => sink.settle(render, this.#tookUs, caller);
    const role = route === 'cross-slot' ? route : 'command';
    // The budget applies only if the transaction is not split.
    const budget = route === 'split' ? undefined : sink.budget;
    this.#settings = { session: call.session, writes, level, deadlineMs: deadlineOf(call, ringHost), role, budget };
    if (call.node.probe.planted('message-leaves-before-commit')) this.#publishEarly();
  }

  start(): void {
    const { rangeId, route, steps } = this.#plan;
    if (route === 'here') return this.#answerLater(new Map());
    if (route === 'split') return this.#sendAdditionsFirst([...groupsOf(steps)]);
    this.#send([[rangeId, groupsOf(steps).get(rangeId) ?? []]], ([outcome]) => {
      const reply = wholeReply(steps, outcome as RequestOutcome);
      if (isArray(reply) && steps.length < this.#plan.queue.length) {
        return this.#answerLater(new Map([[rangeId, leaderResultOf(reply, outcome as RequestOutcome, steps.length)]]));
      }
      const render = withReplyMemoryAccounting(reply.length, (into) => into.raw(reply));
      render.hasFailed = isError(reply);
      this.#settle(
        withPubSubMessages(render, this.#call.session.outbox, messagesPublishedOnLeader(outcome as RequestOutcome)),
      );
    });
  }

  #sendAdditionsFirst(groups: readonly Group[]): void {
    const adding = rangeIdsOf(this.#plan.steps.filter(({ command }) => command.needsRoom));
    const writing = rangeIdsOf(this.#plan.steps.filter(({ command }) => command.writes));
    const results = new Map<number, LeaderResult>();
    const answer = (): void => this.#answerLater(results);
    if (writing.size === adding.size) return this.#collect(groups, results, answer);
    const first = groups.filter(([rangeId]) => adding.has(rangeId));
    const rest = groups.filter(([rangeId]) => !adding.has(rangeId));
    this.#collect(first, results, () => {
      const failed = [...results.values()].find(({ isCommitted }) => !isCommitted);
      if (failed === undefined) return this.#collect(rest, results, answer);
      const error = failed.discardCause ?? encodeErrorReply(NOT_SENT);
      for (const [rangeId, group] of rest) {
        results.set(rangeId, { replies: group.map(() => error), messages: new Map(), isCommitted: false });
      }
      answer();
    });
  }

  /** Sends the groups, and adds the results of their leaders to `results`. */
  #collect(groups: readonly Group[], results: Map<number, LeaderResult>, ended: () => void): void {
    this.#send(groups, (outcomes) => {
      for (const [i, [rangeId, { length }]] of groups.entries()) {
        const outcome = outcomes[i] as RequestOutcome;
        results.set(rangeId, leaderResultOf(replyFromLeaderResult(outcome), outcome, length));
      }
      ended();
    });
  }

  #send(groups: readonly Group[], ended: (outcomes: readonly RequestOutcome[]) => void): void {
    const { protocol } = this.#call.reply;
    const context = scriptContextOfTransaction(
      this.#plan.queue.filter((one) => 'parts' in one || one.command.loadsScript === true),
      this.#plan.position,
    );
    const requests = groups.map(([rangeId, group]) => ({
      rangeId,
      body: encodeTransaction(this.#plan.watched, group, protocol, context),
    }));
    sendRequestsToLeaders(this.#ringHost.leaders, this.#settings, requests, (outcomes) => {
      this.#tookUs += longestLeaderTimeUsOf(outcomes);
      ended(outcomes);
    });
  }

  #answerLater(replies: Replies): void {
    const settled = this.#answer(replies).then(this.#settle, (error: unknown) => this.#settle(renderException(error)));
    void runInBackground(this.#call.server.clock, settled);
  }

  async #answer(replies: Replies): Promise<ReplyRenderer> {
    const renders: ReplyRenderer[] = [];
    const isCommitted = [...replies.values()].every((one) => one.isCommitted);
    for (const one of this.#plan.queue) {
      if (!('parts' in one)) {
        const isSkipped = one.command.publishes === true && !isCommitted;
        renders.push(isSkipped ? renderError(NOT_PUBLISHED) : await this.#runHere(one));
        continue;
      }
      const { call, command, parts, indexes } = one;
      const own = parts.map(({ rangeId }, i) => replies.get(rangeId)?.replies[indexes[i] as number] as Uint8Array);
      const reply = joinReplies(command, call.args, parts, own);
      const messages = parts.flatMap(
        ({ rangeId }, i) => replies.get(rangeId)?.messages.get(indexes[i] as number) ?? [],
      );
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
  #runHere({ call, command }: QueuedTransactionCall): ReplyRenderer | Promise<ReplyRenderer> {
    if (command.onRing !== undefined) return command.onRing(call, this.#ringHost.ring, this.#ringHost);
    return () => {
      call.begin();
      const beganMs = call.server.clock.monotonicMs();
      runCommand(call, command);
      call.server.stats.ranQueued(command, call, beganMs);
    };
  }

  /** The planted bug: sends the transaction's messages before its commands have run. */
  #publishEarly(): void {
    for (const { call, command } of this.#plan.queue) {
      if (command.publishes !== true) continue;
      call.node.broker.publish({ kind: 'channel', channel: call.copy(1), payload: call.copy(2) });
    }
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
