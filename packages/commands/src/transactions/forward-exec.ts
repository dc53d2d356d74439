/**
 * EXEC on a ring.
 *
 * 1. If all keys, including the watched ones, are in one slot or in one unsharded database, the transaction runs
 *    atomically on their leader.
 * 2. Otherwise, if the user has allowed it (`maySplitTransaction`), no key is watched and every command can run
 *    independently (`isSeparable`), each partition runs its own commands in order. That is not atomic. If some
 *    partitions only delete or expire keys, those that add data go first. Unless they all commit, the others are
 *    skipped, so that a value that moves between two keys is not lost.
 * 3. Commands without keys run on this node, after the leaders have replied. PUBLISH therefore sends its message
 *    after the commit. It is skipped unless every leader has confirmed its part.
 * 4. The commands of rules 2 and 3 cannot roll back the others, so their limits are checked before anything is sent.
 * 5. Any other transaction runs atomically across its slots and databases (`../cross-slot`). It cannot lock a whole
 *    database, so a DBSIZE that follows its writes to that database is treated as a command without keys.
 */
import { asciiBytes } from '@torc/base/bytes';
import { groupBy } from '@torc/base/group-by';
import type { RequestBudget, RequestOutcome } from '@torc/ring/request';
import { runInBackground } from '@torc/storage/background-errors';
import type { Call } from '../call.ts';
import type { Command, CommandForwardingContext } from '../command.ts';
import { EXEC_ABORT, errorReplyOfException } from '../errors.ts';
import { requirePublishable } from '../pubsub/publish.ts';
import { canRunAcrossSlots, supportsCrossSlotCommands } from '../cross-slot/support.ts';
import { databasesOf } from '../routing/levels.ts';
import { maySplitTransaction, routeOfTransaction, routeWithAllKeys } from '../routing/multi-slot-route.ts';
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
import { copyCallArgsWithSession } from '../routing/forward.ts';
import {
  HashRangeOfKeysFinder,
  isCrossSlotProblem,
  isUnshardedDatabase,
  mustRunOnPartitionLeaders,
  withCrossSlotAdvice,
} from '../routing/shared-hash-range.ts';
import {
  encodeErrorReply,
  longestLeaderTimeUsOf,
  messagesPublishedOnLeader,
  replyFromLeaderResult,
} from '../routing/reply-from-leader-result.ts';
import { elementsOf, isArray, isError, firstLineOf } from '../routing/reply-parsing.ts';
import { type ForwardedRequestSettings, requestSettingsOf, sendRequestsToLeaders } from '../routing/send.ts';
import { joinReplies, type PerLeaderCommandPart, splitByPartition } from '../routing/split.ts';
import { scriptContextOfTransaction } from '../scripting/forward-script.ts';
import { type QueuedTransactionCall, queuedTransactionCalls } from '../table/keys.ts';
import { OK_REPLY } from '../table/row.ts';
import type { WatchedKey } from '../transaction.ts';

const NOT_PUBLISHED = 'ERR the message was not sent, because a part of the transaction failed or may have failed';
const NOT_SENT = 'UNAVAILABLE the command was not run, because a part of the transaction failed or may have failed';

const NO_SINGLE_LEADER = `${EXEC_ABORT}ERR a queued command uses all keys of a database that has since been sharded`;

/** A command of the transaction that is forwarded to the leaders of its keys. */
interface Step extends QueuedTransactionCall {
  /**
   * The command split by partition, because its keys may have different leaders. `indexes[i]` is the position of
   * `parts[i]` among the commands sent to the same leader.
   */
  parts: readonly PerLeaderCommandPart[];
  readonly indexes: number[];
}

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

export function forwardExec(call: Call, ringHost: RingAccess, { sink }: CommandForwardingContext): void {
  const caller = copyCallArgsWithSession(call);
  new ForwardedExec(call, ringHost, (render, tookUs) => sink.settle(render, tookUs, caller)).start(sink.budget);
}

class ForwardedExec {
  readonly #call: Call;
  readonly #ringHost: RingAccess;
  readonly #settle: (render: ReplyRenderer) => void;
  readonly #watched: readonly WatchedKey[];
  readonly #maySplit: boolean;
  #queue: readonly (Step | QueuedTransactionCall)[];
  #steps: readonly Step[];
  #settings: ForwardedRequestSettings;
  /** A ring position in the transaction's slot. */
  #position = 0;
  /** The execution time at the leaders. Of requests that ran at the same time, the slowest counts. */
  #tookUs = 0;

