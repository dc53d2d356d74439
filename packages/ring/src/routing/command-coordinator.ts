/**
 * Moves the requests that this node coordinates through their states (`request-state.ts`). Each is sent to its
 * partition's leader, and retried on the next leader after a failover. If its consistency level allows, it can instead
 * be served without a leader (`leaderless-requests.ts`).
 *
 * 1. A partition's commands are sent in arrival order. A command is sent only after the hints that this node held when
 *    the command arrived. If those are stuck, this order holds only for their keys (`hints/hint-barrier.ts`).
 * 2. If a leader may have run a command, its retries keep the request id and the timestamp of the first attempt. This
 *    ensures that no leader runs the command a second time.
 * 3. Every command ends once, and by its deadline (`request-deadline.ts`). On a timeout, a write that a leader may have
 *    received has an unknown outcome, and any other command is rejected.
 * 4. A command that follows another takes effect after it (`request-chain.ts`). Its deadline applies only once it is
 *    the first of its chain.
 * 5. The steps of transactions are exempt from rule 1, because hints and commands may be waiting for them.
 */
import { assert } from '@torc/base/assert';
import { REPLICATION_LIMITS } from '@torc/cluster/replication/codec/limits';
import type { RequestId } from '@torc/cluster/replication/messages';
import { EarliestDeadline } from '@torc/node/time/earliest-deadline';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { HintBarrier } from '../hints/hint-barrier.ts';
import { rejectedOutcome } from '../outcome.ts';
import { isClientCommand, isReplicaCountQuery, type RequestOutcome, type RoutedRequest } from '../request.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { type ForwardedResult, WAITS_FOR_DISK } from './command-codec.ts';
import type { CommandRun } from './forwarding-queues.ts';
import { HeldRequests } from './held-requests.ts';
import { LargeRequestFailures, type LargeRequestFailuresDeps } from './large-request-failures.ts';
import { LeaderWatch, type LeaderWatchDeps } from './leader-watch.ts';
import { LeaderlessRequests, type LeaderlessRequestsDeps } from './leaderless-requests.ts';
import { OpenRequests } from './open-requests.ts';
import { MAX_HOPS, type PartitionRoutingTable } from './partition-routing-table.ts';
import {
  insertIntoRequestChain,
  markAsRetry,
  markAsUnsent,
  removeFromRequestChain,
  RequestBatch,
  sendTimestampOfNextWriteInChain,
} from './request-chain.ts';
import { renewDeadline, timeToStartMs } from './request-deadline.ts';
import { delayOf } from './request-delay.ts';
import {
  ABANDONED,
  BEHIND_HINTS,
  failure,
  KEY_IN_DOUBT,
  lostInFailover,
  NO_LEADER,
  PARTITIONS_SPLIT_ERROR_MESSAGE,
  STUCK_SLOTS,
  TIMED_OUT,
  TOO_LARGE,
  unavailable,
  withSloppyAdvice,
} from './request-failures.ts';
import { enterState } from './request-state.ts';
import { RequestWithdrawals, type RequestWithdrawalsDeps } from './request-withdrawal.ts';
import type { TransactionHandler } from './transaction-handler.ts';

type PartDeps = LargeRequestFailuresDeps & LeaderlessRequestsDeps & LeaderWatchDeps & RequestWithdrawalsDeps;

export interface CommandCoordinatorDeps extends PartDeps, PickNodeDependencies<'deadlines'> {
  readonly routes: LeaderWatchDeps['routes'] & Pick<PartitionRoutingTable, 'heard' | 'demandOf'>;
  readonly hints: Pick<HintBarrier, keyof HintBarrier>;
  readonly bootId: number;
  readonly stamps: Pick<HybridTimestampSource, 'advance'>;
  transactions(): Pick<TransactionHandler, 'finish'>;
  /** Returns the run for the next command to a node, which may be this one. Results are passed to `onResult`. */
  runTo(node: number): CommandRun<RoutedRequest>;
  /** The distance from the command at `place` to the next one for the node, or 0 if they cannot share a message. */
  gapAfter(node: number, place: number): number;
  /** Reports that the partition's leader has been unresponsive for too long. */
  suspect(partition: number): void;
}

