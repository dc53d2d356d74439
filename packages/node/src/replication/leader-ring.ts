/**
 * A node of a ring whose partitions have leaders: the protocol of `@torc/cluster/leadership` with the node's engine, clock and connections.
 *
 * 1. Frames leave on the connection that this node opened, and their acknowledgements come back on it. When it ends, so does the stream.
 * 2. The turn of the protocol ends with the turn of the event loop, and before each batch of the log: so a batch has what was changed together with
 *    where that stands.
 * 3. A partition begins when nobody has anything against this start: an empty disk in the place of a lost one must not vote.
 */
import { assert } from '@torc/base/assert';
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Probe } from '@torc/base/ports/probe';
import type { Random } from '@torc/base/ports/random';
import type { Comparison } from '@torc/cluster/replication/changes';
import { decodeLeader, encodeLeader } from '@torc/cluster/replication/codec/codec';
import { LEADER_OPTIONS, type PacedWork } from '@torc/cluster/replication/protocol-context';
import type { LeaderPlacement } from '@torc/cluster/balancing/gathering';
import type { HeldHints } from '@torc/cluster/hints/hints';
import { Leadership } from '@torc/cluster/leadership';
import type { Message } from '@torc/cluster/replication/messages';
import { NO_OVERVIEW, type Overview } from '@torc/cluster/replication/overview';
import type { Term } from '@torc/cluster/replication/term';
import type { Level } from '@torc/base/level';
import { AntiEntropy, type AntiEntropyParts } from '../anti-entropy/anti-entropy.ts';
import type { NodeParts } from '../node-parts.ts';
import type { Deadlines } from '../time/deadlines.ts';
import { rejected, type Rejected } from '../outcome.ts';
import { decoded } from '../peers/decoded.ts';
import { LEAD_ROOM, type Peers } from '../peers/peers.ts';
import type { RequestCounts } from '../routing/request-counts.ts';
import type { RingView } from '../membership/ring-view.ts';
import type { PlacementRequests } from '../membership/placement-requests.ts';
import type { RecoveryStatus } from '../store/recovery-status.ts';
import { Router, type RouterParts } from '../routing/router.ts';
import { placedHint } from './copies/hint-records.ts';
import { EngineCopies } from './engine-copies.ts';
import { FrameBatches } from './frame-batches.ts';
import type { CommandRunner, LeaderApi, RoutedRequest, RequestOutcome, WithoutMajority } from '../request.ts';
import type { Partitions } from './partitions.ts';
import { Placing } from './placing.ts';
import { Recovery } from './recovery/recovery.ts';
import { WaitingStreams } from './recovery/waiting-streams.ts';
import { Transfers, type TransfersParts } from './transfer/transfers.ts';

/** How often it is looked whose leases and patience have run out. */
const TICK_MS = 10;
/** Several steps of a failover wait for a tick, so ticks come faster for a while after a leader's connection ended. */
const FAILOVER = { tickMs: 2, forMs: 250 };

/** After a refused batch the disk has so long to find room, and a peer's full queue to drain. */
const AGAIN_MS = 100;

/** A lost disk counts its starts anew, but under a higher epoch. Streams are named by both, so the newer name is higher. */
const BOOTS_PER_EPOCH = 2 ** 20;

export interface LeaderRingParts {
  readonly clock: Clock;
  readonly probe: Probe;
  readonly random: Random;
  readonly ring: RingView;
  readonly peers: Peers;
  readonly deadlines: Deadlines;
  readonly recoveryStatus: RecoveryStatus;
  readonly requests: PlacementRequests;
  /** Names this start. */
  readonly life: number;
  readonly withoutMajority: WithoutMajority;
  readonly leaderPlacement: LeaderPlacement;
  readonly policy: RouterParts['policy'];
  /** Everything up to this batch may be answered: a majority has it. */
  agreed(batch: number): void;
  /** What stands above this batch and is not answered may be undone: this node has stopped leading. */
  abandoned(above: number): void;
}

