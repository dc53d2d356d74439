/**
 * Runs the replication protocol (`@torc/cluster/leadership`) on this node's storage engine, clock and connections. The
 * lifecycle states are defined in `replication-lifecycle.ts`. This file knows nothing about commands: the command
 * router subscribes to it as an observer.
 *
 * 1. This node sends its appends on the connection that it opened to the follower, and the acknowledgements return on
 *    the same connection. When the connection closes, that replication stream ends.
 * 2. The protocol's pending output is flushed at the end of each event-loop turn, and before each commit log batch is
 *    written. The second flush ensures that changes and their log positions are written in the same batch.
 * 3. The protocol is given its partitions only after the peers have accepted this node's startup handshake. Otherwise a
 *    node whose disk was replaced by an empty one could vote.
 * 4. The protocol learns of a sync at the end of a turn. If it must wait for a follower anyway, the sync gets no turn
 *    of its own, and is reported with the acknowledgement or at the next tick.
 */
import { assert } from '@torc/base/assert';
import type { ReplicationProtocolDeps } from '@torc/cluster/replication/protocol-context';
import type { ReplicaComparisonRequest, RunningReplicaComparison } from '@torc/cluster/replication/changes';
import { decodeReplicationMessage, encodeReplicationMessageInParts } from '@torc/cluster/replication/codec/codec';
import { MessageItemWriter } from '@torc/cluster/replication/codec/item-writer';
import {
  LEADER_OPTIONS,
  type LeaderOptions,
  type RateLimitedWorkKind,
} from '@torc/cluster/replication/protocol-context';
import type { ReplicationNoticeToLocalNode, OutgoingMessage } from '@torc/cluster/replication/outbox';
import type { Hint } from '@torc/cluster/replication/messages';
import type { Renumbering } from '@torc/cluster/replication/partition-split';
import { Leadership } from '@torc/cluster/leadership';
import { EMPTY_REPLICATION_OVERVIEW, type ReplicationOverview } from '@torc/cluster/replication/overview';
import type { NodeParts } from '@torc/node/node-parts';
import { Ticker } from '@torc/node/time/ticker';
import { AntiEntropy } from '../anti-entropy/anti-entropy.ts';
import { PeerWorkBudget } from '../pacing/peer-work-budget.ts';
import { REPLICATION_SEND_BUFFER } from '../peers/message-io.ts';
import type { ReplicaStateChangeRequester } from '../membership/replica-state-change-requester.ts';
import type { LogProgressExchange } from '../membership/log-progress-exchange.ts';
import { tryDecode } from '../peers/receive-message.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { hintWithRecomputedPartition } from './replica-store/hint-records.ts';
import { EngineReplicaStore } from './engine-replica-store.ts';
import { LogBatchToReplicationAppendMap } from './log-batch-to-replication-append-map.ts';
import { ReplicationLifecycle } from './replication-lifecycle.ts';
import type { Partitions } from './partitions.ts';
import { ReplicaPlacementApplier } from './replica-placement-applier.ts';
import { ReplicaRecovery } from './recovery/replica-recovery.ts';
import { SstableTransfers } from './transfer/sstable-transfers.ts';

/** Delay before a retry, after the disk or a peer's send queue was full. */
const RETRY_MS = 100;

/**
 * A node's replication stream ids must increase across restarts, so they are based on `epoch * BOOTS_PER_EPOCH + boot`,
 * where `epoch` is the topology's version. The boot count alone is not enough, because it restarts from 1 when the disk
 * is replaced. In that case the epoch has increased, so the sum still grows.
 */
const BOOTS_PER_EPOCH = 2 ** 20;

/**
 * Small limits on the changes kept for follower catch-up. Simulations use them because their workloads would never
 * reach the defaults.
 */
const SHORT_BACKLOGS: Partial<LeaderOptions> = { backlogBytes: 64, backlogReviewMs: 200, missedKeysBytes: 40 * 1024 };