/** Numbers of clients' commands in progress, by the event that they wait for. */
export interface WaitingCommandCounts {
  leader: number;
  /** The delivery of this node's earlier hints. */
  hints: number;
  /** The end of an earlier command of their pipeline. */
  predecessor: number;
  /** The reply of a leader, or those of the replicas if there is none. */
  reply: number;
}

export class CommandCoordinator {
  readonly open: Pick<OpenRequests, 'size' | 'get' | 'isSaturatedFor' | 'oldestSent'>;
  readonly #deps: CommandCoordinatorDeps;
  readonly #open: OpenRequests;
  readonly #held: HeldRequests;
  readonly #watch: LeaderWatch;
  readonly #leaderless: LeaderlessRequests;
  readonly #withdrawals: RequestWithdrawals;
  readonly #largeFailures: LargeRequestFailures;
  readonly #expiry: EarliestDeadline;
  /** The requests that have become the first of their chains in this event-loop turn, and have yet to start. */
  readonly #due: RoutedRequest[] = [];
  /** A planted bug: requests are not limited, and a slow leader counts as a failed one. */
  readonly #ignoresLoad: boolean;
  /** Whether a request may have been open since the last tick. Only such a request can find its leader silent. */
  #isWatching = false;
  #count = 0;

  constructor(deps: CommandCoordinatorDeps) {
    const end = (request: RoutedRequest, outcome: RequestOutcome): void => this.#end(request, outcome);
    this.#deps = deps;
    this.#ignoresLoad = deps.probe.planted('routed-requests-unlimited');
    const open = (this.open = this.#open = new OpenRequests(this.#ignoresLoad));
    this.#held = new HeldRequests(deps.hints);
    const watch = (this.#watch = new LeaderWatch(deps, open, this.#ignoresLoad));
    const largeFailures = (this.#largeFailures = new LargeRequestFailures(deps));
    this.#leaderless = new LeaderlessRequests(deps, { open, watch, largeFailures, end });
    this.#withdrawals = new RequestWithdrawals(deps, { open, end });
    this.#expiry = new EarliestDeadline(deps.deadlines, () => this.#expire());
  }

  /** The requests that are waiting for a leader, by partition. */
  get held(): ReadonlyMap<number, unknown> {
    return this.#held.queues;
  }

  /** Whether a command is in progress in any of the selected partitions. `WAIT` does not count. */
  hasOpen(isSelected: (partition: number) => boolean): boolean {
    let isFound = false;
    this.#open.forEach((request) => (isFound ||= isSelected(request.partition) && !isReplicaCountQuery(request)));
    return isFound;
  }

  /** Takes time proportional to the number of open requests. */
  countWaiting(): WaitingCommandCounts {
    const counts = { leader: 0, hints: 0, predecessor: 0, reply: 0 };
    this.#open.forEach((request) => {
      if (isClientCommand(request)) counts[this.#waitReasonOf(request)] += 1;
    });
    return counts;
  }

  nextId(): RequestId {
    this.#count += 1;
    return { node: this.#deps.node, boot: this.#deps.bootId, count: this.#count };
  }

  run(request: RoutedRequest, partition: number): void {
    const { body, previous, role } = request;
    if (body.length > REPLICATION_LIMITS.changesBytes) return this.#refuse(request, TOO_LARGE);
    if (role === 'cross-slot' && this.#largeFailures.needsStuckSlots(request))
      return this.#refuse(request, unavailable(request, STUCK_SLOTS));
    const demand = this.#deps.routes.demandOf(partition, request.level);
    if ('impossible' in demand) return this.#refuse(request, rejectedOutcome('level-impossible', demand.impossible));
    this.#count += 1;
    request.count = this.#count;
    request.partition = partition;
    request.demand = demand;
    request.mayRunLeaderless = demand.leaderless !== undefined && body.length > 0 && role === 'command';
    request.afterHint = this.#deps.hints.serial;
    request.timeoutMs ||= request.deadlineMs - this.#deps.clock.monotonicMs();
    request.waitingSinceMs = request.deadlineMs - request.timeoutMs;
    this.#open.admit(request);
    this.#expiry.expireBy(request.deadlineMs);
    if (previous === undefined) return this.#start(request);
    insertIntoRequestChain(request, previous);
    this.#startWithPrevious(request);
  }

  /** See `RouterApi.onClientLeft`. */
  onClientLeft(): void {
    this.#withdrawals.onClientLeft();
  }

  /** See `RouterApi.mayFollow`. */
  mayFollow(request: RoutedRequest): boolean {
    if (request.state === 'ended' || request.next !== undefined) return false;
    return request.attempt === 0 || this.#gapAfter(request) > 0;
  }

  /** Records that a message has arrived from a node. */
  onMessage(node: number): void {
    if (this.#isWatching) this.#watch.onMessage(node);
  }

  /** Handles the result of a command from the node that it was sent to. */
  onResult(node: number, { attempt, count, kind, reply, leader }: ForwardedResult): void {
    const request = this.#open.get(count);
    if (kind === 'fetched') return request?.leaderless?.fetched(node, reply.length === 0 ? undefined : reply.view());
    if (request?.state !== 'sent' || request.at !== node || request.attempt !== attempt) return;
    switch (kind) {
      case 'answered':
        this.#watch.onAnswered(node, request);
        return this.#endInOrder(request, { outcome: 'answered', reply, disks: request.demand.disks });
      case 'done':
        return this.#endInOrder(request, { outcome: 'done', disks: request.demand.disks });
      case 'unknown':
        return this.#endInOrder(request, lostInFailover(request));
      case 'left':
        markAsRetry(request, false);
        return this.#hold(request);
      case 'elsewhere':
        return this.#onRedirected(request, node, leader);
      case 'cross-slot':
      case 'behind':
        return this.#onReturned(request, kind === 'cross-slot');
      case 'in-doubt':
        return this.#onKeyInDoubt(request);
      case 'short':
        return this.#onTooFewReplicas(request);
      case 'running':
      case 'offered':
        return this.#onStillRunning(request, kind === 'running' && leader === WAITS_FOR_DISK);
      case 'withdrawn':
        if (!this.#withdrawals.onWithdrawn(request)) this.#hold(request);
        return;
      case 'pause-writes':
        // The router handles this kind.
        return;
    }
  }

  /** Requeues commands that did not fit the connection's send queue. */
  unsent(node: number, counts: readonly number[]): void {
    for (const count of counts) {
      const request = this.#open.get(count);
      if (request?.at === node) this.#hold(request);
      else request?.leaderless?.lost(node);
    }
  }

  /** Requeues the commands that were sent to a node whose connection was lost. */
  lost(node: number): void {
    this.#open.forEach((request) => {
      if (request.at === node) this.#abandonAttempt(request);
    });
    this.#leaderless.lost(node);
  }

  /** Retries the commands that are waiting for the partition's leader, because one may be available again. */
  retryHeld(partition: number): void {
    this.#held.release(
      partition,
      (request, isFirst) => this.#withdrawals.endIfAbandoned(request) || (isFirst && this.#sendToLeader(request)),
    );
  }

  /** Call when replication has restarted, which numbers the hints anew. */
  onRestart(): void {
    const { serial } = this.#deps.hints;
    this.#open.forEach((request) => (request.afterHint = serial));
  }

  onSplit(partitionOf: (rangeId: number) => number | undefined): void {
    const held = this.#held.takeAll();
    this.#open.forEach((request) => {
      const partition = partitionOf(request.rangeId);
      if (partition === undefined) this.#end(request, failure(request, PARTITIONS_SPLIT_ERROR_MESSAGE));
      else request.partition = partition;
    });
    for (const request of held) if (request.state === 'held') this.#held.add(request);
  }

  tick(nowMs: number): void {
    const withdrawals = this.#withdrawals;
    this.#open.tick(nowMs, this.#watch.tick(nowMs));
    this.#isWatching = this.#open.size > 0;
    if (!this.#isWatching && this.#held.queues.size === 0) return this.#watch.forgetAnswers();
    this.#open.forEach((request) => {
      const { state } = request;
      if (state !== 'awaiting-hints' && !(state === 'deferred' && withdrawals.endsDeferral(request, nowMs))) return;
      enterState(request, 'ready');
      this.#start(request);
    });
    withdrawals.review(nowMs);
    const silent = this.#watch.review(nowMs, this.#abandonAttempt);
    // Iterate over a copy, because the queue of a partition is added again if a request cannot proceed.
    const partitions = [...this.#held.queues.keys()];
    for (const partition of partitions) this.#held.release(partition, this.#tryRelease);
    for (const partition of silent) this.#deps.suspect(partition);
  }

  /** Advances the commands that were waiting for earlier ones, for hints, or for records to be fetched. */
  endTurn(nowMs: number): void {
    if (this.#withdrawals.isReviewDue) this.#withdrawals.review(nowMs);
    if (this.#leaderless.running.size > 0) this.#leaderless.advance(nowMs);
    if (this.#due.length > 0) {
      // A request that ends at once adds its successor to the list.
      for (const request of this.#due) if (request.state === 'ready') this.#start(request);
      this.#due.length = 0;
    }
    if (this.#held.behindHints.size > 0) this.#held.retryBehindHints(this.#retryHeld);
  }

  readonly #retryHeld = (partition: number): void => this.retryHeld(partition);

  readonly #tryRelease = (request: RoutedRequest, isFirst: boolean): boolean =>
    this.#withdrawals.endIfAbandoned(request) ||
    this.#handleWithoutLeader(request) ||
    (isFirst && this.#sendToLeader(request));

  #waitReasonOf(request: RoutedRequest): keyof WaitingCommandCounts {
    const { state, partition } = request;
    if (state === 'sent' || state === 'leaderless') return 'reply';
    if (state === 'following' || state === 'answered') return 'predecessor';
    if (this.#deps.routes.to(partition) === undefined) return 'leader';
    return request.hintedSlots !== undefined || this.#deps.hints.blocks(request) ? 'hints' : 'leader';
  }

  /** Takes a request out of the state `ready`. */
  #start(request: RoutedRequest): void {
    if (request.caller?.departure !== undefined && this.#withdrawals.endIfAbandoned(request)) return;
    const prefersReplicas = request.demand.leaderless?.isFallback === false;
    if (prefersReplicas && this.#leaderless.mayStopWaiting(request) && this.#runLeaderless(request)) return;
    if ((this.#held.queues.size === 0 || this.#held.isFirst(request)) && this.#sendToLeader(request)) return;
    if (!this.#handleWithoutLeader(request)) this.#hold(request);
  }

  /** Starts as many of the requests behind one that has just started as can go with it. */
  #startSuccessors({ next }: RoutedRequest): void {
    for (let later = next; later !== undefined && this.#startWithPrevious(later);) later = later.next;
  }

  /** Starts a request in the same way as its predecessor. Returns false if it must wait until that one has ended. */
  #startWithPrevious(request: RoutedRequest): boolean {
    const { previous } = request;
    if (previous === undefined || request.state !== 'following' || request.caller?.departure === 'left') return false;
    if (previous.leaderless !== undefined)
      return this.#leaderless.mayStopWaiting(request) && this.#leaderless.begin(request);
    const gap = previous.partition === request.partition ? this.#gapAfter(previous) : 0;
    if (gap === 0 || previous.at !== this.#destinationOf(request)) return false;
    const batch = (previous.batch ??= new RequestBatch(previous));
    if (!batch.hasRoomFor(request)) return false;
    // The hint of a write that may have run has the timestamp of its sending, and could lose to the earlier write.
    if (request.writes && batch.writes(request.keys)) request.mayRunLeaderless = false;
    batch.add(request);
    request.batch = batch;
    renewDeadline(request, 'sent-with-predecessor', previous.sentMs);
    this.#send(request, previous.at as number, gap);
    return true;
  }

  /** The `gap` of a command that follows this request now, or 0 if they cannot be sent together. */
  #gapAfter({ at, place, state }: RoutedRequest): number {
    return at === undefined || state === 'ended' ? 0 : this.#deps.gapAfter(at, place);
  }

  /** Sends a request to the leader. Returns false if it must keep waiting, as when no leader is known or reachable. */
  #sendToLeader(request: RoutedRequest): boolean {
    const to = this.#destinationOf(request);
    if (to === undefined) return false;
    request.batch = undefined;
    this.#send(request, to, 0);
    if (request.next !== undefined) this.#startSuccessors(request);
    return true;
  }

  /** The node to which the request may be sent now, if any. */
  #destinationOf(request: RoutedRequest): number | undefined {
    const { afterHint, partition, role } = request;
    // A request whose consistency level is local to this data centre is not sent to the leader. The majority that
    // commits the leader's writes may include no replica in this data centre. Instead, the request waits until this
    // node can serve it directly from the replicas.
    if (request.mayRunLeaderless && request.demand.leaderless?.isSloppy === false) return undefined;
    const to = this.#deps.routes.to(partition);
    if (to === undefined || afterHint === 0 || role === 'transaction-step') return to;
    if (!this.#deps.hints.blocks(request)) return to;
    this.#held.behindHints.add(partition);
    return undefined;
  }

  #send(request: RoutedRequest, to: number, gap: number): void {
    const { counts, node } = this.#deps;
    const { delay, isRetry, writes } = request;
    enterState(request, 'sent');
    assert(!writes || !isRetry || request.firstSentStamp > 0, 'rule 2: a retry has its first timestamp');
    assert(request.previous?.at === (gap === 0 ? undefined : to), 'rule 4: a leader has a prefix of a chain');
    if (request.role === 'cross-slot') this.#noteHintedSlots(request);
    if (request.attempt === 0 && isClientCommand(request))
      counts.routed(writes ? 'write' : 'read', to === node ? 'here' : 'forwarded');
    if (writes && !isRetry) request.firstSentStamp = this.#deps.stamps.advance();
    else if (!writes && isRetry) request.firstSentStamp = sendTimestampOfNextWriteInChain(request);
    const isStalled = isReplicaCountQuery(request);
    if (delay !== undefined || isStalled) this.#restartAttempt(request, isStalled);
    request.at = to;
    request.gap = gap;
    request.attempt += 1;
    const run = this.#deps.runTo(to);
    request.place = run.nextPlace;
    request.sentMs = run.sentMs;
    request.withinMs = timeToStartMs(request, request.sentMs);
    run.add(request);
  }

  #noteHintedSlots(request: RoutedRequest): void {
    const slots = this.#deps.hints.blockedSlots(request.afterHint);
    delayOf(request).hintedSlots = slots.length === 0 ? undefined : slots;
  }

  /** Times a request anew that has just been sent, or reported as running. */
  #restartAttempt(request: RoutedRequest, isStalled: boolean): void {
    const delay = delayOf(request);
    this.#open.setStalled(request, isStalled);
    delay.unansweredMs = 0;
    // A withdrawal may have been lost, or have found the command between two queues.
    delay.withdrawal = undefined;
  }

  /** Serves or rejects a command for which no leader is available. Returns false if it should keep waiting. */
  #handleWithoutLeader(request: RoutedRequest): boolean {
    if (this.#leaderless.mayStopWaiting(request) && this.#runLeaderless(request)) return true;
    const rejection = this.#leaderless.rejectionOf(request);
    if (rejection !== undefined) this.#end(request, rejection);
    return rejection !== undefined;
  }

  /** Starts to serve a request without the leader, and its successors too. Returns false if that is not possible. */
  #runLeaderless(request: RoutedRequest): boolean {
    if (!this.#leaderless.begin(request)) return false;
    this.#startSuccessors(request);
    return true;
  }

  /** `leader` is the leader that `node` knows, or 0. A node that names itself has received the request too late. */
  #onRedirected(request: RoutedRequest, node: number, leader: number): void {
    const { clock, routes } = this.#deps;
    const { attempt, partition, sentMs, withinMs } = request;
    const nowMs = clock.monotonicMs();
    if (leader !== node) delayOf(request).hasLeaderReported = false;
    else if (nowMs >= sentMs + withinMs && isClientCommand(request) && !this.#ignoresLoad)
      renewDeadline(request, 'late', nowMs);
    routes.heard(partition, leader, node);
    this.#hold(request);
    if (leader !== 0 && attempt <= MAX_HOPS) this.retryHeld(partition);
  }

  #onReturned(request: RoutedRequest, crossesSlots: boolean): void {
    if (crossesSlots) request.role = 'cross-slot';
    if (crossesSlots) request.mayRunLeaderless = false;
    markAsUnsent(request);
    if (request.state === 'following') return;
    if (request.hintedSlots !== undefined) return this.#awaitOtherHints(request);
    this.#hold(request);
    this.retryHeld(request.partition);
  }

  /** Waits for hints in other slots, with a separate deadline, because each retry may renew `deadlineMs`. */
  #awaitOtherHints(request: RoutedRequest): void {
    const hintDeadlineMs = (delayOf(request).hintDeadlineMs ??= request.deadlineMs);
    if (this.#deps.clock.monotonicMs() < hintDeadlineMs) enterState(request, 'awaiting-hints');
    else this.#end(request, failure(request, BEHIND_HINTS));
  }

  /** Acts as if the partition had no leader, but only for this command, and without starting an election. */
  #onKeyInDoubt(request: RoutedRequest): void {
    const mustWait = request.mayRunLeaderless && this.#leaderless.isInFlight(request);
    if (request.previous !== undefined || mustWait) return this.#hold(request);
    markAsUnsent(request);
    if (this.#withdrawals.endIfAbandoned(request) || this.#runLeaderless(request)) return;
    this.#end(request, failure(request, KEY_IN_DOUBT));
  }

  /**
   * Handles a request that the leader did not run, because too few followers are caught up for its consistency level.
   * If enough followers are reachable, the request is queued again, since they will catch up quickly. It is also queued
   * again if an earlier attempt may have run. Otherwise it is rejected.
   */
  #onTooFewReplicas(request: RoutedRequest): void {
    const { demand, level } = request;
    const isReachable = (node: number): boolean => this.#deps.routes.isReachable(node);
    const mayCatchUp = demand.beyond.every(({ nodes, count }) => nodes.filter(isReachable).length >= count);
    if (mayCatchUp || request.isRetry) return this.#hold(request);
    const text = `level ${level} requires ${demand.disks} replicas, but fewer can be reached; nothing was written`;
    this.#end(request, rejectedOutcome('unavailable', text));
  }

  #onStillRunning(request: RoutedRequest, waitsForDisk: boolean): void {
    // Commands that wait for the disk still count against the request window, which limits the backlog.
    this.#restartAttempt(request, !waitsForDisk);
    renewDeadline(request, 'running', this.#deps.clock.monotonicMs());
  }

  /** Makes a request wait, and with it those that were sent behind it. */
  #hold(request: RoutedRequest): void {
    this.#open.setStalled(request, true);
    markAsUnsent(request);
    if (request.state === 'following') return;
    enterState(request, 'held');
    this.#held.add(request);
  }

  /** Stops waiting for the node to which the request was sent. That node may have run it, or may still start it. */
  readonly #abandonAttempt = (request: RoutedRequest): void => {
    markAsRetry(request, true);
    this.#hold(request);
  };

  #endInOrder(request: RoutedRequest, outcome: RequestOutcome): void {
    if (request.previous === undefined) return this.#end(request, outcome);
    enterState(request, 'answered');
    delayOf(request).outcome = outcome;
  }

