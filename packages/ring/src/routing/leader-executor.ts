/**
 * Runs commands on the leader of their partition, and replies once the replication protocol allows it.
 *
 * 1. A command runs within one event-loop turn, and all its changes form one log entry.
 * 2. A retried command runs only if this node has no record of its request id, so it takes effect once despite
 *    failovers. If its reply is small, the reply is replicated with the changes, so that a later leader can return it.
 * 3. A command is not started after its deadline, or if it was sent before this node became leader. Its sender may
 *    already have retried it elsewhere.
 * 4. A command that finds an expired value or hash field deletes it, and replies only when the deletion is committed.
 *    It then stays deleted even if the next leader's clock is behind.
 * 5. A long script or command runs outside this class, on locked keys. It is then executed again, and applies its
 *    writes in one turn. Meanwhile the senders of waiting commands get reports, which extend their deadlines.
 * 6. A command that follows another in its message runs only if that one has run. Otherwise it is returned, and the
 *    sender keeps the order. A write replicates the replies of the commands before it
 *    (`read-replies-awaiting-replication.ts`).
 * 7. A retry continues the work of an earlier attempt that is still waiting here (`suspended-requests.ts`).
 * 8. Commands across slots, and the steps of their transactions, are admitted here and run by a `TransactionHandler`.
 */
import { ByteRange } from '@torc/base/byte-range';
import { REPLICATION_LIMITS } from '@torc/cluster/replication/codec/limits';
import type { ReplyWithRequestId, RequestId } from '@torc/cluster/replication/messages';
import type { Leadership } from '@torc/cluster/leadership';
import { readNeedsLeadershipConfirmation, isQuorumMet, type Quorum } from '@torc/cluster/quorum/requirements';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import { waitIn, WaitingCommand } from '@torc/node/scheduling/waiting-command';
import type { EngineReplicaStore } from '../replication/engine-replica-store.ts';
import type { LogBatchToReplicationAppendMap } from '../replication/log-batch-to-replication-append-map.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import { type CommandResult, type CommandRunner, isReplicaCountQuery } from '../request.ts';
import type { PeerWorkBudget } from '../pacing/peer-work-budget.ts';
import { MIN_ANNOUNCED_BYTES } from '../peers/message-io.ts';
import type { WithdrawalScope } from './command-codec.ts';
import { ExpiredKeyDeleter } from './expired-key-deleter.ts';
import type { ForwardedRequest } from './forwarded-request.ts';
import type { PartitionRoutingTable } from './partition-routing-table.ts';
import { IncreasingIntegerKeyMap } from './increasing-integer-key-map.ts';
import { ReadRepliesAwaitingReplication, requestLogIdOfReadReply } from './read-replies-awaiting-replication.ts';
import { SuspendedRequests } from './suspended-requests.ts';
import type { ReplyCondition, TransactionExecutor, TransactionHandler } from './transaction-handler.ts';

export interface LeaderExecutorDeps {
  readonly node: Pick<
    NodeParts,
    | 'broker'
    | 'clock'
    | 'engine'
    | 'expirer'
    | 'identity'
    | 'keyLocks'
    | 'ports'
    | 'recordStore'
    | 'scheduler'
    | 'stamps'
    | 'workMemory'
  >;
  readonly store: Pick<EngineReplicaStore, 'batch' | 'begin' | 'written'>;
  readonly appends: LogBatchToReplicationAppendMap;
  readonly peerWork: PeerWorkBudget;
  readonly routes: Pick<PartitionRoutingTable, 'demandOf' | 'hasMajority' | 'isReachable'>;
  runner(): CommandRunner;
  transactions(): TransactionHandler;
  /** It has no `leadership`, so that no command runs, from the rollback of a log batch until the protocol restarts. */
  readonly leaders: Pick<ReplicationHost, 'leadership'>;
  /** Schedules the sending of pending replication messages for the end of this event-loop turn. */
  wake(): void;
}