export interface ReplicationHostDeps
  extends PickNodeDependencies<'clock' | 'probe' | 'random' | 'ring' | 'peers' | 'recoveryStatus'> {
  readonly node: Pick<
    NodeParts,
    'engine' | 'evictor' | 'feeds' | 'identity' | 'keyLocks' | 'pacer' | 'ports' | 'recordStore' | 'stamps'
  >;
  readonly requests: ReplicaStateChangeRequester;
  readonly progress: Pick<LogProgressExchange, 'beforeMessage'>;
  readonly mayFollow: NonNullable<ReplicationProtocolDeps['mayFollow']>;
  readonly onLeaderLost: NonNullable<ReplicationProtocolDeps['onLeaderLost']>;
  readonly onDropped: NonNullable<ReplicationProtocolDeps['onDropped']>;
  /** Called when all batches up to this one are committed, so that their writes can be acknowledged. */
  onCommitted(batch: number): void;
  /** Called when this node loses leadership. Unacknowledged writes in batches after `above` may be rolled back. */
  onAbandoned(above: number): void;
}

/** The layer above replication, which runs commands on it. */
export interface ReplicationObserver {
  /** Whether any command is waiting for a leader, for followers, or for hints to be delivered. */
  readonly holdsCommands: boolean;
  /** The number of client commands in progress. The replication timer does not pause while any are in progress. */
  readonly open: number;
  /** A replication message has arrived from the peer. */
  onActivity(peer: number): void;
  /** See `ReplicationProtocolDeps.onElected`. */
  onElected(partition: number): void;
  /** A turn's notices are always followed by `onTurnEnd`. */
  onNotice(notice: ReplicationNoticeToLocalNode, nowMs: number): void;
  onTick(nowMs: number): void;
  onTurnEnd(nowMs: number): void;
  /**
   * Called after a full disk has rolled a log batch back. `ReplicationHost.leadership` is undefined until `onRestart`.
   */
  onRollBack(): void;
  /**
   * Called when the protocol has restarted. The new `ReplicationHost.leadership` will not notify commands that were
   * waiting on the old instance.
   */
  onRestart(): void;
  /** Called after the partitions have been split and renumbered, except those in `kept`. */
  onSplit(kept: ReadonlySet<number>): void;
}

/** Counters since startup. */
interface ReplicationCounts {
  /** The terms that this node has led. It rises together with `overview.leads`, so that a status is consistent. */
  terms: number;
  /** The elections that this node has started, by cause. */
  readonly elections: Map<string, number>;
  /** The catch-ups of this node's replicas, by outcome. */
  readonly catchUps: Map<string, number>;
}

