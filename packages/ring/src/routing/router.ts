/**
 * Decides where a command runs. There are three cases:
 * - If this node leads the partition of the command's keys, the command runs here.
 * - If another node is the leader, the command is forwarded to it.
 * - Without a leader, the command runs on data read from the replicas, and its writes are stored as hints.
 *
 * The router also executes the commands that other nodes forward to this one. It is the server's interface to
 * replication.
 */
import { assert } from '@torc/base/assert';
import { EMPTY_RANGE } from '@torc/base/byte-range';
import type { Level } from '@torc/base/consistency-level';
import type { RequestId } from '@torc/cluster/replication/messages';
import type { ReplicationNoticeToLocalNode } from '@torc/cluster/replication/outbox';
import { isHashRangeId } from '@torc/cluster/ring/doubling';
import type { NodeParts } from '@torc/node/node-parts';
import { MAX_CLOCK_SKEW_MS } from '@torc/node/time/hybrid-timestamp-source';
import { HintBarrier } from '../hints/hint-barrier.ts';
import type { HintPolicy } from '../hints/hint-policy.ts';
import type { ReplicationHost, ReplicationObserver } from '../replication/replication-host.ts';
import {
  type CommandRunner,
  type DirectHintWriterApi,
  type RoutedRequest,
  type RouterApi,
  isClientCommand,
} from '../request.ts';
import { rejectedOutcome } from '../outcome.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { tryDecode } from '../peers/receive-message.ts';
import { RequestCounts } from './request-counts.ts';
import { ForwardedRequest, type ForwardedRequestSender } from './forwarded-request.ts';
import { LargeWriteThrottle } from './large-write-throttle.ts';
import { LeaderExecutor } from './leader-executor.ts';
import { LeaderlessService } from './leaderless-service.ts';
import {
  type CommandsMessage,
  type ForwardedCommand,
  decodeCommandMessage,
  type ForwardedResult,
  withdrawalOf,
  type WithdrawalScope,
  withdrawalScopeOf,
} from './command-codec.ts';
import { CommandCoordinator, type WaitingCommandCounts } from './command-coordinator.ts';
import { ForwardingQueues } from './forwarding-queues.ts';
import type { LeaderToClientAffinity } from './leader-to-client-affinity.ts';
import { ReceivedOffers, WithheldReplies } from './reply-offers.ts';
import { PARTITIONS_SPLIT_ERROR_MESSAGE } from './request-failures.ts';
import { ShardingLayoutSwitchCommandGate } from './sharding-layout-switch-command-gate.ts';
import { LocalCommandFastPath } from './local-command-fast-path.ts';
import { OwnCommandRun } from './own-command-run.ts';
import { PartitionRoutingTable } from './partition-routing-table.ts';
import type { TransactionHandler, TransactionHandlerDeps } from './transaction-handler.ts';

export interface RouterDeps extends PickNodeDependencies<'ring' | 'peers' | 'deadlines' | 'recoveryStatus'> {
  readonly node: Pick<
    NodeParts,
    | 'advice'
    | 'broker'
    | 'buckets'
    | 'clock'
    | 'collector'
    | 'engine'
    | 'evictor'
    | 'expirer'
    | 'identity'
    | 'keyChanges'
    | 'keyLocks'
    | 'limits'
    | 'ports'
    | 'recordStore'
    | 'scheduler'
    | 'stamps'
    | 'workMemory'
  >;
  readonly leaders: ReplicationHost;
  readonly affinity: LeaderToClientAffinity;
  /** A random id of this run of the process. The boot counter is not unique: it restarts from 1 on a new disk. */
  readonly bootId: number;
  readonly policy: HintPolicy;
}

/** The connection on which a peer's commands arrive. */
interface Caller {
  readonly sinceMs: number;
  readonly onEnd: ForwardedRequestSender['onEnd'];
  /** The load since the last tick, for the placement of leaders. */
  commandCount: number;
  writeCount: number;
}

/**
 * A dummy partition number, used for a command whose hash range spans several partitions. No leader is ever found for
 * this number, so the command is returned to the node that sent it.
 */
const NO_PARTITION = -1;