  constructor(call: Call, ringHost: RingAccess, settle: (render: ReplyRenderer, tookUs: number) => void) {
    this.#call = call;
    this.#ringHost = ringHost;
    this.#settle = (render) => settle(render, this.#tookUs);
    this.#watched = call.session.transaction?.watched ?? [];
    this.#queue = queuedTransactionCalls(call).map((one) =>
      runsAtLeader(one) ? { ...one, parts: [], indexes: [] } : one,
    );
    this.#steps = this.#queue.filter((one) => 'parts' in one);
    const writes = this.#steps.some(({ command }) => command.writes);
    this.#settings = requestSettingsOf(call, ringHost, { writes, databases: () => this.#databases() });
    this.#maySplit = this.#watched.length === 0 && maySplitTransaction(call, this.#settings.level, this.#databases());
    call.session.transaction = undefined;
    if (call.node.probe.planted('message-leaves-before-commit')) this.#publishEarly();
  }

  /** The budget applies only if the transaction is not split. */
  start(budget: RequestBudget | undefined): void {
    if (this.#queue.some(lacksLeader)) return this.#settle(renderError(NO_SINGLE_LEADER));
    let place = this.#findPlace();
    if (isCrossSlotProblem(place.problem) && this.#detachCounts()) place = this.#findPlace();
    const steps = this.#steps;
    this.#position = place.position;
    const isCrossSlot = isCrossSlotProblem(place.problem) && this.#runsAcrossSlots();
    if (isCrossSlot) this.#settings = { ...this.#settings, role: 'cross-slot' };
    const [rangeId, problem] = [place.rangeId, isCrossSlot ? undefined : place.problem];
    const excess = limitErrorOf(problem === undefined ? this.#queue.filter((one) => !('parts' in one)) : this.#queue);
    if (excess !== undefined) return this.#settle(renderError(excess));
    if (problem !== undefined) return this.#sendSeparately(problem);
    if (rangeId === undefined) return this.#answerLater(new Map());
    for (const step of steps) step.parts = [{ rangeId, picks: undefined }];
    this.#settings = { ...this.#settings, budget };
    this.#send([[rangeId, groupsOf(steps).get(rangeId) ?? []]], ([outcome]) => {
      const reply = wholeReply(steps, outcome as RequestOutcome);
      if (isArray(reply) && steps.length < this.#queue.length) {
        return this.#answerLater(new Map([[rangeId, leaderResultOf(reply, outcome as RequestOutcome, steps.length)]]));
      }
      const render = withReplyMemoryAccounting(reply.length, (into) => into.raw(reply));
      render.hasFailed = isError(reply);
      this.#settle(
        withPubSubMessages(render, this.#call.session.outbox, messagesPublishedOnLeader(outcome as RequestOutcome)),
      );
    });
  }

  #findPlace(): HashRangeOfKeysFinder {
    const steps = this.#steps;
    const place = new HashRangeOfKeysFinder(this.#ringHost.leaders);
    for (const { key } of this.#watched) place.addPosition(key.bucket, key.position);
    for (const { call, command } of steps) place.addKeys(call, command);
    // A script without declared keys runs with the other commands, or in slot 0 if they have no keys either.
    for (const { call, command } of steps) if (command.script !== undefined) place.addPosition(call.db, place.position);
    return place;
  }

  /** Lets DBSIZE run after a simple transaction that is not split (rule 5). Returns whether it has a DBSIZE. */
  #detachCounts(): boolean {
    const steps = this.#steps;
    if (this.#maySplit || this.#watched.length > 0 || this.#ringHost.multiOverSlots === 'refuse') return false;
    if (!steps.every(({ call, command }) => command.isSeparable(call.args))) return false;
    const counts = new Set<QueuedTransactionCall>();
    const writtenLater = new Set<number>();
    for (const step of steps.toReversed()) {
      const { call, command } = step;
      if (command.writes) writtenLater.add(call.db);
      else if (mayRunAfterTransaction(command) && !writtenLater.has(call.db)) counts.add(step);
    }
    if (counts.size === 0) return false;
    this.#queue = this.#queue.map((one) => (counts.has(one) ? { call: one.call, command: one.command } : one));
    this.#steps = steps.filter((step) => !counts.has(step));
    return true;
  }

  #databases(): number[] {
    const databases = new Set(this.#watched.map(({ key }) => key.bucket));
    for (const { call, command } of this.#steps) for (const db of databasesOf(call, command)) databases.add(db);
    return [...databases];
  }

  #runsAcrossSlots(): boolean {
    const [steps, watched] = [this.#steps, this.#watched];
    const commands = steps.map(({ call, command }) => ({ command, args: call.args }));
    if (routeOfTransaction(commands, this.#maySplit) !== 'cross-slot') return false;
    if (!watched.every(({ key }) => supportsCrossSlotCommands(this.#call, key.bucket))) return false;
    return steps.every(({ call, command }) => canRunAcrossSlots(call, command));
  }

  #sendSeparately(problem: string): void {
    const { leaders } = this.#ringHost;
    const { db } = this.#steps[0]?.call ?? this.#call;
    const refused = renderError(
      isCrossSlotProblem(problem)
        ? `${withCrossSlotAdvice(this.#call, problem, db)}; the transaction was not run`
        : problem,
    );
    const isSeparable = this.#steps.every(({ call, command }) => command.isSeparable(call.args));
    if (!this.#maySplit || !isSeparable) return this.#settle(refused);
    for (const step of this.#steps) {
      const parts = splitByPartition(step.call, step.command, leaders);
      if (typeof parts === 'string') return this.#settle(refused);
      step.parts = parts;
    }
    this.#sendAdditionsFirst([...groupsOf(this.#steps)]);
  }

  #sendAdditionsFirst(groups: readonly Group[]): void {
    const adding = rangeIdsOf(this.#steps.filter(({ command }) => command.needsRoom));
    const writing = rangeIdsOf(this.#steps.filter(({ command }) => command.writes));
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
      this.#queue.filter((one) => 'parts' in one || one.command.loadsScript === true),
      this.#position,
    );
    const requests = groups.map(([rangeId, group]) => ({
      rangeId,
      body: encodeTransaction(this.#watched, group, protocol, context),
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
    for (const one of this.#queue) {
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
    for (const { call, command } of this.#queue) {
      if (command.publishes !== true) continue;
      call.node.broker.publish({ kind: 'channel', channel: call.copy(1), payload: call.copy(2) });
    }
  }
}

/** Returns the reply of EXEC if the arguments of these commands exceed a limit. */
function limitErrorOf(queue: readonly QueuedTransactionCall[]): string | undefined {
  let publishedBytes = 0;
  try {
    for (const { call, command } of queue) {
      command.checkLimits?.(call);
      if (command.publishes === true) publishedBytes += requirePublishable(call, publishedBytes);
    }
    return undefined;
  } catch (error) {
    const text = errorReplyOfException(error);
    if (text === undefined) throw error;
    return EXEC_ABORT + text;
  }
}

function runsAtLeader({ call, command }: QueuedTransactionCall): boolean {
  return command.coversDatabase === true
    ? isUnshardedDatabase(call, call.db)
    : mustRunOnPartitionLeaders(call, command);
}

function mayRunAfterTransaction(command: Command): boolean {
  return command.coversDatabase === true && routeWithAllKeys(command, 'transaction') === 'split';
}

/** Whether the command could be queued only because its database had one leader, and that is no longer true. */
function lacksLeader({ call, command }: QueuedTransactionCall): boolean {
  return (
    command.coversDatabase === true &&
    routeWithAllKeys(command, 'transaction') === 'refused' &&
    !isUnshardedDatabase(call, call.db)
  );
}

function rangeIdsOf(steps: readonly Step[]): Set<number> {
  return new Set(steps.flatMap(({ parts }) => parts.map(({ rangeId }) => rangeId)));
}

/** Groups the commands by hash range, keeping the order of the queue. */
function groupsOf(steps: readonly Step[]): Map<number, TransactionCommand[]> {
  const groups = new Map<number, TransactionCommand[]>();
  for (const { call, parts, indexes } of steps) {
    for (const { rangeId, picks } of parts) {
      const group = groups.get(rangeId) ?? [];
      groups.set(rangeId, group);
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
  const messages = groupBy(messagesPublishedOnLeader(outcome), ({ step }) => step);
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