export class ReplicationHost {
  readonly store: EngineReplicaStore;
  readonly appends: LogBatchToReplicationAppendMap;
  readonly recovery: ReplicaRecovery;
  readonly antiEntropy: AntiEntropy;
  readonly transfers: SstableTransfers;
  readonly peerWork: PeerWorkBudget;
  readonly counts: ReplicationCounts = { terms: 0, elections: new Map(), catchUps: new Map() };
  readonly #deps: ReplicationHostDeps;
  readonly #lifecycle = new ReplicationLifecycle();
  readonly #placing: ReplicaPlacementApplier;
  readonly #writer = new MessageItemWriter(REPLICATION_SEND_BUFFER);
  /**
   * The peers to which a new replication stream must be opened, each with the earliest time at which that may happen.
   * The stream is opened only after the peer has also confirmed that this node's disk is not a stale copy.
   */
  readonly #pendingStreams = new Map<number, number>();
  /**
   * The replication protocol's in-memory state. When a full disk makes the commit log roll a batch back, this state no
   * longer matches the disk and must not be acted on. To be safe, use the `leadership` getter, which returns undefined
   * in that case.
   */
  #protocol: Leadership;
  #observer: ReplicationObserver | undefined;
  #restarts = 0;
  #committedBatch = 0;
  readonly #ticker: Ticker;
  /** Whether work has arisen since the last call of `#endTurn`. */
  #isTurnEndDue = false;
  /** Whether `#onTurnEnd` is registered. It must be registered only once, because each call renews `peerWork`. */
  #isTurnEndScheduled = false;
  /**
   * The number of the newest durable commit log batch. If `#isDurableDue` is set, it is reported to the replication
   * protocol by the next call of `#endTurn`.
   */
  #durableBatch = 0;
  #isDurableDue = false;
  /** Whether this node has sent a replication append to a follower since the last log batch became durable. */
  #hasSentAppend = false;
  #hasReceivedAppend = false;
  readonly #onNextTurnEnd = (): void => {
    this.#isDurableDue = true;
    this.#endTurn();
  };
  readonly #onTurnEnd = (): void => {
    this.#isTurnEndScheduled = false;
    if (this.#isTurnEndDue) this.#endTurn();
    this.peerWork.renew();
  };

  constructor(deps: ReplicationHostDeps) {
    const { clock, node, peers, probe, random, recoveryStatus, requests, ring } = deps;
    const { engine } = node;
    const partitions = (): Partitions => this.partitions;
    const wake = (): void => this.wake();
    this.#deps = deps;
    this.peerWork = new PeerWorkBudget(clock, probe);
    this.#ticker = new Ticker(clock, {
      tick: (nowMs, sleptMs) => this.#tick(nowMs, sleptMs),
      isIdle: (nowMs) => this.#isIdle(nowMs),
    });
    this.#placing = new ReplicaPlacementApplier({
      clock,
      probe,
      ring,
      recoveryStatus,
      engine,
      split: (renumbering, renumber) => this.#split(renumbering, renumber),
      onLayoutChange: () => this.#onLayoutChange(),
    });
    this.store = new EngineReplicaStore(node, partitions, wake);
    this.appends = new LogBatchToReplicationAppendMap(engine.durableBatch);
    this.store.onMerged = (number) => this.appends.wrote(engine.openBatch, number);
    this.recovery = new ReplicaRecovery({
      clock,
      probe,
      node,
      peers,
      ring,
      recoveryStatus,
      requests,
      store: this.store,
      placing: this.#placing,
      partitions,
      leadership: () => this.leadership,
    });
    const leadership = (): Leadership | undefined => this.#active();
    const mayLoseRecords = (one: number): boolean => this.recovery.damage.has(one) || this.store.isDropping(one);
    this.antiEntropy = new AntiEntropy({ node, peers, random, partitions, leadership, mayLoseRecords, wake });
    const { store } = this;
    this.transfers = new SstableTransfers({ node, peers, partitions, leadership, mayLoseRecords, store, wake });
    this.#protocol = this.#createProtocol();
    ring.onChange(() => this.wake());
    recoveryStatus.onDoubt(() => this.#restart());
    peers.handlers.onMessage('lead', this.#receive);
    peers.handlers.onRound(() => this.#ticker.poll());
    peers.handlers.on('reached', (peer) => this.#onReached(peer));
    peers.handlers.on('lost', (peer) => this.#onLost(peer));
    peers.handlers.on('left', (peer) => this.#onLeft(peer));
  }

  /** The replication protocol. Undefined after a full disk has rolled a log batch back, until the protocol restarts. */
  get leadership(): Leadership | undefined {
    return this.#lifecycle.matchesDisk ? this.#protocol : undefined;
  }

  /**
   * The replication protocol instance, if it is safe to use. It is undefined until the peers have confirmed that this
   * node's disk is not an outdated copy and all partitions are loaded. It is also undefined after `close`.
   */
  get trusted(): Leadership | undefined {
    return this.#deps.recoveryStatus.state === 'sound' && this.#protocol.isPlaced ? this.#active() : undefined;
  }

  /**
   * The partitions as replication currently numbers them. During a split, the newest topology may briefly have twice as
   * many partitions as this.
   */
  get partitions(): Partitions {
    return this.#placing.partitions;
  }

  get overview(): ReplicationOverview {
    return this.leadership?.overview ?? EMPTY_REPLICATION_OVERVIEW;
  }

  /** Whether ticks are paused because all peers are up, all local replicas have leaders, and no work is pending. */
  get isIdle(): boolean {
    return this.#ticker.isAsleep;
  }

  get hasStagedCopy(): boolean {
    return this.#protocol.hasStagedCopy;
  }

  /** Whether the protocol has not been given all placements of the newest topology yet. */
  get isPlacing(): boolean {
    return this.#placing.isWaiting;
  }

  /** See `ReplicaPlacementApplier.freeze`. */
  freeze(): boolean {
    return this.trusted !== undefined && this.#placing.freeze(this.trusted);
  }

  get hintCount(): number {
    return this.store.hinted.count;
  }

  /**
   * The hinted writes that this node holds. Use this only for status reports, because it is out of date after a full
   * disk has rolled a log batch back.
   */
  get hints(): Pick<Leadership['hints'], 'has' | 'held'> {
    return this.#protocol.hints;
  }

  /** Whether this node has a complete and undamaged copy of the partition. */
  hasCompleteReplica(partition: number): boolean {
    return this.leadership?.hasCompleteReplica(partition) === true && !this.recovery.damage.has(partition);
  }

  /** Durably replaces hints that this node holds. Returns false if the disk is full. */
  replaceHints(removed: readonly Hint[], added: readonly Hint[]): boolean {
    if (removed.length === 0) return true;
    this.#active()?.hints.replace(removed, added);
    this.store.hinted.remerge();
    this.store.eraseForgottenHints();
    this.wake();
    return this.#active() !== undefined && this.store.commit();
  }

  observe(observer: ReplicationObserver): void {
    assert(this.#observer === undefined, 'replication must have only one observer');
    this.#observer = observer;
  }

  /** Starts taking part in elections and replication. */
  begin(): void {
    const { engine } = this.#deps.node;
    if (!this.#lifecycle.apply('begin')) return;
    engine.pending.waitFor(this.appends);
    engine.beforeBatch(() => {
      this.#flush(this.#deps.clock.monotonicMs());
      this.#finishFlush();
    });
    this.#restartLater();
    this.wake();
    this.#ticker.start();
    this.antiEntropy.begin();
  }

  /** Schedules the sending of pending replication messages for the end of this event-loop turn. */
  wake(): void {
    this.#ticker.wake();
    this.#scheduleTurnEnd();
  }

  #scheduleTurnEnd(): void {
    this.#isTurnEndDue = true;
    if (this.#isTurnEndScheduled || this.#lifecycle.isClosed) return;
    this.#isTurnEndScheduled = true;
    this.#deps.clock.onTurnEnd(this.#onTurnEnd);
  }

  onDurable(batch: number): void {
    const leadsAndFollows = this.#hasSentAppend && this.#hasReceivedAppend;
    this.#hasSentAppend = false;
    this.#hasReceivedAppend = false;
    this.#durableBatch = batch;
    this.appends.durable(batch);
    this.#reportCommitted();
    // If this node leads some partitions and follows in others, delay its acknowledgements. The commands that arrived
    // during the disk sync then run first, and the appends that they produce can share socket writes with the
    // acknowledgements.
    if (leadsAndFollows) return this.#deps.clock.onTurnEnd(this.#onNextTurnEnd);
    this.#isDurableDue = true;
    if (this.leadership?.mayPostponeDurable !== true) this.#scheduleTurnEnd();
  }

  /** Call when the commit log has rolled a batch back because the disk was full. */
  onRefused(): void {
    if (!this.#lifecycle.apply('rollBack') || this.#lifecycle.isClosed) return;
    this.#deps.node.recordStore.running.isHalted = true;
    this.#observer?.onRollBack();
    this.#restartLater();
  }

  close(): void {
    this.#lifecycle.apply('close');
    this.#ticker.stop();
    this.antiEntropy.close();
    this.transfers.close();
    this.store.close();
  }

  /** Records a clean stop on disk. Call it last, when no more appends can arrive. */
  noteStop(): void {
    if (this.#lifecycle.state === 'closed') this.store.noteStop(this.#protocol.maintenance);
  }

  #active(): Leadership | undefined {
    return this.#lifecycle.isClosed ? undefined : this.leadership;
  }

  #createProtocol(): Leadership {
    const { clock, node, peers, probe, ring } = this.#deps;
    const { catchUps, elections } = this.counts;
    const deps: ReplicationProtocolDeps = {
      node: node.identity.actor,
      boot: ring.epoch * BOOTS_PER_EPOCH + node.identity.boot,
      isDamaged: (partition: number): boolean => this.recovery.damage.has(partition),
      onElection: (cause: string): void => void elections.set(cause, (elections.get(cause) ?? 0) + 1),
      onElected: (partition: number): void => {
        this.counts.terms += 1;
        this.#observer?.onElected(partition);
      },
      onCatchUp: (outcome: string): void => void catchUps.set(outcome, (catchUps.get(outcome) ?? 0) + 1),
      compare: (request: ReplicaComparisonRequest): RunningReplicaComparison => this.antiEntropy.compare(request),
      pace: (kind: RateLimitedWorkKind, work: () => void): boolean => node.pacer.attempt(kind, work),
      holdsCommands: (): boolean => this.#observer?.holdsCommands === true,
      hasClients: (): boolean => node.pacer.ringLoad().hasClients,
      wake: (): void => this.#ticker.wake(),
      flushSoon: (): void => this.wake(),
      attemptMerge: (merge: () => void): boolean => this.peerWork.attempt('merges', merge),
      batchesHints: true,
      mayFollow: this.#deps.mayFollow,
      onLeaderLost: this.#deps.onLeaderLost,
      onDropped: this.#deps.onDropped,
      busy: peers.busy,
      tables: this.transfers,
      store: this.store,
      options: probe.cruel('short-backlogs') ? { ...LEADER_OPTIONS, ...SHORT_BACKLOGS } : LEADER_OPTIONS,
      probe,
      stamp: (): number => node.stamps.highest + 1,
      nowMs: clock.monotonicMs(),
      restartCount: this.#restarts,
    };
    return new Leadership(deps, this.store.hints);
  }

  #restartLater(): void {
    if (this.#lifecycle.state === 'rolled-back') this.#deps.clock.setTimer(RETRY_MS, () => this.#restart());
  }

  /** Rebuilds the protocol state from disk, as at startup, and opens new streams in both directions. */
  #restart(): void {
    if (!this.#lifecycle.allows('restart')) return;
    const { clock, peers, ring } = this.#deps;
    assert(!this.store.isMidCommand, 'the protocol restarts between commands');
    this.#restarts += 1;
    // The open append is abandoned, so its trailing entries stay in the local batch, like its other entries.
    this.store.trailing.takeEntries('all');
    this.store.refused();
    this.#deps.onAbandoned(this.#committedBatch);
    this.appends.clear();
    this.#protocol = this.#createProtocol();
    this.#placing.reset();
    // Mark replication as running only after the `onAbandoned` callback above. That callback may run commands, and they
    // must not get access to the old protocol instance.
    this.#lifecycle.apply('restart');
    peers.closeInbound();
    for (const peer of ring.others) if (peers.isConnected(peer)) this.#onReached(peer);
    this.#beginStreams(this.#protocol, clock.monotonicMs());
    this.#placing.place(this.#protocol, this.store);
    this.#observer?.onRestart();
    this.wake();
  }

  /**
   * Splits the partitions, and switches all state that is indexed by partition to the new partition numbers in one
   * synchronous step.
   */
  #split(renumbering: Renumbering, renumber: () => void): void {
    const renumberAll = (): void => {
      renumber();
      this.store.onSplit();
    };
    this.#protocol.split.apply(renumbering, renumberAll, this.#deps.clock.monotonicMs(), (one) =>
      this.partitions.has(one),
    );
    this.#regroupHints();
    this.recovery.damage.onSplit();
    this.#observer?.onSplit(renumbering.kept);
    this.#deps.probe.reached(renumbering.doublings > 0 ? 'doubling: replicas split' : 'layout: partitions reassigned');
  }

  #onLayoutChange(): void {
    this.store.onRangesChanged();
    this.#regroupHints();
  }

  #regroupHints(): void {
    this.#protocol.hints.regroup((hint) => hintWithRecomputedPartition(hint, this.partitions));
  }

  #onReached(peer: number): void {
    this.#pendingStreams.set(peer, this.#deps.clock.monotonicMs());
    this.#ticker.wake();
  }

  #onLost(peer: number): void {
    this.#protocol.streamEnded(peer, this.#deps.clock.monotonicMs());
    this.wake();
  }

  #onLeft(peer: number): void {
    this.#ticker.hurry();
    this.leadership?.leaderGone(peer, this.#deps.clock.monotonicMs());
    this.wake();
  }

  /** Handles a replication message from a peer. Returns false if the connection must be closed. */
  readonly #receive = (from: number, { body }: { readonly body: Uint8Array }): boolean => {
    const message = tryDecode(decodeReplicationMessage, body);
    if (message === undefined) return false;
    this.#observer?.onActivity(from);
    if (message.type === 'append') this.#hasReceivedAppend = true;
    const { leadership } = this;
    // Drop the message if the replication protocol is waiting to restart after a log rollback. The restart closes this
    // connection, and the peer then resends everything.
    if (leadership === undefined) return true;
    const isAccepted = this.recovery.receive(leadership, from, message);
    this.wake();
    return isAccepted;
  };

  #beginStreams(leadership: Leadership, nowMs: number): void {
    const { peers, recoveryStatus } = this.#deps;
    for (const [peer, dueMs] of this.#pendingStreams) {
      if (nowMs < dueMs || !recoveryStatus.isAcceptedBy(peer)) continue;
      this.#pendingStreams.delete(peer);
      if (peers.isConnected(peer)) leadership.connected(peer);
    }
  }

  #tick(nowMs: number, sleptMs: number): void {
    const { leadership } = this;
    if (leadership !== undefined) {
      this.#placing.place(leadership, this.store);
      if (this.#pendingStreams.size > 0) this.#beginStreams(leadership, nowMs);
      leadership.tick(nowMs, sleptMs);
      this.store.tick(leadership.maintenance, nowMs);
      this.recovery.tick(nowMs);
    }
    this.#observer?.onTick(nowMs);
    // While commands are in progress, delay sending this tick's messages until the end of the event-loop turn. They can
    // then share socket writes with the commands' messages.
    if ((this.#observer?.open ?? 0) > 0) this.#scheduleTurnEnd();
    else if (!this.#isTurnEndDue) this.#endTurn();
  }

  #isIdle(nowMs: number): boolean {
    if (this.trusted?.isIdle !== true || this.#placing.isWaiting || this.#pendingStreams.size > 0) return false;
    return (this.#observer?.open ?? 0) === 0 && this.#deps.peers.areAllUp(nowMs);
  }

  #endTurn(): void {
    this.#isTurnEndDue = false;
    if (this.#lifecycle.isClosed) return;
    const nowMs = this.#deps.clock.monotonicMs();
    if (this.#isDurableDue) this.leadership?.durable(this.#durableBatch, nowMs);
    this.#isDurableDue = false;
    this.leadership?.hints.deliver();
    this.#flush(nowMs);
    const { leadership } = this;
    // A pending change to a partition's replica list can be applied only once the running commands are committed. They
    // may just have been, so try now. New commands are blocked for as long as the change is pending.
    if (leadership !== undefined && this.#placing.isWaiting) {
      this.#placing.place(leadership, this.store);
      this.#flush(this.#deps.clock.monotonicMs());
    }
    // Use `#protocol` instead of the `leadership` getter, which is undefined after a log rollback. Events that the
    // protocol queued before the rollback are still valid, and must be delivered.
    for (const notice of this.#protocol.takeNotices()) this.#observer?.onNotice(notice, nowMs);
    this.#observer?.onTurnEnd(nowMs);
    this.#finishFlush();
  }

  /** Queues the protocol's pending messages, and records its commit position. Must be followed by `#finishFlush`. */
  #flush(nowMs: number): void {
    const { leadership } = this;
    this.#deps.peers.cork();
    if (leadership?.flush(nowMs) !== true) return;
    for (const sent of leadership.takeMessages()) this.#send(leadership, sent, nowMs);
    // If this node lost leadership before some of its appends were committed, report those appends as abandoned first.
    // The commit position (`leadership.committed`) advances past abandoned appends, so recording it first would make
    // their writes appear committed.
    if (leadership.takeAbandoned()) {
      this.#reportCommitted();
      this.#deps.onAbandoned(this.#committedBatch);
    }
    this.appends.committed(leadership.committed);
  }

  /**
   * Writes out the queued replication messages, then reports committed batches so that clients get their replies. This
   * order lets followers sync their logs while this node writes the replies.
   */
  #finishFlush(): void {
    this.#deps.peers.uncork();
    this.#reportCommitted();
  }

  #reportCommitted(): void {
    const { agreedBatch } = this.appends;
    if (agreedBatch <= this.#committedBatch) return;
    this.#committedBatch = agreedBatch;
    assert(agreedBatch <= this.#deps.node.engine.durableBatch, 'a committed batch is on the local disk');
    this.#deps.node.pacer.committed(agreedBatch);
    this.#deps.onCommitted(agreedBatch);
  }

  #send(leadership: Leadership, sent: OutgoingMessage, nowMs: number): void {
    const { to, message } = sent;
    const { peers, progress, recoveryStatus } = this.#deps;
    // Until the peer has checked this disk, a hint may still be restamped, so it must have no other copy.
    if (message.type === 'hints' && message.keep.length + message.give.length > 0 && !recoveryStatus.isAcceptedBy(to))
      return;
    // Drop the append if the replication stream to this peer has ended, as it does when an earlier append did not fit
    // the send queue. A smaller append might still fit, but the peer would then see a gap in the stream.
    if (message.type === 'append' && this.#pendingStreams.has(to)) return;
    if (message.type === 'append') this.#hasSentAppend = true;
    progress.beforeMessage(to, message.type === 'ack', nowMs);
    if (!this.#enqueue(sent) && message.type === 'append' && peers.isConnected(to)) {
      // A stream must have no gaps, so end it when an append does not fit the send queue.
      leadership.streamEnded(to, nowMs);
      this.#pendingStreams.set(to, nowMs + RETRY_MS);
    }
  }

  /** Encodes a message into its connection's send queue. Returns false if it was not accepted. */
  #enqueue({ to, message, isDeferred }: OutgoingMessage): boolean {
    const { node, peers } = this.#deps;
    const { body, moreParts } = encodeReplicationMessageInParts(message, this.#writer);
    const lead = { kind: 'lead', stamp: node.stamps.last, body, moreParts } as const;
    if (message.type === 'ack') return peers.sendBack(to, lead);
    return isDeferred === true ? peers.sendDeferred(to, lead) : peers.send(to, lead);
  }
}