  /** Ends a request, and the following ones whose results have waited for it. */
  #end(request: RoutedRequest, outcome: RequestOutcome): void {
    let first = this.#endOne(request, outcome);
    while (first?.delay?.outcome !== undefined) first = this.#endOne(first, first.delay.outcome);
    if (first === undefined) return;
    this.#expiry.expireBy(first.deadlineMs);
    if (first.state !== 'following') return;
    enterState(first, 'ready');
    if (first.delay !== undefined) first.delay.unansweredMs = 0;
    this.#due.push(first);
    this.#deps.wake();
  }

  /** Returns the request that has become the first of its chain, if any. */
  #endOne(request: RoutedRequest, outcome: RequestOutcome): RoutedRequest | undefined {
    enterState(request, 'ended');
    this.#open.remove(request, outcome.outcome === 'answered');
    if (this.#open.size === 0) this.#isWatching = false;
    if (request.leaderless !== undefined) this.#leaderless.onEnded(request);
    if (request.role === 'cross-slot') this.#deps.transactions().finish(request, outcome, this.#deliver);
    else this.#deliver(request, outcome);
    const { previous, next } = request;
    if (previous === undefined && next === undefined) return undefined;
    removeFromRequestChain(request);
    if (next !== undefined) this.#updateSuccessor(request, next, outcome);
    return previous === undefined ? next : undefined;
  }

  /** Updates the successor of a request that has ended, as if it had only now arrived. */
  #updateSuccessor(ended: RoutedRequest, next: RoutedRequest, { outcome }: RequestOutcome): void {
    const hadLeader = ended.leaderless === undefined;
    next.afterHint = Math.max(next.afterHint, hadLeader ? ended.afterHint : this.#deps.hints.serial);
    const hasSucceeded = outcome === 'answered' || outcome === 'done';
    // After a failure, the successor gets more time only if it may still be served without a leader.
    if (next.state === 'answered' || !(hasSucceeded || next.mayRunLeaderless)) return;
    const nowMs = this.#deps.clock.monotonicMs();
    renewDeadline(next, hasSucceeded && hadLeader ? 'predecessor-answered' : 'predecessor-ended', nowMs);
    if (hasSucceeded) next.waitingSinceMs = nowMs;
  }

  /** Ends a request that has not been admitted. */
  #refuse(request: RoutedRequest, outcome: RequestOutcome): void {
    enterState(request, 'ended');
    this.#deliver(request, outcome);
  }

  readonly #deliver = (request: RoutedRequest, outcome: RequestOutcome): void => {
    if (isClientCommand(request) && outcome !== ABANDONED) this.#deps.counts.ended(request.writes, outcome);
    if (outcome.outcome === 'unknown' || (outcome.outcome === 'rejected' && outcome.code === 'unavailable'))
      this.#largeFailures.onFailed(request);
    request.onEnd(outcome);
  };

  #expire(): void {
    const nowMs = this.#deps.clock.monotonicMs();
    this.#open.forEach((request) => {
      if (request.previous !== undefined) return;
      if (request.deadlineMs <= nowMs && this.#watch.hasMetStall(request, nowMs))
        renewDeadline(request, 'stall-warning', nowMs);
      if (request.deadlineMs > nowMs) this.#expiry.expireBy(request.deadlineMs);
      else if (request.mayHaveWritten) this.#end(request, TIMED_OUT);
      else this.#end(request, unavailable(request, withSloppyAdvice(NO_LEADER, request.level)));
    });
  }
}