/** A command that has run, and whose reply waits. */
interface ExecutedCommand {
  /** The append that must be committed first, or 0. */
  readonly number: number;
  readonly hasChanges: boolean;
  readonly endedMs: number;
}

/** The replies to replicate with an entry: that of its request, and those of the pipelined reads before it. */
interface KeptReplies {
  readonly reply: Uint8Array;
  readonly others: readonly ReplyWithRequestId[] | undefined;
}

const NONE: readonly Quorum[] = [];

export class LeaderExecutor implements TransactionExecutor {
  readonly expiredDeletes: ExpiredKeyDeleter;
  /** The request whose command is being executed at this moment. */
  runningRequest: RequestId | undefined = undefined;
  readonly #deps: LeaderExecutorDeps;
  /**
   * Requests that are waiting for replication, keyed by the token with which the protocol will report their outcome.
   */
  readonly #waiting = new IncreasingIntegerKeyMap<ForwardedRequest>();
  /** Requests that are committed, but not yet on as many replicas as their consistency level requires. */
  #awaitingReplicas: ForwardedRequest[] = [];
  /** The time at which this node became leader, for each partition that it leads. */
  readonly #servedSinceMs = new Map<number, number>();
  readonly #suspended: SuspendedRequests;
  readonly #repeatsScripts: boolean;
  readonly #overtakesPaused: boolean;
  readonly #dropsUnlogged: boolean;
  #tokens = 0;

