/**
 * Tracks the commands that this node coordinates. Each is sent to its partition's leader, and retried on the next
 * leader after a failover. If its consistency level allows, a command can instead be served without a leader. A write
 * is then stored as a *hint*, which is delivered to the leader later.
 *
 * 1. A partition's commands are sent in arrival order. A command is sent only after the hints that this node held when
 *    the command arrived. If those are stuck, this order holds only for their keys (`hints/hint-barrier.ts`).
 * 2. If a leader may have run a command, its retries keep the request id and the timestamp of the first attempt. This
 *    ensures that no leader runs the command a second time.
 * 3. A write is stored as a hint only when no leader can start an earlier attempt of it any more. An attempt that
 *    started after the client got its reply would overwrite later writes.
 * 4. Every command completes by its deadline. On a timeout, a write that a leader may have received has an unknown
 *    outcome, and any other command is rejected.
 * 5. A leader that has sent a stall warning is not silent, so its commands are not sent elsewhere meanwhile.
 * 6. A command that follows another takes effect after it (`request-chain.ts`). Its deadline applies only once it is
 *    the first of its chain.
 * 7. The steps of transactions are exempt from rule 1, because hints and commands may be waiting for them.
 * 8. A command's timeout and its wait for a leader both start anew when it *makes progress*: its leader answers an
 *    older request, commits an older hint, or reports that the command is running or was queued for too long. The
 *    timeout of a leaderless command also restarts when older commands exhaust the turn's budget. Older work is finite,
 *    so a command that is stuck times out however many others succeed.
 * 9. A command whose client has left is not sent, and does not become a hint. If a leader has it, that leader is asked
 *    to withdraw it (`request-withdrawal.ts`).
 */
// oxlint-disable max-lines -- this is the one state machine of a request, and its transitions call each other
import { assert } from '@torc/base/assert';
import { SLOT_COUNT, slotOf } from '@torc/base/position';
import {
  type StallWarningTracker,
  estimateEventLoopStallMs,
  MAX_STALL_WARNING_DURATION_MS,
} from '@torc/cluster/failure/stall-warning-tracker';
import { REPLICATION_LIMITS } from '@torc/cluster/replication/codec/limits';
import type { RequestId } from '@torc/cluster/replication/messages';
import type { StageMemory } from '@torc/node/memory/stage-memory';
import type { ClientPatience } from '@torc/node/scheduling/client-patience';
import { EarliestDeadline } from '@torc/node/time/earliest-deadline';
import type { HintBarrier } from '../hints/hint-barrier.ts';
import type { LeaderlessCommand } from '../hints/leaderless-command.ts';
import {
  type CommandRunner,
  isReplicaCountQuery,
  type RoutedRequest,
  type RequestOutcome,
  unknownOutcome,
  isClientCommand,
} from '../request.ts';
import type { PeerWorkBudget } from '../pacing/peer-work-budget.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { rejectedOutcome } from '../outcome.ts';
import type { RequestOutcomeMetricLabel, RequestCounts } from './request-counts.ts';
import { type ForwardedResult, WAITS_FOR_DISK, type WithdrawalScope } from './command-codec.ts';
import {
  RequestBatch,
  canRunLeaderlessWithoutReordering,
  sendTimestampOfNextWriteInChain,
  insertIntoRequestChain,
  removeFromRequestChain,
  markAsUnsent,
} from './request-chain.ts';
import { LEADER_WAIT_MS, type PartitionRoutingTable } from './partition-routing-table.ts';
import { IncreasingIntegerKeyMap } from './increasing-integer-key-map.ts';
import { RecentTimeouts } from './recent-timeouts.ts';
import {
  ABANDONED,
  BEHIND_HINTS,
  KEY_IN_DOUBT,
  lostInFailover,
  NO_LEADER,
  NO_MAJORITY,
  PARTITIONS_SPLIT_ERROR_MESSAGE,
  STUCK_SLOTS,
  TIMED_OUT,
  TOO_LARGE,
  unavailable,
} from './request-failures.ts';
import { RequestWindow } from './request-window.ts';
import { abandonedOutcomeOf, departureReasonOf, scopeOf, withdrawalReasonOf } from './request-withdrawal.ts';
import type { TransactionHandler } from './transaction-handler.ts';
import { UnresponsiveLeaderDetector } from './unresponsive-leader-detector.ts';

/**
 * Maximum number of redirects that a command follows immediately. After that it waits for the next timer tick, because
 * two nodes may be redirecting to each other.
 */
const MAX_HOPS = 3;

/**
 * A command that is delayed by a long script has this much time left after each report from its leader. That is enough
 * for a failover.
 */
const EXTENSION_MS = 3000;

/** Maximum successive leaders whose reports extend a command's deadline. The command may be causing their failures. */
const MAX_REPORTING_LEADERS = 3;

/** A long turn that ended this recently may still delay commands, because its writes have yet to be committed. */
const RECENTLY_BUSY_MS = 1000;