export class LeaderRing implements LeaderApi {
  readonly #parts: LeaderRingParts;
  readonly #node: NodeParts;
  #leadership: Leadership;
  readonly #copies: EngineCopies;
  readonly #frames: FrameBatches;
  readonly router: Router;
  readonly local: Router['local'];
  /** How often this node began to lead a partition. */
  terms = 0;
  /** How often replicas here came level with a leader, by outcome. */
  readonly joins: Map<string, number> = new Map();
  readonly recovery: Recovery;
  readonly antiEntropy: AntiEntropy;
  readonly transfers: Transfers;
  readonly #streams: WaitingStreams;
  /** What was told last. */
  #agreedBatch = 0;
  #runner: CommandRunner | undefined;
  /** How often the protocol began anew because the disk took something back. */
  #begunAgain = 0;
  /** It did, and what is in memory says more than the disk has. */
  #isBehindDisk = false;
  readonly #placing: Placing;
  #timer: Timer | undefined;
  #hurryUntilMs = 0;
  #isTurnSet = false;
  #isClosed = false;
  readonly #turnEnd = (): void => {
    if (this.#isTurnSet) this.#endTurn();
  };

  constructor(parts: LeaderRingParts, node: NodeParts) {
    const { engine } = node;
    this.#parts = parts;
    this.#node = node;
    this.#placing = new Placing({
      ...parts,
      engine,
      double: (doublings, renumber) => this.#double(doublings, renumber),
    });
    parts.ring.onChange(() => this.#turnSoon());
    this.#streams = new WaitingStreams(parts);
    parts.recoveryStatus.onDoubt(() => this.#beginAgain());
    this.#copies = new EngineCopies(node, () => this.#placing.partitions);
    this.#frames = new FrameBatches(engine.durableBatch);
    this.recovery = new Recovery({
      ...parts,
      node,
      copies: this.#copies,
      placing: this.#placing,
      leadership: () => this.#leadership,
      isBehindDisk: () => this.#isBehindDisk,
    });
    this.antiEntropy = new AntiEntropy(this.#replicaParts());
    this.transfers = new Transfers(this.#replicaParts());
    this.#leadership = this.#makeLeadership();
    this.#copies.onMerged = (number) => this.#frames.wrote(engine.openBatch, number);
    this.router = new Router({
      ...parts,
      node,
      copies: this.#copies,
      frames: this.#frames,
      placing: this.#placing,
      hasCopy: (partition) => this.hasCopy(partition),
      runner: () => {
        assert(this.#runner !== undefined, 'no command runs before the protocol has begun');
        return this.#runner;
      },
      partitions: () => this.#placing.partitions,
      leadership: () => (this.#isBehindDisk ? undefined : this.#leadership),
      wake: () => this.#turnSoon(),
    });
    this.local = this.router.local;
    this.local.use(this.#leadership);
  }

  get counts(): RequestCounts {
    return this.router.counts;
  }

  get withoutMajority(): WithoutMajority {
    return this.#parts.withoutMajority;
  }

  get gatheredAt(): number | undefined {
    return this.router.gathering.at;
  }

  get hintCount(): number {
    return this.#copies.hinted.count;
  }

  get heldHints(): readonly HeldHints[] {
    return this.#leadership.hints.held;
  }

  /** The protocol, while it knows all partitions and its knowledge is that of a disk which this node trusts. */
  get trusted(): Leadership | undefined {
    const isSound = this.#parts.recoveryStatus.state === 'sound' && !this.#isBehindDisk && !this.#isClosed;
    return isSound && this.#leadership.isPlaced ? this.#leadership : undefined;
  }

  /** From now on this node votes, leads and follows. `runner` carries commands out. */
  begin(runner: CommandRunner): void {
    const { engine } = this.#node;
    this.#runner = runner;
    engine.pending.waitFor(this.#frames);
    engine.beforeBatch(() => this.#sendFrames());
    this.#tick();
    this.antiEntropy.begin();
  }

  partitionAt(db: number, position: number): number | undefined {
    return this.#placing.partitions.at(db, position);
  }

  arcAt(db: number, position: number): number | undefined {
    return this.#placing.partitions.arcAt(db, position);
  }

  /** The partitions as they are numbered here. For a moment the topology may have twice as many. */
  get partitions(): Partitions {
    return this.#placing.partitions;
  }

  leaderOf(partition: number): number | undefined {
    return this.router.routes.leaderOf(partition);
  }

  /** Where a command of the partition can go now. */
  routeTo(partition: number): number | undefined {
    return this.router.routes.to(partition);
  }

  /** Why the replicas of a partition can never satisfy a level. */
  impossible(partition: number, level: Level): Rejected | undefined {
    const demand = this.router.routes.demandOf(partition, level);
    return 'impossible' in demand ? rejected('level-impossible', demand.impossible) : undefined;
  }

  termOf(partition: number): Term | undefined {
    return this.#isBehindDisk ? undefined : this.#leadership.termOf(partition);
  }

  get overview(): Overview {
    return this.#isBehindDisk ? NO_OVERVIEW : this.#leadership.overview;
  }

  hasCopy(partition: number): boolean {
    return !this.#isBehindDisk && this.#leadership.hasCopy(partition) && !this.recovery.damage.has(partition);
  }

  hasHints(partition: number): boolean {
    return this.#leadership.hints.has(partition);
  }

  run(command: RoutedRequest, deadlineMs: number, ended: (outcome: RequestOutcome) => void): void {
    this.router.run(command, deadlineMs, ended);
  }

  durable(batch: number): void {
    this.#frames.durable(batch);
    this.#agree();
    // Commands that arrived during the sync run first, so that the acknowledgement rides on their frame.
    this.#parts.clock.onTurnEnd(() => {
      if (this.#isBehindDisk || this.#isClosed) return;
      this.#leadership.durable(batch, this.#parts.clock.monotonicMs());
      this.#endTurn();
    });
  }

  /** The disk had no room for a batch. The log took it back, and with it what the protocol had written down. */
  refused(): void {
    if (this.#isBehindDisk) return;
    this.#isBehindDisk = true;
    if (this.#isClosed) return;
    this.#node.recordStore.running.isHalted = true;
    this.local.use(undefined);
    this.#parts.clock.setTimer(AGAIN_MS, () => this.#beginAgain());
  }

  /** This node reaches a peer, now or again. */
  reached(node: number): void {
    this.#streams.add(node, this.#parts.clock.monotonicMs());
  }

  lost(node: number): void {
    this.#leadership.streamEnded(node, this.#parts.clock.monotonicMs());
    this.router.lost(node, this.#parts.clock.monotonicMs());
    this.#turnSoon();
  }

  left(node: number): void {
    const nowMs = this.#parts.clock.monotonicMs();
    this.#hurryUntilMs = nowMs + FAILOVER.forMs;
    // It would mark its copies with positions that the disk has taken back.
    if (!this.#isBehindDisk) this.#leadership.leaderGone(node, nowMs);
    this.router.left(node);
    this.#turnSoon();
  }

  /** False: that was no message about leaders. */
  received(from: number, body: Uint8Array): boolean {
    const message = decoded(() => decodeLeader(body));
    if (message === undefined) return false;
    this.router.heard(from);
    if (this.#isBehindDisk) return true;
    const isTaken = this.recovery.receive(from, message);
    this.#turnSoon();
    return isTaken;
  }

  /** Commands of another node, or what became of this node's. */
  onMessage(from: number, body: Uint8Array): boolean {
    this.#turnSoon();
    const receive = (): boolean => {
      this.router.receive(from, body, this.#parts.clock.monotonicMs());
      return true;
    };
    return decoded(receive) === true;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.antiEntropy.close();
    this.transfers.close();
  }

  /** The last step of a clean stop, when no frame can come any more. */
  noteStop(): void {
    if (!this.#isBehindDisk) this.#copies.noteStop(this.#leadership.care.quietSpans);
  }

  #replicaParts(): AntiEntropyParts & TransfersParts {
    return {
      ...this.#parts,
      node: this.#node,
      partitions: () => this.#placing.partitions,
      leadership: () => (this.#isBehindDisk || this.#isClosed ? undefined : this.#leadership),
      isUnsteady: (partition) => this.recovery.damage.has(partition) || this.#copies.isDropping(partition),
      wake: () => this.#turnSoon(),
    };
  }

  #makeLeadership(): Leadership {
    const { clock, probe } = this.#parts;
    const { identity, stamps } = this.#node;
    const parts = {
      node: identity.actor,
      boot: this.#parts.ring.epoch * BOOTS_PER_EPOCH + identity.boot,
      isDamaged: (partition: number): boolean => this.recovery.damage.has(partition),
      onJoin: (outcome: string): void => void this.joins.set(outcome, (this.joins.get(outcome) ?? 0) + 1),
      compare: (partition: number, follower: number): Comparison => this.antiEntropy.compare(partition, follower),
      pace: (kind: PacedWork, work: () => void): boolean => this.#node.pacer.attempt(kind, work),
      holdsCommands: (): boolean => this.router.holdsCommands,
      tables: this.transfers,
      copies: this.#copies,
      options: LEADER_OPTIONS,
      probe,
      stamp: (): number => stamps.highest + 1,
      nowMs: clock.monotonicMs(),
      begunAgain: this.#begunAgain,
    };
    return new Leadership(parts, this.#copies.hints);
  }

  /** As after a start: with what the disk has, and with new streams in both directions. */
  #beginAgain(): void {
    if (this.#isClosed || this.#runner === undefined) return;
    const { peers, ring } = this.#parts;
    this.#begunAgain += 1;
    this.#copies.refused();
    this.#parts.abandoned(this.#agreedBatch);
    this.#frames.clear();
    this.#leadership = this.#makeLeadership();
    this.#placing.again();
    this.#isBehindDisk = false;
    this.local.use(this.#leadership);
    peers.speaking.cut();
    for (const { actor } of ring.topology.members) if (peers.isConnected(actor)) this.reached(actor);
    this.#streams.begin(this.#leadership, this.#parts.clock.monotonicMs());
    this.#placing.place(this.#leadership, this.#copies);
    this.router.leaveAll();
    this.#turnSoon();
  }

  /** Everything that is kept by partition changes over in one step. */
  #double(doublings: number, renumber: () => void): void {
    const split = (): void => {
      renumber();
      this.#copies.doubled();
    };
    this.#leadership.halving.double(doublings, split, this.#parts.clock.monotonicMs());
    this.#leadership.hints.regroup((hint) => placedHint(hint, this.partitions));
    this.recovery.damage.doubled();
    this.router.doubled();
    this.#parts.probe.reached('doubling: replicas split');
  }

  #tick(): void {
    const { clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (!this.#isBehindDisk) {
      this.#placing.place(this.#leadership, this.#copies);
      this.#streams.begin(this.#leadership, nowMs);
      this.#leadership.tick(nowMs);
      this.recovery.tick(nowMs);
    }
    this.router.tick(nowMs);
    this.#turnSoon();
    this.#timer = clock.setTimer(nowMs < this.#hurryUntilMs ? FAILOVER.tickMs : TICK_MS, () => this.#tick());
  }

  #turnSoon(): void {
    if (this.#isTurnSet || this.#isClosed) return;
    this.#isTurnSet = true;
    this.#parts.clock.onTurnEnd(this.#turnEnd);
  }

  #endTurn(): void {
    this.#isTurnSet = false;
    if (this.#isClosed) return;
    if (!this.#isBehindDisk) this.#leadership.hints.deliver();
    this.#sendFrames();
    // The commit that a new placement waits for may have come just now, and commands are held meanwhile.
    if (!this.#isBehindDisk && this.#placing.isWaiting) {
      this.#placing.place(this.#leadership, this.#copies);
      this.#sendFrames();
    }
    const nowMs = this.#parts.clock.monotonicMs();
    for (const notice of this.#leadership.takeNotices()) {
      if (notice.type === 'serves') this.terms += 1;
      this.router.notice(notice, nowMs);
    }
    this.router.endTurn(nowMs);
  }

  #sendFrames(): void {
    if (this.#isBehindDisk) return;
    const leadership = this.#leadership;
    leadership.flush(this.#parts.clock.monotonicMs());
    for (const { to, message } of leadership.takeMessages()) this.#send(to, message);
    // First: what was given up is not counted any more, and would seem to be committed.
    if (leadership.takeAbandoned()) this.#parts.abandoned(this.#agreedBatch);
    this.#frames.committed(leadership.committed);
    this.#agree();
  }

  #agree(): void {
    const { agreedBatch } = this.#frames;
    if (agreedBatch <= this.#agreedBatch) return;
    this.#agreedBatch = agreedBatch;
    this.#node.pacer.committed(agreedBatch);
    this.#parts.agreed(agreedBatch);
  }

  #send(to: number, message: Message): void {
    const { peers } = this.#parts;
    // A later, smaller frame of a stream that ended just now might fit the queue, behind a hole.
    if (message.type === 'frame' && this.#streams.has(to)) return;
    const lead = { kind: 'lead', stamp: this.#node.stamps.last, body: encodeLeader(message, LEAD_ROOM) } as const;
    if (message.type === 'ack') peers.sendBack(to, lead);
    // A stream has no hole: where a frame does not fit the queue, a new one begins.
    else if (!peers.send(to, lead) && message.type === 'frame' && peers.isConnected(to)) {
      const nowMs = this.#parts.clock.monotonicMs();
      this.#leadership.streamEnded(to, nowMs);
      this.#streams.add(to, nowMs + AGAIN_MS);
    }
  }
}