  constructor(deps: LeaderExecutorDeps) {
    this.#deps = deps;
    this.expiredDeletes = new ExpiredKeyDeleter(deps.node, (partition, work) => this.#write(partition, work));
    this.#suspended = new SuspendedRequests({
      node: deps.node,
      isReachable: (node) => deps.routes.isReachable(node),
      isHintable: (body) => deps.runner().isHintable(body),
      needsRetry: (request, nowMs) => this.#servedSinceMs.has(request.partition) && !this.#mayStart(request, nowMs),
      start: (request, nowMs) => {
        this.#start(request, nowMs);
        deps.wake();
      },
    });
    const { probe } = deps.node.ports;
    this.#repeatsScripts = probe.planted('script-runs-twice-after-failover');
    this.#overtakesPaused = probe.planted('pipeline-overtakes-paused-command');
    this.#dropsUnlogged = probe.planted('pipelined-read-runs-again-after-write');
  }

  get servesAny(): boolean {
    return this.#servedSinceMs.size > 0;
  }

  get ledPartitions(): Iterable<number> {
    return this.#servedSinceMs.keys();
  }

  /** Call when this node becomes leader of a partition. */
  becameLeader(partition: number, nowMs: number): void {
    this.#servedSinceMs.set(partition, Math.floor(nowMs));
  }

  /** Call when this node stops leading a partition. */
  steppedDown(partition: number): void {
    this.#servedSinceMs.delete(partition);
    this.#deps.node.keyLocks.closeAll('outdated', partition);
    this.expiredDeletes.abandon(partition);
  }

  /**
   * Runs a command, and returns the monotonic time at its end. The caller passes that as `nowMs` for the next command,
   * which saves a clock read. `previous` is the command that it follows, which arrived in the same event-loop turn.
   */
  execute(request: ForwardedRequest, nowMs: number, previous?: ForwardedRequest): number {
    if (previous !== undefined && !this.#follows(request, previous)) {
      request.end('behind');
      return nowMs;
    }
    if (request.attempt > 1 && this.#suspended.takeOver(request)) return this.#deps.node.ports.clock.monotonicMs();
    const { peerWork } = this.#deps;
    if (!peerWork.allows('forwarded') && request.role === 'command' && this.#mayStart(request, nowMs)) {
      const { scheduler } = this.#deps.node;
      this.#suspended.add(request, scheduler.newCommand().wait(waitIn(scheduler.nextTurn, undefined)));
      return nowMs;
    }
    const endedMs = this.#start(request, nowMs);
    peerWork.charge('forwarded', endedMs - nowMs);
    return endedMs;
  }

  /** Cancels a waiting command at its sender's request. If it has got further than the scope allows, it continues. */
  withdraw(id: RequestId, scope: WithdrawalScope): void {
    this.#suspended.withdraw(id, scope);
    this.#deps.transactions().withdraw(id, scope);
  }

  /** See `SuspendedRequests.onSenderLeft`. */
  onSenderLeft(sender: number): void {
    this.#suspended.onSenderLeft(sender);
  }

  /** Prepares a command to run after the one before it in its chain. Returns false if it must not run yet. */
  #follows(request: ForwardedRequest, previous: ForwardedRequest): boolean {
    if (previous.progress === 'paused') {
      request.progress = 'paused';
      this.#deps.runner().preload(request.body);
      return this.#overtakesPaused;
    }
    if (previous.progress === 'stopped') return false;
    const unlogged =
      previous.progress === 'unchanged'
        ? new ReadRepliesAwaitingReplication(previous, previous.reply, previous.unlogged)
        : previous.unlogged;
    request.unlogged = unlogged;
    if (unlogged === undefined || !request.writes) return true;
    return !unlogged.areTooLarge;
  }

  #mayStart(request: ForwardedRequest, nowMs: number): boolean {
    const { partition, sentMs } = request;
    const sinceMs = this.#servedSinceMs.get(partition) ?? Number.POSITIVE_INFINITY;
    const isInTime = sentMs >= sinceMs && !request.isLate(nowMs);
    return (
      isInTime && this.#deps.leaders.leadership?.canRun(partition) === true && this.#deps.routes.hasMajority(partition)
    );
  }

  #start(request: ForwardedRequest, nowMs: number): number {
    const leadership = this.#deps.leaders.leadership;
    if (leadership === undefined || !this.#mayStart(request, nowMs)) {
      request.end('elsewhere', leadership?.leaderOf(request.partition));
      return nowMs;
    }
    if (!request.isOrdinary && !this.#admit(leadership, request, nowMs)) return nowMs;
    const { broker } = this.#deps.node;
    broker.deferEvents();
    try {
      return this.#run(leadership, request, nowMs);
    } finally {
      broker.endDeferral(true);
    }
  }

  /** Returns true if a special request must still run as a command, and false if this call has handled it. */
  #admit(leadership: Leadership, request: ForwardedRequest, nowMs: number): boolean {
    if (isReplicaCountQuery(request)) this.#countReplicas(leadership, request, nowMs);
    else if (request.role === 'transaction-step') this.#serveStep(leadership, request);
    else if (request.role !== 'cross-slot' || !this.#handsOver(leadership, request))
      return this.#isNew(leadership, request) && this.#hasReplicas(leadership, request);
    return false;
  }

  /** A step can be repeated, so it is not looked up in the request log. */
  #serveStep(leadership: Leadership, request: ForwardedRequest): void {
    const waiting = this.#hasReplicas(leadership, request) ? this.#deps.transactions().serveStep(request) : undefined;
    if (waiting !== undefined) this.#executeAfter(waiting, request);
  }

  /** Returns false if a command across slots must run as an ordinary one. */
  #handsOver(leadership: Leadership, request: ForwardedRequest): boolean {
    const transactions = this.#deps.transactions();
    const joined = transactions.joinEarlierAttempt(request);
    if (joined instanceof Promise) this.#executeAfter(joined, request);
    if (joined !== false || !this.#isNew(leadership, request) || !this.#hasReplicas(leadership, request)) return true;
    return transactions.start(request);
  }

  mayServe(part: ForwardedRequest): boolean {
    const leadership = this.#deps.leaders.leadership;
    // The batch as a whole has started in time.
    if (leadership === undefined || !this.#mayStart(part, part.sentMs)) return false;
    if (part.level === 'quorum') return true;
    if ('impossible' in this.#deps.routes.demandOf(part.partition, part.level)) return false;
    return this.#areMet(this.#extraQuorumsOf(part), leadership.replicasWith(part.partition, 0));
  }

  writeForRequest(request: ForwardedRequest, reply: Uint8Array, work: () => void): void {
    const id = this.#deps.node.ports.probe.planted('commit-without-id') ? undefined : request;
    this.runningRequest = request;
    try {
      this.#write(request.partition, work, id, { reply, others: request.unlogged?.list() });
    } finally {
      this.runningRequest = undefined;
    }
  }

  answerWhen(request: ForwardedRequest, condition: ReplyCondition): void {
    const { partition } = request;
    const leadership = this.#deps.leaders.leadership;
    if (leadership?.canRun(partition) !== true) return request.end('left');
    if (condition === 'now') return request.answer();
    const nowMs = this.#deps.node.ports.clock.monotonicMs();
    request.number = leadership.lastAppendOf(partition);
    leadership.whenRead(partition, request.number, this.#token(request), condition === 'confirmed', nowMs);
  }

  /**
   * Runs `work` and replicates its writes, without waiting for their commit. Returns false if it is not the leader.
   * `completes` is a suspended request whose last writes these are. It is logged with them, and does not run again.
   */
  writeAside(partition: number, work: () => void, completes?: RequestId): boolean {
    if (this.#deps.leaders.leadership?.canRun(partition) !== true || !this.#deps.routes.hasMajority(partition))
      return false;
    // Extend the time limit, because a request that is returned as late is sent again as if it had not run.
    if (completes !== undefined) this.#suspended.extend(completes);
    return this.#write(partition, work, completes) !== undefined;
  }

  /** Call when the append that this command was waiting for is committed. */
  committed(token: number): void {
    const request = this.#waiting.take(token);
    if (request !== undefined) this.#answer(request);
  }

  /**
   * Rechecks the committed requests whose consistency level requires more replicas than a majority. More followers may
   * have acknowledged them during this event-loop turn.
   */
  endTurn(nowMs: number): void {
    if (this.#awaitingReplicas.length === 0) return;
    const beyond = this.#awaitingReplicas;
    this.#awaitingReplicas = [];
    for (const request of beyond) {
      request.untilMs ??= nowMs + request.withinMs;
      if (nowMs <= request.untilMs) this.#answer(request);
      else request.replyMemory?.release();
    }
  }

  /**
   * Returns a waiting command to its sender, because this node stepped down as leader before the command was committed.
   */
  returnToSender(token: number): void {
    this.#waiting.take(token)?.end('left');
  }

  /** Returns all waiting commands to their senders, which retry them on the next leader. */
  returnAllToSenders(): void {
    this.#servedSinceMs.clear();
    this.#deps.node.keyLocks.closeAll('outdated');
    this.expiredDeletes.abandon();
    this.#waiting.forEach((_, token) => this.returnToSender(token));
  }

  /**
   * Call after a split has renumbered the partitions. Waiting commands are returned to their senders to be routed
   * again, except in the `kept` partitions.
   */
  onSplit(kept: ReadonlySet<number>): void {
    const isAffected = (partition: number | undefined): boolean => partition === undefined || !kept.has(partition);
    for (const lock of this.#deps.node.keyLocks.all) if (isAffected(lock.partition)) lock.close('outdated');
    this.expiredDeletes.abandon();
    this.#suspended.returnAll(isAffected);
  }

  #run(leadership: Leadership, request: ForwardedRequest, nowMs: number): number {
    const { store, appends, node } = this.#deps;
    const { body, partition, waiting } = request;
    if (body.length >= MIN_ANNOUNCED_BYTES) node.recordStore.warnOfStall(body.length);
    store.begin(request.firstSentStamp, request.age);
    this.runningRequest = request;
    const result = body.length === 0 ? undefined : this.#deps.runner().run(body, partition, nowMs, undefined, waiting);
    this.runningRequest = undefined;
    const { expired } = node.recordStore.running;
    const changes = store.written();
    if (result instanceof WaitingCommand) {
      if (node.recordStore.slotLocks.any) request.age ||= node.stamps.advance();
      this.#suspended.add(request, result);
      return nowMs;
    }
    if (typeof result === 'string') {
      request.end(result);
      return nowMs;
    }
    const endedMs = result?.endedMs ?? nowMs;
    if (result !== undefined) request.ran(result);
    if (request.reply.length > node.workMemory.largeBytes)
      request.replyMemory = node.workMemory.execution.hold(request.reply.length);
    const hasChanges = changes !== undefined;
    let number: number;
    if (hasChanges) {
      const id = this.#repeatsScripts && result?.ranScript === true ? undefined : request;
      const reply = result === undefined || result.isReplyDerivable ? undefined : keptReplyOf(result);
      const others = this.#dropsUnlogged ? undefined : request.unlogged?.list();
      number = leadership.wrote(partition, changes, id, reply, others);
      request.unlogged = undefined;
      appends.wrote(store.batch, number);
    } else number = appends.appendOf(result?.pendingBatch ?? 0);
    const ran = { number, hasChanges, endedMs };
    if (expired === undefined) this.#answerAfter(leadership, request, ran);
    else this.#answerAfterDeleting(leadership, request, ran, expired);
    if (result?.wantsResend === true) request.progress = 'stopped';
    return endedMs;
  }

  #answerAfterDeleting(
    leadership: Leadership,
    request: ForwardedRequest,
    ran: ExecutedCommand,
    expired: EngineKey[],
  ): void {
    this.expiredDeletes.deleteAll(request.partition, expired, (number) => {
      if (number === undefined) request.end(ran.hasChanges ? 'left' : 'elsewhere');
      else this.#answerAfter(leadership, request, { ...ran, number: Math.max(ran.number, number) });
    });
  }

  #answerAfter(
    leadership: Leadership,
    request: ForwardedRequest,
    { number, hasChanges, endedMs }: ExecutedCommand,
  ): void {
    const { partition } = request;
    if (hasChanges) {
      request.number = number;
      request.progress = 'logged';
      leadership.whenWritten(partition, number, this.#token(request));
    } else if (leadership.canRun(partition)) {
      request.progress = 'unchanged';
      const isStrict = readNeedsLeadershipConfirmation(request.level);
      // A read that has nothing to wait for can be answered at once, unless it comes from this node's own client. A
      // synchronous reply would make that client's next command start re-entrantly, inside this call.
      const mayEndNow = number === 0 && !isStrict && request.node !== this.#deps.node.identity.actor;
      if (mayEndNow && leadership.canReadUnderLease(partition, endedMs)) this.#answer(request);
      else leadership.whenRead(partition, number, this.#token(request), isStrict, endedMs);
    } else {
      // This node can no longer serve the partition, because the command read a damaged storage block. Return the
      // command to its sender, which retries it on the next leader.
      request.end('elsewhere');
    }
  }

  /** Whether enough followers are caught up for the request's level. If not, the request ends. */
  #hasReplicas(leadership: Leadership, request: ForwardedRequest): boolean {
    const beyond = this.#extraQuorumsOf(request);
    if (beyond.length === 0 || this.#areMet(beyond, leadership.replicasWith(request.partition, 0))) return true;
    request.end('short');
    return false;
  }

  #areMet(quorums: readonly Quorum[], nodes: readonly number[]): boolean {
    const reachable = nodes.filter((node) => this.#deps.routes.isReachable(node));
    return quorums.every((quorum) => isQuorumMet(quorum, reachable));
  }

  /**
   * Serves `WAIT` by counting the replicas that have the partition's last change. Unlike other requests, this one waits
   * on the leader even if too few followers are caught up. Returning it to the sender's queue would delay the commands
   * queued behind it.
   */
  #countReplicas(leadership: Leadership, request: ForwardedRequest, nowMs: number): void {
    const { partition } = request;
    request.number = leadership.lastAppendOf(partition);
    request.heldBy = (nodes) => ByteRange.of(Uint8Array.of(nodes.length));
    leadership.whenRead(partition, request.number, this.#token(request), false, nowMs);
  }

  /** See `RunAndReplicateWrites`. */
  #write(partition: number, work: () => void, id?: RequestId, kept?: KeptReplies): number | undefined {
    const { store, appends } = this.#deps;
    const leadership = this.#deps.leaders.leadership;
    if (leadership?.canRun(partition) !== true) return undefined;
    this.#deps.wake();
    let number = 0;
    store.begin();
    try {
      work();
    } finally {
      const changes = store.written();
      if (changes !== undefined) {
        number = leadership.wrote(partition, changes, id, kept?.reply, kept?.others);
        appends.wrote(store.batch, number);
      }
    }
    return number;
  }

  #executeAfter(transactionWait: Promise<unknown>, request: ForwardedRequest): void {
    const command = request.waiting ?? this.#deps.node.scheduler.newCommand();
    this.#suspended.add(request, command.wait({ reason: 'transaction', until: transactionWait.then(() => undefined) }));
  }

  #answer(request: ForwardedRequest): void {
    const beyond = request.isOrdinary || request.number === undefined ? NONE : this.#extraQuorumsOf(request);
    if (request.heldBy === undefined && beyond.length === 0) request.answer();
    else this.#answerWithReplicas(request, beyond);
  }

  #answerWithReplicas(request: ForwardedRequest, beyond: readonly Quorum[]): void {
    const nodes = this.#deps.leaders.leadership?.replicasWith(request.partition, request.number) ?? [];
    // `nodes` is empty if this node is no longer the leader. It then cannot tell which replicas have the write. If the
    // request needs more than a majority, return it to its sender, because only the new leader can check that.
    if (nodes.length === 0) return beyond.length === 0 ? request.answer() : request.end('left');
    if (!beyond.every((quorum) => isQuorumMet(quorum, nodes))) this.#awaitingReplicas.push(request);
    else request.answer(request.heldBy?.(nodes));
  }

  #extraQuorumsOf(request: ForwardedRequest): readonly Quorum[] {
    const { level, partition, writes } = request;
    if (level === 'quorum' || !(writes || isReplicaCountQuery(request))) return NONE;
    const demand = this.#deps.routes.demandOf(partition, level);
    return 'impossible' in demand ? NONE : demand.beyond;
  }

  /**
   * Whether the request should run. If an earlier attempt has run, or may have, this answers the request and returns
   * false.
   */
  #isNew(leadership: Leadership, request: ForwardedRequest): boolean {
    const { firstSentStamp, isRetry, partition, writes } = request;
    if (!isRetry || (!writes && firstSentStamp === 0)) return true;
    const asWrite = leadership.lookUpRetry(partition, request, firstSentStamp);
    const { was, number, reply } =
      asWrite.was === 'done'
        ? asWrite
        : leadership.lookUpRetry(partition, requestLogIdOfReadReply(request), firstSentStamp);
    if (was === 'new') return true;
    request.progress = 'logged';
    // The result `done` would say that the command has changed data.
    if (was === 'lost' || (reply.length === 0 && asWrite.was !== 'done')) request.end('unknown');
    else {
      request.ranEarlier(number, reply);
      leadership.whenWritten(partition, number, this.#token(request));
    }
    return false;
  }

  #token(request: ForwardedRequest): number {
    this.#tokens += 1;
    this.#waiting.add(this.#tokens, request);
    return this.#tokens;
  }
}

/** Returns the reply to replicate with a command's changes, unless it is too long. */
function keptReplyOf({ keepsLongReply, reply }: CommandResult): Uint8Array | undefined {
  return keepsLongReply || reply.length <= REPLICATION_LIMITS.shortReplyBytes ? reply.view() : undefined;
}