export interface CommandCoordinatorDeps extends PickNodeDependencies<'clock' | 'deadlines' | 'probe'> {
  readonly counts: RequestCounts;
  readonly peerWork: Pick<PeerWorkBudget, 'attempt'>;
  readonly routes: Pick<
    PartitionRoutingTable,
    'to' | 'heard' | 'leaderOf' | 'hasLostLeader' | 'isReachable' | 'hasMajority' | 'demandOf' | 'replicasOf'
  >;
  readonly busy: Pick<StallWarningTracker, 'isBusy' | 'untilMs'>;
  readonly node: number;
  readonly bootId: number;
  /** Returns a hybrid logical clock timestamp above all those known to this node. */
  stamp(): number;
  readonly hints: Pick<HintBarrier, keyof HintBarrier>;
  /** The memory that large requests hold until they end. */
  readonly memory: Pick<StageMemory, 'isLarge' | 'waiterCount'>;
  runner(): Pick<CommandRunner, 'declaredKeys'>;
  transactions(): Pick<TransactionHandler, 'finish'>;
  /** The time that would be recorded as a command's send time if the command were forwarded to `node` now. */
  sendTimeMs(node: number): number;
  /**
   * Sends a command to a node, which may be this one, and sets its `place`. Its result is passed to
   * `CommandCoordinator.onResult`.
   */
  send(node: number, request: RoutedRequest, nowMs: number): void;
  /**
   * Asks the node that has the command to return it with the result `withdrawn`. It may send another result instead.
   */
  withdraw(node: number, request: RoutedRequest, scope: WithdrawalScope): void;
  readonly patience: ClientPatience;
  /** The distance from the command at `place` to the next one for the node, or 0 if they cannot share a message. */
  gapAfter(node: number, place: number): number;
  /** Schedules a call of `endTurn`. */
  wake(): void;
  /**
   * Prepares to serve a command without the leader. Returns `'never'` if only a leader can run the command, and
   * `'later'` if this node's store of hinted writes is unavailable at the moment.
   */
  prepareLeaderless(
    request: RoutedRequest,
    onEnd: (outcome: RequestOutcome) => void,
  ): LeaderlessCommand | 'never' | 'later';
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
  readonly #deps: CommandCoordinatorDeps;
  /** Requests in progress by sequence number, oldest first. */
  readonly #open = new IncreasingIntegerKeyMap<RoutedRequest>();
  /** The requests that are waiting for a leader, by partition, in order. */
  readonly held: Map<number, RoutedRequest[]> = new Map();
  /** The requests that are being served without a leader, in the order in which that began. */
  readonly #leaderless = new Set<RoutedRequest>();
  readonly #leaderTimeout = new UnresponsiveLeaderDetector();
  readonly #window = new RequestWindow();
  readonly #expiry: EarliestDeadline;
  /**
   * The partitions whose commands are waiting until this node's earlier hinted writes have been delivered to the
   * leader.
   */
  readonly #behindHints = new Set<number>();
  /** Commands across slots that wait for hints of other partitions. In `held`, they would block their own. */
  readonly #behindOtherHints: RoutedRequest[] = [];
  /** The requests that have become the first of their chains in this event-loop turn, and have yet to start. */
  readonly #due: RoutedRequest[] = [];
  /** The requests that have made way for newer ones, oldest first. */
  readonly #deferred = new Set<RoutedRequest>();
  /** For each node, the sequence number of the oldest request that it has answered since the last tick. */
  readonly #oldestAnswered = new Map<number, number>();
  /** Replica sets that had no leader. Partitions with the same replicas usually lose their leaders together. */
  readonly #outages = new RecentTimeouts();
  /** The slot sets of large commands across slots that have timed out. */
  readonly #stuckSlots = new RecentTimeouts();
  readonly #hasRoute = (partition: number): boolean => this.#deps.routes.to(partition) !== undefined;
  /** A planted bug: requests are not limited, and a slow leader counts as a failed one. */
  readonly #ignoresLoad: boolean;
  /** A planted bug: a leader does not learn that a client has left. */
  readonly #keepsAbandoned: boolean;
  #hasClientLeft = false;
  #count = 0;
  #stalledCount = 0;

  constructor(deps: CommandCoordinatorDeps) {
    this.#deps = deps;
    this.#ignoresLoad = deps.probe.planted('routed-requests-unlimited');
    this.#keepsAbandoned = deps.probe.planted('abandoned-command-starts');
    this.#expiry = new EarliestDeadline(deps.deadlines, () => this.#expire());
  }

  get open(): number {
    return this.#open.size;
  }