export class Router implements RouterApi, ReplicationObserver {
  readonly routes: PartitionRoutingTable;
  readonly local: LocalCommandFastPath;
  /** Request counters. A client's command that was split among several leaders counts once per leader. */
  readonly counts: RequestCounts = new RequestCounts();
  readonly #deps: RouterDeps;
  readonly #coordinator: CommandCoordinator;
  readonly #executor: LeaderExecutor;
  readonly #forwarding: ForwardingQueues;
  readonly #throttle: LargeWriteThrottle;
  readonly #withheld: WithheldReplies;
  readonly #offers: ReceivedOffers;
  readonly #leaderless: LeaderlessService;
  readonly #pause: ShardingLayoutSwitchCommandGate;
  readonly #callers = new Map<number, Caller>();
  readonly #own: OwnCommandRun;
  /** Set from a turn's first notice until its results are sent. A result in between needs no further turn. */
  #isEndingTurn = false;
  #runner: CommandRunner | undefined;
  #transactions: TransactionHandler | undefined;
  readonly #onUnsent = (to: number, counts: readonly number[]): void => this.#coordinator.unsent(to, counts);
  readonly #partitionOf = (named: number): number =>
    isHashRangeId(named) ? (this.#deps.leaders.partitions.ofRange(named) ?? NO_PARTITION) : named;
  readonly #wake = (): void => this.#deps.leaders.wake();
  readonly #requireRunner = (): CommandRunner => {
    assert(this.#runner !== undefined, 'the router must be started before a command runs');
    return this.#runner;
  };
  readonly #requireTransactions = (): TransactionHandler => {
    assert(this.#transactions !== undefined, 'the router must have a handler for transactions');
    return this.#transactions;
  };

  constructor(deps: RouterDeps) {
    const { bootId, leaders, node, peers, ring } = deps;
    const { clock } = node.ports;
    this.#deps = deps;
    this.routes = new PartitionRoutingTable({ ring, peers, leaders });
    this.#pause = new ShardingLayoutSwitchCommandGate(clock);
    this.#executor = this.#makeExecutor();
    this.#forwarding = new ForwardingQueues({ clock, peers, stamps: node.stamps, bootId, wake: this.#wake });
    [this.#withheld, this.#offers] = this.#makeReplyOffers();
    this.#throttle = this.#makeThrottle();
    this.#leaderless = this.#makeLeaderlessService();
    this.#own = this.#makeOwnRun();
    this.#coordinator = this.#makeCoordinator();
    this.local = this.#makeFastPath();
    this.local.use(leaders.leadership);
    leaders.observe(this);
    peers.handlers.onMessage('run', (from, { body }) => tryDecode(this.#receive, from, body) === true);
    peers.handlers.on('lost', (peer) => this.#onLost(peer));
    peers.handlers.on('left', (peer) => this.#onLeft(peer));
  }

  /** Commands that needed a leader but were served without one. */
  get sloppyCommands(): number {
    return this.#leaderless.fallbackCount;
  }

  get directHints(): DirectHintWriterApi {
    return this.#leaderless.directWriter;
  }

  get colocatedAt(): number | undefined {
    return this.#deps.affinity.colocatedAt;
  }

  /** The number of local clients' commands that are being routed, which excludes those on the fast path. */
  get open(): number {
    return this.#coordinator.open.size;
  }

  isSaturatedFor(oldest: RoutedRequest | undefined): boolean {
    return this.#coordinator.open.isSaturatedFor(oldest);
  }

  countWaiting(): WaitingCommandCounts {
    return this.#coordinator.countWaiting();
  }

  get holdsCommands(): boolean {
    return this.#coordinator.held.size > 0;
  }

  get oldestSent(): number {
    return this.#coordinator.open.oldestSent;
  }

  /** Creates the handler of commands across slots, which sends its own requests through this router. */
  handleTransactions<Handler extends TransactionHandler>(create: (deps: TransactionHandlerDeps) => Handler): Handler {
    const run = (request: RoutedRequest): void => this.run(request);
    const pauseOf = (db: number): Promise<undefined> | undefined => this.pauseOf(db);
    const destinationOf = (partition: number): number | undefined => this.routes.to(partition);
    const runner = this.#requireRunner;
    return (this.#transactions = create({ executor: this.#executor, run, destinationOf, pauseOf, runner }));
  }

  /** Sets the `runner` that executes the commands routed to this node. */
  begin(runner: CommandRunner): void {
    this.#runner = runner;
  }

  partitionAt(db: number, position: number): number | undefined {
    return this.#deps.leaders.partitions.at(db, position);
  }

  rangeIdAt(db: number, position: number): number | undefined {
    return this.#deps.leaders.partitions.rangeIdAt(db, position);
  }

  admits(partition: number, db: number): boolean {
    return this.#deps.leaders.partitions.admits(partition, db);
  }

  pauseOf(db: number): Promise<undefined> | undefined {
    const { partitions } = this.#deps.leaders;
    if (partitions.attempt === undefined) return undefined;
    this.#pause.update(partitions);
    return this.#pause.of(db);
  }

  /** Whether no command of this node's clients is in progress in the partitions that are about to be switched. */
  isDrained(): boolean {
    const { partitions } = this.#deps.leaders;
    return !this.#coordinator.hasOpen((partition) => partitions.isSwitching(partition));
  }

  /** See `TransactionHandler.hasRecordsOf`. */
  hasUnresolvedTransactions(db: number): boolean {
    return this.#requireTransactions().hasRecordsOf(db);
  }

  leaderOf(partition: number): number | undefined {
    return this.routes.leaderOf(partition);
  }

  mayRunWithoutLeader(db: number, level: Level): boolean {
    const partition = this.partitionAt(db, 0);
    const demand = partition === undefined ? undefined : this.routes.demandOf(partition, level);
    return demand !== undefined && 'leaderless' in demand && demand.leaderless !== undefined;
  }

  run(request: RoutedRequest): void {
    const partition = this.#deps.leaders.partitions.ofRange(request.rangeId);
    if (partition === undefined) return request.onEnd(rejectedOutcome('unavailable', PARTITIONS_SPLIT_ERROR_MESSAGE));
    const refusal = this.routes.refusal(partition);
    if (refusal !== undefined) return request.onEnd(refusal);
    this.#coordinator.run(request, partition);
    this.#deps.leaders.wake();
  }

  onClientLeft(): void {
    this.#coordinator.onClientLeft();
  }

  mayFollow(request: RoutedRequest): boolean {
    return this.#coordinator.mayFollow(request);
  }

  /** See `LeaderExecutor.writeAside`. */
  writeAside(partition: number, work: () => void, completes?: RequestId): boolean {
    return this.#executor.writeAside(partition, work, completes);
  }

  /** See `LeaderExecutor.runningRequest`. */
  get runningRequest(): RequestId | undefined {
    return this.#executor.runningRequest;
  }

  /** The partitions whose commands this node runs. */
  get ledPartitions(): Iterable<number> {
    return this.#executor.ledPartitions;
  }

  /** Returns the id of the connection that sent the open request with this sequence number, or 0. */
  clientOf(count: number): number {
    return this.#coordinator.open.get(count)?.client ?? 0;
  }

  onActivity(peer: number): void {
    this.#coordinator.onMessage(peer);
  }

  onElected(partition: number): void {
    this.#requireTransactions().onElected(partition);
  }

  onNotice(notice: ReplicationNoticeToLocalNode, nowMs: number): void {
    this.#isEndingTurn = true;
    if (notice.type === 'serves' || notice.type === 'left' || notice.type === 'caught-up')
      this.#deps.node.evictor.onRingChange();
    if (notice.type === 'committed') this.#executor.committed(notice.token);
    else if (notice.type === 'unknown') this.#executor.returnToSender(notice.token);
    else if (notice.type === 'left') this.#onSteppedDown(notice.partition);
    else if (notice.type === 'serves') {
      // The last changes of the previous leader may not have reached all tracking clients.
      this.#deps.node.keyChanges.reset('leader');
      this.#executor.becameLeader(notice.partition, nowMs);
      this.#requireTransactions().onTermStart(notice.partition);
      this.#coordinator.retryHeld(notice.partition);
      this.#deps.node.collector.sweepSoon(this.#deps.leaders.partitions.rangesOf(notice.partition));
    }
  }

  onTick(nowMs: number): void {
    const { affinity, leaders } = this.#deps;
    this.routes.updateReachability(nowMs);
    this.#offers.tick();
    this.#coordinator.tick(nowMs);
    for (const [peer, caller] of this.#callers) {
      if (caller.commandCount + caller.writeCount > 0) affinity.served(peer, caller.commandCount, caller.writeCount);
      caller.commandCount = caller.writeCount = 0;
    }
    const { leadership } = leaders;
    if (leadership !== undefined) affinity.tick(leadership, this.counts, this.#executor.servesAny, nowMs);
  }

  onTurnEnd(nowMs: number): void {
    const { partitions } = this.#deps.leaders;
    if (partitions !== this.#pause.partitions) this.#pause.update(partitions);
    this.#executor.endTurn(nowMs);
    this.#coordinator.endTurn(nowMs);
    this.#isEndingTurn = false;
    const { keyChanges } = this.#deps.node;
    if (keyChanges.isActive) keyChanges.relay?.flush();
    if (this.#withheld.isActive) this.#withheld.flush();
    if (this.#offers.isActive) this.#offers.flush();
    this.#forwarding.flush(nowMs, this.#onUnsent);
    if (this.#own.requests.length > 0) this.#own.endTurn();
  }

  onRollBack(): void {
    this.local.use(undefined);
  }

  onRestart(): void {
    this.local.use(this.#deps.leaders.leadership);
    this.#coordinator.onRestart();
    this.#executor.returnAllToSenders();
    this.#requireTransactions().onTermEnd(() => true);
  }

  onSplit(kept: ReadonlySet<number>): void {
    this.#coordinator.onSplit((rangeId) => this.#deps.leaders.partitions.ofRange(rangeId));
    this.#executor.onSplit(kept);
    this.#requireTransactions().onTermEnd((partition) => !kept.has(partition));
  }

  #onSteppedDown(partition: number): void {
    this.#executor.steppedDown(partition);
    this.#requireTransactions().onTermEnd((other) => other === partition);
  }

  #withdraw(to: number, request: RoutedRequest, scope: WithdrawalScope): void {
    const { bootId, node } = this.#deps;
    if (to !== node.identity.actor) this.#forwarding.send(to, withdrawalOf(request, scope));
    else this.#executor.withdraw({ node: to, boot: bootId, count: request.count }, scope);
    this.#deps.leaders.wake();
  }

  /** Handles a peer's commands, or the results of this node's commands. Throws a `CodecError` if they are malformed. */
  readonly #receive = (from: number, body: Uint8Array): true => {
    const nowMs = this.#deps.node.ports.clock.monotonicMs();
    const message = decodeCommandMessage(body);
    this.#coordinator.onMessage(from);
    if (message.type !== 'results') this.#deps.leaders.wake();
    if (message.type === 'commands') this.#serve(from, message, nowMs);
    else if (message.type === 'acceptances') this.#withheld.onAccepted(from, message.attempts);
    else {
      this.#forwarding.clocks.update(from, message.nowMs, nowMs);
      for (const end of message.results) this.#onResult(from, end, nowMs);
    }
    return true;
  };

  #onResult(from: number, end: ForwardedResult, nowMs: number): void {
    // An answer leaves no work for the end of the turn, except to start a successor, which schedules that itself.
    if (end.kind !== 'answered' || this.#offers.isActive) this.#deps.leaders.wake();
    if (end.kind === 'fetched') this.#leaderless.selector.onAnswered(from, end.count, nowMs);
    if (end.kind === 'offered') return this.#offers.add(from, end);
    if (end.kind === 'pause-writes') return this.#deps.node.workMemory.pauseForwardedWrites(from, end.leader);
    if (this.#offers.isActive && end.kind === 'answered') this.#offers.onAnswered(from, end);
    this.#coordinator.onResult(from, end);
  }

  #onLost(peer: number): void {
    this.routes.updateReachability(this.#deps.node.ports.clock.monotonicMs());
    this.#forwarding.lost(peer);
    this.#offers.lost(peer);
    this.#leaderless.selector.lost(peer);
    this.#deps.node.workMemory.pauseForwardedWrites(peer, 0);
    this.#coordinator.lost(peer);
  }

  #onLeft(peer: number): void {
    this.#callers.delete(peer);
    this.#forwarding.left(peer);
    this.#withheld.left(peer);
    this.#executor.onSenderLeft(peer);
  }

  #serve(from: number, { commands, bootId, sentMs }: CommandsMessage, receivedMs: number): void {
    const caller = this.#callers.get(from) ?? this.#addCaller(from, receivedMs);
    const sender: ForwardedRequestSender = { node: from, bootId, sentMs, onEnd: caller.onEnd };
    const { largeBytes } = this.#deps.node.workMemory;
    let nowMs = receivedMs;
    const requests: ForwardedRequest[] = [];
    for (const command of commands) {
      const request = new ForwardedRequest(sender, command, this.#partitionOf(command.rangeId));
      const previous = command.gap === 0 ? undefined : requests[requests.length - command.gap];
      requests.push(request);
      // Steps do not show where the clients are. Leaders would move to a busy primary, which would hand them back.
      if (command.role !== 'transaction-step') caller.commandCount += 1;
      if (command.writes) caller.writeCount += 1;
      if (command.attempt === 0 || command.isFetch === true) {
        this.#serveFetchOrWithdrawal(command, request);
        continue;
      }
      // If the leader is unreachable, start the election from this node, because the command's sender may have no
      // replica and then cannot start one.
      if (!this.routes.areAllReachable && this.routes.hasLostLeader(request.partition))
        this.#deps.leaders.leadership?.suspect(request.partition, nowMs);
      // Do not run a command that was sent before this connection opened: its sender may since have retried it
      // elsewhere.
      if (sentMs < caller.sinceMs) {
        request.end('elsewhere', this.routes.leaderOf(request.partition));
        continue;
      }
      // Advance the hybrid logical clock to the time at which the command was first sent, so that the command never
      // runs at an earlier timestamp. Duplicate detection relies on this, because it expires remembered request ids by
      // timestamp.
      this.#deps.node.stamps.adopt(command.firstSentStamp, MAX_CLOCK_SKEW_MS);
      if (isClientCommand(command)) this.counts.routed(command.writes ? 'write' : 'read', 'for-peer');
      nowMs = this.#executor.execute(request, nowMs, previous);
      if (command.body.length > largeBytes && command.writes && request.kind !== 'elsewhere')
        this.#throttle.onLargeWrite(from);
    }
  }

  #serveFetchOrWithdrawal(command: ForwardedCommand, request: ForwardedRequest): void {
    const scope = withdrawalScopeOf(command);
    if (scope === undefined) this.#leaderless.serveFetch(request);
    else this.#executor.withdraw(request, scope);
  }

  /**
   * Creates the state of the connection on which a peer is currently sending commands. A result is sent only on the
   * connection on which its command arrived. Otherwise a peer that has restarted, and therefore reuses request numbers,
   * could take an old result for that of a new command.
   */
  #addCaller(node: number, nowMs: number): Caller {
    const { workMemory } = this.#deps.node;
    const onEnd = (end: ForwardedResult): void => {
      if (this.#callers.get(node)?.onEnd !== onEnd) return;
      if (end.reply.length > workMemory.largeBytes && mayWithhold(end)) this.#withheld.add(node, end);
      else this.#forwarding.answer(node, end);
      if (!this.#isEndingTurn) this.#deps.leaders.wake();
    };
    const caller = { sinceMs: Math.floor(nowMs), onEnd, commandCount: 0, writeCount: 0 };
    this.#callers.set(node, caller);
    return caller;
  }

  #makeExecutor(): LeaderExecutor {
    const { leaders, node } = this.#deps;
    return new LeaderExecutor({
      node,
      store: leaders.store,
      appends: leaders.appends,
      peerWork: leaders.peerWork,
      routes: this.routes,
      runner: this.#requireRunner,
      transactions: this.#requireTransactions,
      leaders,
      wake: this.#wake,
    });
  }

  #makeOwnRun(): OwnCommandRun {
    const { bootId, node } = this.#deps;
    const { actor } = node.identity;
    const onEnd = (end: ForwardedResult): void => this.#coordinator.onResult(actor, end);
    const { clock } = node.ports;
    return new OwnCommandRun({ clock, node: actor, bootId, onEnd, executor: this.#executor, wake: this.#wake });
  }

  #makeCoordinator(): CommandCoordinator {
    const { bootId, deadlines, leaders, peers } = this.#deps;
    const { identity, ports, scheduler, stamps, workMemory } = this.#deps.node;
    const [{ clock }, node] = [ports, identity.actor];
    return new CommandCoordinator({
      clock,
      node,
      bootId,
      deadlines,
      peerWork: leaders.peerWork,
      routes: this.routes,
      runner: this.#requireRunner,
      transactions: this.#requireTransactions,
      wake: this.#wake,
      counts: this.counts,
      busy: peers.busy,
      stamps,
      hints: new HintBarrier({ leaders, runner: this.#requireRunner }),
      probe: ports.probe,
      memory: workMemory.forwarding,
      runTo: (to) => (to === node ? this.#own : this.#forwarding.runTo(to)),
      withdraw: (to, request, scope) => this.#withdraw(to, request, scope),
      patience: scheduler.patience,
      gapAfter: (to, place) => (to === node ? this.#own.gapAfter(place) : this.#forwarding.gapAfter(to, place)),
      prepareLeaderless: (request, onLeaderlessEnd) => this.#leaderless.prepare(request, onLeaderlessEnd),
      suspect: (partition) => leaders.leadership?.suspect(partition, clock.monotonicMs()),
    });
  }

  #makeFastPath(): LocalCommandFastPath {
    const { leaders, node } = this.#deps;
    return new LocalCommandFastPath({
      engine: node.engine,
      running: node.recordStore.running,
      leaders,
      routes: this.routes,
      held: this.#coordinator.held,
      counts: this.counts,
      expiredDeletes: this.#executor.expiredDeletes,
      onAppend: (batch, number) => {
        leaders.appends.wrote(batch, number);
        leaders.wake();
      },
    });
  }

  #makeLeaderlessService(): LeaderlessService {
    const { bootId, leaders, node, policy, recoveryStatus, ring } = this.#deps;
    return new LeaderlessService({
      peers: this.#deps.peers,
      node,
      ring,
      recoveryStatus,
      bootId,
      policy,
      store: leaders.store,
      appends: leaders.appends,
      counts: this.counts,
      routes: this.routes,
      forwarding: this.#forwarding,
      runner: this.#requireRunner,
      leaders,
      wake: this.#wake,
      nextId: () => this.#coordinator.nextId(),
    });
  }

  #makeThrottle(): LargeWriteThrottle {
    const { node } = this.#deps;
    const pause = (peer: number, durationMs: number): void => {
      const notice = { count: 0, attempt: 0, kind: 'pause-writes', reply: EMPTY_RANGE, leader: durationMs } as const;
      this.#callers.get(peer)?.onEnd(notice);
    };
    const intervalMs = (): number => node.engine.largeWriteIntervalMs;
    return new LargeWriteThrottle({ clock: node.ports.clock, intervalMs, pause });
  }

  #makeReplyOffers(): [WithheldReplies, ReceivedOffers] {
    const { ports, stamps, workMemory } = this.#deps.node;
    const answer = (to: number, result: ForwardedResult): void => this.#forwarding.answer(to, result);
    const deps = { clock: ports.clock, peers: this.#deps.peers, stamps, workMemory, answer, wake: this.#wake };
    const offers = new ReceivedOffers(deps, (leader, { count, attempt }) =>
      this.#coordinator.onResult(leader, { count, attempt, kind: 'running', reply: EMPTY_RANGE, leader: 0 }),
    );
    return [new WithheldReplies(deps), offers];
  }
}

/** The step of a transaction holds locks, so its reply must not wait for a client that reads slowly. */
function mayWithhold(end: ForwardedResult): end is ForwardedRequest {
  return end.kind === 'answered' && end instanceof ForwardedRequest && end.role !== 'transaction-step';
}