  /** See `RouterApi.isSaturatedFor`. */
  isSaturatedFor(oldest: RoutedRequest | undefined): boolean {
    if (this.#ignoresLoad) return false;
    return this.#window.isFilledBy(this.#open.size - (oldest?.isStalled === true ? 0 : this.#stalledCount));
  }

  /** Whether the partition has commands waiting for a leader. New commands must queue behind them. */
  holds(partition: number): boolean {
    return this.held.size > 0 && this.held.has(partition);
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

  #waitReasonOf(request: RoutedRequest): keyof WaitingCommandCounts {
    const { at, earlyOutcome, leaderless, partition } = request;
    if (leaderless !== undefined || (at !== undefined && earlyOutcome === undefined)) return 'reply';
    if (request.previous !== undefined) return 'predecessor';
    if (!this.#hasRoute(partition)) return 'leader';
    const awaitsOtherSlots = (request.hintedSlots?.length ?? 0) > 0;
    return awaitsOtherSlots || this.#deps.hints.blocks(request) ? 'hints' : 'leader';
  }

  /** Returns the id of the connection that sent the open request with this sequence number, or 0. */
  clientOf(count: number): number {
    return this.#open.get(count)?.client ?? 0;
  }

  nextId(): RequestId {
    this.#count += 1;
    return { node: this.#deps.node, boot: this.#deps.bootId, count: this.#count };
  }

  run(request: RoutedRequest, partition: number): void {
    if (request.body.length > REPLICATION_LIMITS.changesBytes) return this.#report(request, TOO_LARGE);
    if (request.role === 'cross-slot' && this.#needsStuckSlots(request))
      return this.#report(request, unavailable(request, STUCK_SLOTS));
    const demand = this.#deps.routes.demandOf(partition, request.level);
    if ('impossible' in demand) return this.#report(request, rejectedOutcome('level-impossible', demand.impossible));
    this.#count += 1;
    request.count = this.#count;
    request.partition = partition;
    request.demand = demand;
    request.mayRunLeaderless = demand.leaderless !== undefined && request.body.length > 0 && request.role === 'command';
    request.afterHint = this.#deps.hints.serial;
    request.timeoutMs ||= request.deadlineMs - this.#deps.clock.monotonicMs();
    request.waitingSinceMs = request.deadlineMs - request.timeoutMs;
    request.progressMs = this.#leaderTimeout.awakeMs;
    request.sentMs = request.progressMs;
    this.#open.add(request.count, request);
    this.#window.onStarted(request.count, this.#open.size);
    this.#expiry.expireBy(request.deadlineMs);
    if (request.previous === undefined) return this.#start(request);
    insertIntoRequestChain(request, request.previous);
    this.#startWithPrevious(request);
  }

  /** See `RouterApi.onClientLeft`. */
  onClientLeft(): void {
    this.#hasClientLeft = true;
    this.#deps.wake();
  }

  /** See `RouterApi.mayFollow`. */
  mayFollow(request: RoutedRequest): boolean {
    if (request.isFinished || request.next !== undefined) return false;
    return request.attempt === 0 || this.#gapAfter(request) > 0;
  }

  /**
   * The timestamp of the oldest write that was sent to a leader and is still unanswered. If the leader fails, that
   * write may be stored as a hint with the same timestamp.
   */
  get oldestSent(): number {
    let oldest = Number.POSITIVE_INFINITY;
    this.#open.forEach(({ firstSentStamp }) => {
      if (firstSentStamp > 0) oldest = Math.min(oldest, firstSentStamp);
    });
    return oldest;
  }

  /** Records that a message has arrived from a node. */
  onMessage(node: number): void {
    this.#leaderTimeout.onMessage(node);
  }

  /** Handles the result of a command from the node that it was sent to. */
  onResult(node: number, { attempt, count, kind, reply, leader }: ForwardedResult): void {
    const request = this.#open.get(count);
    if (kind === 'fetched') return request?.leaderless?.fetched(node, reply.length === 0 ? undefined : reply.view());
    if (request?.at !== node || request.attempt !== attempt) return;
    const { demand, partition } = request;
    switch (kind) {
      case 'answered':
        if (!isReplicaCountQuery(request)) this.#leaderTimeout.answered(request.sentMs);
        if (count < (this.#oldestAnswered.get(node) ?? Infinity)) this.#oldestAnswered.set(node, count);
        return this.#endInOrder(request, { outcome: 'answered', reply, disks: demand.disks });
      case 'done':
        return this.#endInOrder(request, { outcome: 'done', disks: demand.disks });
      case 'unknown':
        return this.#endInOrder(request, lostInFailover(request));
      case 'left':
        return this.#holdForRetry(request);
      case 'cross-slot':
      case 'behind':
        return this.#onReturned(request, kind === 'cross-slot');
      case 'in-doubt':
        return this.#onKeyInDoubt(request);
      case 'running':
      case 'offered':
        return this.#onStillRunning(request, kind === 'running' && leader === WAITS_FOR_DISK);
      case 'pause-writes':
        // The router handles this kind.
        return;
      case 'withdrawn':
        return this.#onWithdrawn(request);
      case 'short':
        return this.#onTooFewReplicas(request);
      case 'elsewhere':
        request.hasLeaderReported &&= leader === node;
        if (leader === node && this.#deps.clock.monotonicMs() >= request.beginByMs) this.#onLate(request);
        this.#deps.routes.heard(partition, leader, node);
        this.#hold(request);
        if (leader !== 0 && attempt <= MAX_HOPS) this.retryHeld(partition);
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
    for (const { leaderless } of this.#leaderless) leaderless?.lost(node);
  }

  /** Retries the commands that are waiting for the partition's leader, because one may be available again. */
  retryHeld(partition: number): void {
    this.#filterHeld(partition, (request, isFirst) => isFirst && this.#sendToLeader(request));
  }

  /** Call when replication has restarted, which numbers the hints anew. */
  onRestart(): void {
    const { serial } = this.#deps.hints;
    this.#open.forEach((request) => (request.afterHint = serial));
  }

  onSplit(partitionOf: (rangeId: number) => number | undefined): void {
    const held = [...this.held.values()].flat();
    this.held.clear();
    this.#behindHints.clear();
    this.#open.forEach((request) => {
      const partition = partitionOf(request.rangeId);
      if (partition !== undefined) request.partition = partition;
      else
        this.#end(
          request,
          request.mayHaveWritten
            ? unknownOutcome(PARTITIONS_SPLIT_ERROR_MESSAGE)
            : unavailable(request, PARTITIONS_SPLIT_ERROR_MESSAGE),
        );
    });
    for (const request of held) if (!request.isFinished) this.#hold(request);
  }

  tick(nowMs: number): void {
    const { busy, hints, node, routes } = this.#deps;
    this.#leaderTimeout.tick(nowMs);
    hints.tick(
      this.#leaderTimeout.awakeMs,
      this.#ignoresLoad ? Infinity : 2 * this.#leaderTimeout.limitMs,
      this.#hasRoute,
    );
    // While all commands wait behind hints, there are no replies to show that the leader is slow.
    if (!this.#ignoresLoad) this.#leaderTimeout.answered(this.#leaderTimeout.awakeMs - hints.deliveryMs);
    this.#window.tick(nowMs);
    for (const request of this.#behindOtherHints.splice(0)) if (!request.isFinished) this.#start(request);
    if (this.#open.size === 0 && this.held.size === 0) return this.#oldestAnswered.clear();
    for (const request of this.#deferred) this.#checkDeferred(request, nowMs);
    this.#withdrawUnwanted(nowMs);
    const silent = new Set<number>();
    this.#open.forEach((request) => {
      const { at, partition, sentMs, leaderless } = request;
      if (request.previous?.isStalled === true) this.#setStalled(request, true);
      if (leaderless !== undefined || (at === undefined && request.previous !== undefined)) return;
      if (request.wasDeferred && this.#deferred.has(request)) return;
      const leader = at ?? routes.to(partition);
      this.#renewIfAdvanced(request, leader, nowMs);
      if (at !== undefined && at !== node && busy.isBusy(at, nowMs)) this.#leaderTimeout.onMessage(at);
      // A `WAIT` request may be delayed by a slow follower, so its delay does not show that the leader is unresponsive.
      const awaitsFollower = at !== undefined && isReplicaCountQuery(request);
      const isSilent = !awaitsFollower && this.#leaderTimeout.isSilent(this.#ignoresLoad ? at : leader, sentMs);
      // Slow replies do not extend the timeout for an unreachable leader, or the backlog would become hints first.
      const isLost = routes.hasLostLeader(partition) && this.#leaderTimeout.exceedsMinimum(sentMs);
      if (isSilent || (isLost && !this.#ignoresLoad)) silent.add(partition);
      if (at === node && !routes.hasMajority(partition)) this.#abandonAttempt(request);
      if (at === undefined || at === node) return;
      const isReplaced = isSilent && (routes.leaderOf(partition) ?? at) !== at;
      if (isReplaced || !routes.isReachable(at)) this.#abandonAttempt(request);
    });
    this.#oldestAnswered.clear();
    // Iterate over a copy, because commands that cannot proceed are added to `held` again.
    const partitions = [...this.held.keys()];
    for (const partition of partitions) {
      this.#filterHeld(
        partition,
        (request, isFirst) => this.#handleWithoutLeader(request) || (isFirst && this.#sendToLeader(request)),
      );
    }
    for (const partition of silent) this.#deps.suspect(partition);
  }

  /** Advances the commands that were waiting for earlier ones, for hints, or for records to be fetched. */
  endTurn(nowMs: number): void {
    if (this.#hasClientLeft) this.#withdrawUnwanted(nowMs);
    if (this.#leaderless.size > 0) this.#advanceLeaderless(nowMs);
    if (this.#due.length > 0) {
      // A request that ends at once adds its successor to the list.
      for (const request of this.#due) if (!request.isFinished) this.#start(request);
      this.#due.length = 0;
    }
    if (this.#behindHints.size === 0) return;
    const partitions = [...this.#behindHints];
    this.#behindHints.clear();
    for (const partition of partitions) {
      // Each attempt causes another turn, so a request that keeps being returned must wait for the next tick.
      if (this.held.get(partition)?.every(({ attempt }) => attempt <= MAX_HOPS) === true) this.retryHeld(partition);
    }
  }

  /** Applies rule 9, the latency budget and the clients' patience to the requests that have been started. */
  #withdrawUnwanted(nowMs: number): void {
    this.#hasClientLeft = false;
    this.#open.forEach((request) => {
      const { at, leaderless } = request;
      if (leaderless?.hasWritten === false && request.caller?.departure === 'left') this.#endIfAbandoned(request);
      if (at === undefined || request.earlyOutcome !== undefined || this.#keepsAbandoned) return;
      const reason = withdrawalReasonOf(request, this.#deps.patience, nowMs);
      if (reason === undefined || reason === request.withdrawal) return;
      request.withdrawal = reason;
      this.#deps.withdraw(at, request, scopeOf(reason));
    });
  }

  #onWithdrawn(request: RoutedRequest): void {
    const { clock, patience, probe } = this.#deps;
    const nowMs = clock.monotonicMs();
    const reason = withdrawalReasonOf(request, patience, nowMs);
    probe.reached('request: withdrawn');
    if (request.previous !== undefined || reason === undefined) return this.#hold(request);
    markAsUnsent(request);
    if (reason === 'over-budget' && request.budget !== undefined) return this.#end(request, request.budget.reject());
    if (reason !== 'deferred') return this.#endAbandoned(request);
    request.wasDeferred = true;
    this.#setStalled(request, true);
    this.#deferred.add(request);
    patience.onDeferred(nowMs);
  }

  #checkDeferred(request: RoutedRequest, nowMs: number): void {
    if (this.#endIfAbandoned(request)) return;
    this.#renew(request, nowMs);
    request.sentMs = this.#leaderTimeout.awakeMs;
    if (!this.#deps.patience.endsDeferral(nowMs - request.waitingSinceMs, nowMs)) return;
    this.#deferred.delete(request);
    this.#start(request);
  }

  /** Ends a request that no leader has, if its client's departure forbids it to start. Returns whether it did. */
  #endIfAbandoned(request: RoutedRequest): boolean {
    if (request.caller?.departure === undefined) return false;
    // The time for which an earlier attempt was running does not count as waiting.
    if (departureReasonOf(request, this.#leaderTimeout.awakeMs - request.progressMs) === undefined) return false;
    this.#endAbandoned(request);
    return true;
  }

  #endAbandoned(request: RoutedRequest): void {
    const { caller, writes } = request;
    if (caller?.departure === 'closed' || (caller?.departure === 'reset' && writes)) {
      caller.departure = 'left';
      this.onClientLeft();
    }
    this.#end(request, abandonedOutcomeOf(request));
  }

  /** If a whole backlog became hints in one turn, this node and the other holders would look dead, and cause more. */
  #advanceLeaderless(nowMs: number): void {
    for (const request of this.#leaderless) {
      if (this.#deps.peerWork.attempt('leaderless', () => request.leaderless?.advance(nowMs))) continue;
      this.#renew(request, nowMs);
      this.#deps.wake();
    }
  }

  /**
   * Calls `tryRelease` for each command that is waiting for the partition's leader, in order, and removes the command
   * from the queue if the result is true. `isFirst` is true if no earlier command remains in the queue, except behind
   * stuck hints.
   */
  #filterHeld(partition: number, tryRelease: (request: RoutedRequest, isFirst: boolean) => boolean): void {
    const held = this.held.get(partition) ?? [];
    this.held.delete(partition);
    const { hints } = this.#deps;
    // A pipeline's commands must not bypass its script, which may write their keys.
    const blockedClients = hints.isStuck(partition) ? new Set<number>() : undefined;
    for (const request of held) {
      const mayBypass = blockedClients?.has(request.client) === false;
      if (request.isFinished || this.#endIfAbandoned(request)) continue;
      if (tryRelease(request, mayBypass || this.#isFirstInQueue(request))) continue;
      this.#hold(request);
      if (mayBypass && request.client !== 0 && hints.mayUseOtherKeys(request)) blockedClients.add(request.client);
    }
  }

  #isFirstInQueue({ partition, role }: RoutedRequest): boolean {
    return !this.holds(partition) || role === 'transaction-step';
  }

  /** Starts a request that follows no other. */
  #start(request: RoutedRequest): void {
    if (this.#endIfAbandoned(request)) return;
    const prefersReplicas = request.demand.leaderless?.isFallback === false;
    if (prefersReplicas && this.#mayStopWaiting(request) && this.#runLeaderless(request)) return;
    if (this.#isFirstInQueue(request) && this.#sendToLeader(request)) return;
    if (!this.#handleWithoutLeader(request)) this.#hold(request);
  }

  /** Starts as many of the requests behind one that has just started as can go with it. */
  #startSuccessors({ next }: RoutedRequest): void {
    for (let later = next; later !== undefined && this.#startWithPrevious(later); ) later = later.next;
  }

  /** Starts a request in the same way as its predecessor. Returns false if it must wait until that one has ended. */
  #startWithPrevious(request: RoutedRequest): boolean {
    const { previous } = request;
    if (previous === undefined || request.at !== undefined || request.leaderless !== undefined) return false;
    if (request.caller?.departure === 'left') return false;
    if (previous.leaderless !== undefined) return this.#mayStopWaiting(request) && this.#beginLeaderless(request);
    const gap = previous.partition === request.partition ? this.#gapAfter(previous) : 0;
    if (gap === 0 || previous.at !== this.#destinationOf(request)) return false;
    const batch = (previous.batch ??= new RequestBatch(previous));
    if (!batch.hasRoomFor(request)) return false;
    // The hint of a write that may have run has the timestamp of its sending, and could lose to the earlier write.
    if (request.writes && batch.writes(request.keys)) request.mayRunLeaderless = false;
    batch.add(request);
    request.batch = batch;
    request.deadlineMs = Math.max(request.deadlineMs, previous.deadlineMs);
    this.#send(request, previous.at as number, gap);
    return true;
  }

  /** The `gap` of a command that follows this request now, or 0 if they cannot be sent together. */
  #gapAfter({ at, isFinished, place }: RoutedRequest): number {
    return at === undefined || isFinished ? 0 : this.#deps.gapAfter(at, place);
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
    const { partition } = request;
    // A request whose consistency level is local to this data centre is not sent to the leader. The majority that
    // commits the leader's writes may include no replica in this data centre. Instead, the request waits until this
    // node can serve it directly from the replicas.
    if (request.mayRunLeaderless && request.demand.leaderless?.isSloppy === false) return undefined;
    const to = this.#deps.routes.to(partition);
    if (to === undefined || request.role === 'transaction-step') return to;
    if (!this.#deps.hints.blocks(request)) return to;
    this.#behindHints.add(partition);
    return undefined;
  }

  #send(request: RoutedRequest, to: number, gap: number): void {
    const { counts, node } = this.#deps;
    const { body, writes } = request;
    assert(!request.isFinished && request.leaderless === undefined, 'rule 3: a hint or an ended request is not sent');
    assert(!writes || !request.isRetry || request.firstSentStamp > 0, 'rule 2: a retry has its first timestamp');
    assert(request.previous?.at === (gap === 0 ? undefined : to), 'rule 6: a leader has a prefix of a chain');
    const nowMs = this.#deps.sendTimeMs(to);
    const maxMs =
      writes && request.mayRunLeaderless
        ? LEADER_WAIT_MS * 2 ** request.lateCount + estimateEventLoopStallMs(body.length)
        : Number.POSITIVE_INFINITY;
    const withinMs = Math.max(0, Math.floor(Math.min(request.deadlineMs - nowMs, maxMs)));
    if (request.role === 'cross-slot') request.hintedSlots = this.#deps.hints.blockedSlots(request.afterHint);
    if (request.attempt === 0 && isClientCommand(request))
      counts.routed(writes ? 'write' : 'read', to === node ? 'here' : 'forwarded');
    if (writes && !request.isRetry) request.firstSentStamp = this.#deps.stamp();
    else if (!writes && request.isRetry) request.firstSentStamp = sendTimestampOfNextWriteInChain(request);
    this.#setStalled(request, isReplicaCountQuery(request));
    request.at = to;
    request.gap = gap;
    request.attempt += 1;
    request.withdrawal = undefined;
    request.sentMs = this.#leaderTimeout.awakeMs;
    request.beginByMs = nowMs + withinMs;
    request.withinMs = withinMs;
    this.#deps.send(to, request, nowMs);
  }

  /** Serves or rejects a command for which no leader is available. Returns false if it should keep waiting. */
  #handleWithoutLeader(request: RoutedRequest): boolean {
    if (this.#mayStopWaiting(request) && this.#runLeaderless(request)) return true;
    if (request.mayRunLeaderless || request.mayHaveWritten) return false;
    const isCutOff = this.#isCutOff(request.partition);
    if (!isCutOff && !this.#mustYieldMemory(request)) return false;
    this.#end(request, unavailable(request, isCutOff ? NO_MAJORITY : NO_LEADER));
    return true;
  }

  #mayStopWaiting(request: RoutedRequest): boolean {
    const { demand, partition, progressMs, inFlightUntilMs } = request;
    // A slow leader is suspected later, and the election must still have time to finish.
    const waitMs = LEADER_WAIT_MS + (this.#ignoresLoad ? 0 : Math.min(this.#leaderTimeout.extraMs, LEADER_WAIT_MS / 2));
    const hasWaited = this.#leaderTimeout.awakeMs - progressMs >= waitMs || this.#mustYieldMemory(request);
    const isTime = hasWaited || demand.leaderless?.isFallback === false || this.#isCutOff(partition);
    return isTime && this.#deps.clock.monotonicMs() >= inFlightUntilMs;
  }

  /** Without this rule, each large request that finds no leader would delay all later ones by a whole timeout. */
  #mustYieldMemory(request: RoutedRequest): boolean {
    const { clock, routes } = this.#deps;
    if (!this.#isLarge(request) || !this.#findsNoLeader(request)) return false;
    return this.#outages.has(routes.replicasOf(request.partition), clock.monotonicMs());
  }

  /** The same rule for a command across slots, which can also time out at the leaders of its other keys. */
  #needsStuckSlots(request: RoutedRequest): boolean {
    return this.#isLarge(request) && this.#stuckSlots.has(this.#slotsOf(request), this.#deps.clock.monotonicMs());
  }

  #isLarge(request: RoutedRequest): boolean {
    return this.#deps.memory.isLarge(request.body.length) && isClientCommand(request);
  }

  #slotsOf({ body }: RoutedRequest): number[] {
    const keys = this.#deps.runner().declaredKeys(body)?.keys ?? [];
    return keys.map(({ bucket, position }) => bucket * SLOT_COUNT + slotOf(position));
  }

  /** Remembers a failure that took long, if large commands are waiting for memory meanwhile. */
  #noteFailure(request: RoutedRequest): void {
    const { clock, memory, routes } = this.#deps;
    if (memory.waiterCount === 0 || request.count === 0 || !this.#isLarge(request)) return;
    const nowMs = clock.monotonicMs();
    const attemptMs = request.at === undefined ? 0 : nowMs - (request.beginByMs - request.withinMs);
    const hasWaited = this.#leaderTimeout.awakeMs - request.progressMs >= LEADER_WAIT_MS;
    if (hasWaited && this.#findsNoLeader(request)) this.#outages.add(routes.replicasOf(request.partition), nowMs);
    if (request.role === 'cross-slot' && !request.isRetry && attemptMs >= LEADER_WAIT_MS)
      this.#stuckSlots.add(this.#slotsOf(request), nowMs);
  }

  /** A node without a replica always has a route, but its request keeps being returned. */
  #findsNoLeader({ attempt, partition }: RoutedRequest): boolean {
    return attempt > MAX_HOPS || !this.#hasRoute(partition);
  }

  #isCutOff(partition: number): boolean {
    const { routes } = this.#deps;
    return !routes.hasMajority(partition, LEADER_WAIT_MS) && routes.to(partition) === undefined;
  }

  /** Starts to serve a request without the leader, and its successors too. Returns false if that is not possible. */
  #runLeaderless(request: RoutedRequest): boolean {
    if (!this.#beginLeaderless(request)) return false;
    this.#startSuccessors(request);
    return true;
  }

  #beginLeaderless(request: RoutedRequest): boolean {
    if (request.mayRunLeaderless && !canRunLeaderlessWithoutReordering(request)) return false;
    const leaderless = request.mayRunLeaderless
      ? this.#deps.prepareLeaderless(request, (outcome) => this.#end(request, outcome))
      : 'never';
    if (leaderless === 'never') request.mayRunLeaderless = false;
    if (typeof leaderless === 'string') return false;
    const mayStillStart = request.at !== undefined || this.#deps.clock.monotonicMs() < request.inFlightUntilMs;
    assert(!mayStillStart, 'rule 3: no leader can start a write that becomes a hint');
    this.#deps.counts.routed(request.writes ? 'write' : 'read', 'here');
    this.#setStalled(request, false);
    request.leaderless = leaderless;
    this.#leaderless.add(request);
    leaderless.begin();
    return true;
  }

  #onReturned(request: RoutedRequest, crossesSlots: boolean): void {
    if (crossesSlots) request.role = 'cross-slot';
    if (crossesSlots) request.mayRunLeaderless = false;
    markAsUnsent(request);
    if (request.previous !== undefined) return;
    if ((request.hintedSlots?.length ?? 0) > 0) return this.#awaitOtherHints(request);
    this.#hold(request);
    this.retryHeld(request.partition);
  }

  /** Waits for hints in other slots, with a separate deadline, because each retry may renew `deadlineMs`. */
  #awaitOtherHints(request: RoutedRequest): void {
    request.hintDeadlineMs ??= request.deadlineMs;
    if (this.#deps.clock.monotonicMs() < request.hintDeadlineMs) return void this.#behindOtherHints.push(request);
    this.#end(request, request.mayHaveWritten ? unknownOutcome(BEHIND_HINTS) : unavailable(request, BEHIND_HINTS));
  }

  /** Acts as if the partition had no leader, but only for this command, and without starting an election. */
  #onKeyInDoubt(request: RoutedRequest): void {
    const mayStillRun = this.#deps.clock.monotonicMs() < request.inFlightUntilMs;
    if (request.previous !== undefined || (mayStillRun && request.mayRunLeaderless)) return this.#hold(request);
    markAsUnsent(request);
    if (this.#endIfAbandoned(request) || this.#runLeaderless(request)) return;
    this.#end(request, request.mayHaveWritten ? unknownOutcome(KEY_IN_DOUBT) : unavailable(request, KEY_IN_DOUBT));
  }

  #setStalled(request: RoutedRequest, isStalled: boolean): void {
    this.#stalledCount += Number(isStalled) - Number(request.isStalled);
    request.isStalled = isStalled;
  }

  #onStillRunning(request: RoutedRequest, waitsForDisk: boolean): void {
    // Commands that wait for the disk still count against the request window, which limits the backlog.
    this.#setStalled(request, !waitsForDisk);
    // A withdrawal may have been lost, or have found the command between two queues.
    request.withdrawal = undefined;
    request.sentMs = this.#leaderTimeout.awakeMs;
    if (!request.hasLeaderReported && request.role === 'command') request.reportingLeaderCount += 1;
    request.hasLeaderReported = true;
    if (request.reportingLeaderCount > MAX_REPORTING_LEADERS) return;
    this.#renew(request, this.#deps.clock.monotonicMs(), EXTENSION_MS);
  }

  /** The next attempt gets twice the time to start, because it would otherwise be late in the same queue. */
  #onLate(request: RoutedRequest): void {
    if (request.lateCount >= MAX_HOPS || !isClientCommand(request) || this.#ignoresLoad) return;
    request.lateCount += 1;
    // A write can become a hint only after that time, which must therefore end before its deadline.
    const neededMs = request.mayRunLeaderless ? LEADER_WAIT_MS * (2 ** request.lateCount + 1) : 0;
    this.#renew(request, this.#deps.clock.monotonicMs(), Math.max(request.timeoutMs, neededMs));
  }

  /** Renews a command if older work for its leader has finished since the last tick. */
  #renewIfAdvanced(request: RoutedRequest, leader: number | undefined, nowMs: number): void {
    if (leader === undefined || !isClientCommand(request) || this.#ignoresLoad) return;
    const haveHintsAdvanced = this.#deps.hints.hasAdvancedFor(request);
    if (haveHintsAdvanced || (this.#oldestAnswered.get(leader) ?? Infinity) < request.count)
      this.#renew(request, nowMs);
    if (haveHintsAdvanced) request.hintDeadlineMs &&= request.deadlineMs;
    if (request.at === undefined && this.#deps.hints.isDeliveringFor(request)) {
      // The command keeps half of its wait, in which it can bypass the hints if they turn out to be stuck.
      request.progressMs = Math.max(request.progressMs, this.#leaderTimeout.awakeMs - LEADER_WAIT_MS / 2);
      request.deadlineMs = Math.max(request.deadlineMs, nowMs + request.timeoutMs - LEADER_WAIT_MS / 2);
    }
  }

  /** Applies rule 8. */
  #renew(request: RoutedRequest, nowMs: number, timeoutMs: number = request.timeoutMs): void {
    request.progressMs = this.#leaderTimeout.awakeMs;
    request.deadlineMs = Math.max(request.deadlineMs, nowMs + timeoutMs);
  }

  /**
   * Handles a request that the leader did not run, because too few followers are caught up for its consistency level.
   * If enough followers are reachable, the request is queued again, since they will catch up quickly. It is also queued
   * again if an earlier attempt may have run. Otherwise it is rejected.
   */
  #onTooFewReplicas(request: RoutedRequest): void {
    const { routes } = this.#deps;
    const { demand, level } = request;
    const isNear = (node: number): boolean => routes.isReachable(node);
    const mayCatchUp = demand.beyond.every(({ nodes, count }) => nodes.filter(isNear).length >= count);
    if (mayCatchUp || request.isRetry) return this.#hold(request);
    const text = `level ${level} requires ${demand.disks} replicas, but fewer can be reached; nothing was written`;
    this.#end(request, rejectedOutcome('unavailable', text));
  }

  /** Makes a request wait whose last attempt has not run. The requests that were sent behind it have not run either. */
  #hold(request: RoutedRequest): void {
    this.#setStalled(request, !request.isFinished);
    markAsUnsent(request);
    if (request.previous !== undefined) return;
    const { partition } = request;
    const held = this.held.get(partition) ?? [];
    this.held.set(partition, held);
    let at = held.length;
    while (at > 0 && (held[at - 1] as RoutedRequest).count > request.count) at -= 1;
    assert(at === 0 || held[at - 1] !== request, 'rule 1: a request has one place in its queue');
    held.splice(at, 0, request);
  }

  /**
   * Stops waiting for the node to which the request was sent, and queues the request again. The request is flagged as a
   * retry, because that node may already have run it.
   */
  #abandonAttempt(request: RoutedRequest): void {
    if (request.writes) request.inFlightUntilMs = request.beginByMs;
    this.#holdForRetry(request);
  }

  /** Makes a request wait whose last attempt may have run, and with it those that were sent behind it. */
  #holdForRetry(request: RoutedRequest): void {
    request.isRetry = true;
    request.hasLeaderReported = false;
    for (let later = request.next; later?.at !== undefined; later = later.next) {
      later.isRetry = true;
      if (later.writes) later.inFlightUntilMs = later.beginByMs;
    }
    this.#hold(request);
  }

  #endInOrder(request: RoutedRequest, outcome: RequestOutcome): void {
    if (request.previous === undefined) this.#end(request, outcome);
    else request.earlyOutcome = outcome;
  }

  /** Ends a request, and the following ones whose results have waited for it. */
  #end(request: RoutedRequest, outcome: RequestOutcome): void {
    let first = this.#endOne(request, outcome);
    while (first?.earlyOutcome !== undefined) first = this.#endOne(first, first.earlyOutcome);
    if (first === undefined) return;
    this.#expiry.expireBy(first.deadlineMs);
    if (first.at !== undefined || first.leaderless !== undefined) return;
    first.sentMs = this.#leaderTimeout.awakeMs;
    this.#due.push(first);
    this.#deps.wake();
  }

  /** Returns the request that has become the first of its chain, if any. */
  #endOne(request: RoutedRequest, outcome: RequestOutcome): RoutedRequest | undefined {
    assert(!request.isFinished, 'rule 4: a request ends once');
    request.isFinished = true;
    this.#setStalled(request, false);
    this.#open.take(request.count);
    if (request.wasDeferred) this.#deferred.delete(request);
    assert(this.#stalledCount <= this.#open.size, 'only an open request can be stalled');
    if (outcome.outcome === 'answered')
      this.#window.onAnswered(request.count, this.#leaderTimeout.awakeMs - request.sentMs);
    if (request.leaderless !== undefined) {
      request.leaderless.close();
      this.#leaderless.delete(request);
    }
    this.#report(request, outcome);
    const { previous, next } = request;
    if (previous === undefined && next === undefined) return undefined;
    removeFromRequestChain(request);
    if (next !== undefined) this.#updateSuccessor(request, next, outcome);
    return previous === undefined ? next : undefined;
  }

  /** Updates the successor of a request that has ended, as if it had only now arrived. */
  #updateSuccessor(ended: RoutedRequest, next: RoutedRequest, { outcome }: RequestOutcome): void {
    const afterHint = ended.leaderless === undefined ? ended.afterHint : this.#deps.hints.serial;
    next.afterHint = Math.max(next.afterHint, afterHint);
    const hasSucceeded = outcome === 'answered' || outcome === 'done';
    // After a failure, the successor gets more time only if it may still be served without a leader.
    if (next.earlyOutcome !== undefined || !(hasSucceeded || next.mayRunLeaderless)) return;
    const nowMs = this.#deps.clock.monotonicMs();
    next.deadlineMs = Math.max(next.deadlineMs, nowMs + next.timeoutMs);
    if (hasSucceeded) next.waitingSinceMs = nowMs;
    if (hasSucceeded && ended.leaderless === undefined) next.progressMs = this.#leaderTimeout.awakeMs;
  }

  #report(request: RoutedRequest, outcome: RequestOutcome): void {
    if (request.role === 'cross-slot') this.#deps.transactions().finish(request, outcome, this.#deliver);
    else this.#deliver(request, outcome);
  }

  readonly #deliver = (request: RoutedRequest, outcome: RequestOutcome): void => {
    const { writes } = request;
    if (isClientCommand(request) && outcome !== ABANDONED)
      this.#deps.counts.countOutcome(writes ? 'write' : 'read', endOf(writes, outcome));
    if (outcome.outcome === 'unknown' || (outcome.outcome === 'rejected' && outcome.code === 'unavailable'))
      this.#noteFailure(request);
    request.onEnd(outcome);
  };

  #expire(): void {
    const nowMs = this.#deps.clock.monotonicMs();
    this.#open.forEach((request) => {
      if (request.previous !== undefined) return;
      if (request.deadlineMs <= nowMs) this.#extendIfBusy(request, nowMs);
      if (request.deadlineMs > nowMs) this.#expiry.expireBy(request.deadlineMs);
      else this.#end(request, request.mayHaveWritten ? TIMED_OUT : unavailable(request, NO_LEADER));
    });
  }

  /** Extends the deadline of a request that may have lost its time to a long turn of this node or of a replica. */
  #extendIfBusy(request: RoutedRequest, nowMs: number): void {
    const { busy, node, routes } = this.#deps;
    if (request.hasBusyExtension || isReplicaCountQuery(request)) return;
    const involved = [node, ...routes.replicasOf(request.partition)];
    if (involved.every((one) => busy.untilMs(one) < nowMs - RECENTLY_BUSY_MS)) return;
    request.hasBusyExtension = true;
    request.deadlineMs = nowMs + MAX_STALL_WARNING_DURATION_MS;
  }
}

function endOf(writes: boolean, outcome: RequestOutcome): RequestOutcomeMetricLabel {
  if (outcome.outcome === 'rejected') return outcome.code;
  if (outcome.outcome === 'unknown') return 'unknown';
  return writes ? 'applied' : 'answered';
}
