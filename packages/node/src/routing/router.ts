/**
 * Where commands run: on a client's own connection where this node leads their keys, at another leader, or beside the
 * leader. Both ends of forwarding meet here.
 */
import type { Gathering, LeaderPlacement } from '@torc/cluster/balancing/gathering';
import type { Leadership } from '@torc/cluster/leadership';
import { LEADER_LIMITS } from '@torc/cluster/replication/codec/limits';
import type { Notice } from '@torc/cluster/replication/outbox';
import { isArc } from '@torc/cluster/ring/doubling';
import type { EngineKey } from '@torc/storage/key';
import { Gathered, listOf } from '../hints/gathered.ts';
import { HintMaker } from '../hints/hint-maker.ts';
import type { HintPolicy } from '../hints/hint-policy.ts';
import { Nearby } from '../hints/nearby.ts';
import { WeakCommand, type WeakHost } from '../hints/weak-command.ts';
import type { NodeParts } from '../node-parts.ts';
import type { EngineCopies } from '../replication/engine-copies.ts';
import type { FrameBatches } from '../replication/frame-batches.ts';
import type { CommandRunner, RoutedRequest, RequestOutcome, WithoutMajority } from '../request.ts';
import type { Partitions } from '../replication/partitions.ts';
import { rejected } from '../outcome.ts';
import type { Deadlines } from '../time/deadlines.ts';
import { SKEW_MS } from '../peers/receive-message.ts';
import type { Peers } from '../peers/peers.ts';
import { RequestCounts } from './request-counts.ts';
import type { RingView } from '../membership/ring-view.ts';
import type { RecoveryStatus } from '../store/recovery-status.ts';
import type { PendingRequest } from './pending-request.ts';
import { Execution, endWithout, type ForwardedRequest, type ExpireOutcome } from './execution.ts';
import { type CommandsMessage, decodeCommandMessage, type SentCommand } from './command-codec.ts';
import { Commands, DOUBLED } from './commands.ts';
import { Forwarding } from './forwarding.ts';
import { LeaderAffinity } from '../balancing/leader-affinity.ts';
import { LocalCommands, type LocalParts } from './local-commands.ts';
import { Routes } from './routes.ts';

export interface RouterParts extends Pick<LocalParts, 'placing' | 'hasCopy'> {
  readonly node: NodeParts;
  readonly ring: RingView;
  readonly peers: Peers;
  readonly deadlines: Deadlines;
  readonly recoveryStatus: RecoveryStatus;
  readonly copies: EngineCopies;
  readonly frames: FrameBatches;
  /** Names this start. The number of starts would not do: it begins anew with a lost disk. */
  readonly life: number;
  readonly withoutMajority: WithoutMajority;
  readonly leaderPlacement: LeaderPlacement;
  readonly policy: HintPolicy;
  runner(): CommandRunner;
  partitions(): Partitions;
  /** Undefined: its knowledge is void for now. */
  leadership(): Leadership | undefined;
  /** `endTurn` is to be called at the end of this turn. */
  wake(): void;
}

/** The connection on which a peer's commands come. */
interface Caller {
  readonly sinceMs: number;
  readonly onEnd: ForwardedRequest['onEnd'];
}

/** Of a command whose arc spans several partitions: no node leads it, so it goes back to its sender. */
const NO_PARTITION = -1;

const FETCH = {
  attempt: 0,
  firstSent: 0,
  withinMs: 0,
  level: 'one',
  writes: false,
  isAgain: false,
  isFetch: true,
} as const;

/** Its sender knows that the receiver has no copy, and wants its hints. */
const STAND_IN_FETCH = { ...FETCH, level: 'quorum' } as const;

export class Router {
  readonly routes: Routes;
  readonly gathering: Gathering;
  readonly local: LocalCommands;
  /** Commands of clients; one that several leaders had a part of is several. */
  readonly counts: RequestCounts = new RequestCounts();
  /** Commands that wanted a leader, and were served without. */
  sloppyCommands = 0;
  readonly #parts: RouterParts;
  readonly #affinity: LeaderAffinity;
  readonly #commands: Commands;
  readonly #execution: Execution;
  readonly #forwarding: Forwarding;
  readonly #weakHost: WeakHost;
  readonly #callers = new Map<number, Caller>();
  readonly #partitionOf = (named: number): number =>
    isArc(named) ? (this.#parts.partitions().ofArc(named) ?? NO_PARTITION) : named;

  constructor(parts: RouterParts) {
    const { identity, ports, stamps } = parts.node;
    const { clock } = ports;
    const [routes, node] = [new Routes(parts), identity.actor];
    const onEnd: ForwardedRequest['onEnd'] = (command, end) => this.#commands.took(node, command, end);
    this.#parts = parts;
    this.routes = routes;
    this.#affinity = new LeaderAffinity({ ...parts, clock, counts: this.counts });
    this.gathering = this.#affinity.gathering;
    this.#execution = new Execution({ ...parts, routes });
    this.#forwarding = new Forwarding({ ...parts, clock, stamps });
    this.#weakHost = this.#makeWeakHost();
    this.#commands = new Commands({
      ...parts,
      clock,
      node,
      routes,
      counts: this.counts,
      stamp: () => stamps.advance(),
      hints: () =>
        parts.leadership()?.hints ?? { serial: Infinity, areDelivered: () => parts.copies.hinted.count === 0 },
      send: (to, command, sentMs) => {
        if (to !== node) return this.#forwarding.send(to, command, sentMs);
        this.#execution.execute(
          { command, id: { node, boot: parts.life, count: command.count }, sentMs, onEnd },
          sentMs,
        );
        parts.wake();
      },
      weaken: (request, onWeakEnd) => this.#weaken(request, onWeakEnd),
      suspect: (partition) => parts.leadership()?.suspect(partition, clock.monotonicMs()),
    });
    this.local = new LocalCommands({
      engine: parts.node.engine,
      running: parts.node.recordStore.running,
      placing: parts.placing,
      held: this.#commands.held,
      counts: this.counts,
      hasCopy: (partition) => parts.hasCopy(partition),
      onFrame: (batch, number) => {
        parts.frames.wrote(batch, number);
        parts.wake();
      },
    });
  }

  /** Commands of this node's clients that have no answer yet, but for those that ran on their own connection. */
  get open(): number {
    return this.#commands.open;
  }

  /** Whether commands wait here: for a leader, for followers, or behind hints. */
  get holdsCommands(): boolean {
    return this.#commands.held.size > 0;
  }

  get oldestSent(): number {
    return this.#commands.oldestSent;
  }

  /** Whether this node holds hints that no leader can take now. */
  get hasStrandedHints(): boolean {
    const partitions = [...(this.#parts.leadership()?.hints.partitions ?? [])];
    return partitions.some((partition) => !this.routes.hasMajority(partition));
  }

  run(command: RoutedRequest, deadlineMs: number, onEnd: (outcome: RequestOutcome) => void): void {
    const partition = this.#parts.partitions().ofArc(command.arc);
    if (partition === undefined) return onEnd(rejected('unavailable', DOUBLED));
    const refusal = this.routes.refusal(partition);
    if (refusal !== undefined) return onEnd(refusal);
    this.#commands.run(command, partition, deadlineMs, onEnd);
    this.#parts.wake();
  }

  /** As `Execution.expire`. */
  expire(partition: number, key: EngineKey, cutoffMs: number): ExpireOutcome {
    return this.#execution.expire(partition, key, cutoffMs);
  }

  /** A peer said something, whatever it was. */
  heard(node: number): void {
    this.#commands.heard(node);
  }

  /** Commands of another node, or the ends of this node's. Throws a `CodecError`. */
  receive(from: number, body: Uint8Array, nowMs: number): void {
    const message = decodeCommandMessage(body, this.#partitionOf);
    this.#commands.heard(from);
    if (message.type === 'commands') return this.#serve(from, message, nowMs);
    this.#forwarding.clocks.heard(from, message.nowMs, nowMs);
    for (const end of message.results) this.#commands.took(from, end, end);
  }

  /** The connection for this node's commands is gone. */
  lost(node: number, nowMs: number): void {
    this.routes.look(nowMs);
    this.#forwarding.lost(node);
    this.#commands.lost(node);
  }

  /** The connection on which a peer's commands came is gone. */
  left(node: number): void {
    this.#callers.delete(node);
    this.#forwarding.left(node);
  }

  /** The protocol begins anew, and gives no notice of the commands that waited for it. */
  leaveAll(): void {
    this.#execution.leaveAll();
  }

  /** Partitions have other numbers from now on. */
  doubled(): void {
    this.#commands.doubled((arc) => this.#parts.partitions().ofArc(arc));
    this.#execution.doubled();
  }

  notice(notice: Notice, nowMs: number): void {
    if (notice.type === 'committed') this.#execution.committed(notice.token);
    else if (notice.type === 'unknown') this.#execution.left(notice.token);
    else if (notice.type === 'left') this.#execution.steppedDown(notice.partition);
    else if (notice.type === 'serves') {
      this.#execution.serves(notice.partition, nowMs);
      this.#commands.goOn(notice.partition);
    }
  }

  tick(nowMs: number): void {
    this.routes.look(nowMs);
    this.#commands.tick(nowMs);
    const leadership = this.#parts.leadership();
    if (leadership !== undefined) this.#affinity.tick(leadership, this.#execution.servesAny, nowMs);
  }

  endTurn(nowMs: number): void {
    this.#execution.endTurn(nowMs);
    this.#commands.endTurn(nowMs);
    this.#forwarding.flush((to, commands) => this.#commands.unsent(to, commands));
  }

  #serve(from: number, { commands, life, sentMs }: CommandsMessage, nowMs: number): void {
    const { onEnd, sinceMs } = this.#callerOf(from, nowMs);
    const writes = commands.reduce((count, command) => count + Number(command.writes), 0);
    this.#affinity.served(from, commands.length, writes);
    for (const command of commands) {
      const { count, partition } = command;
      if (command.isFetch) {
        this.#fetch(command, onEnd);
        continue;
      }
      // The sender may have no replica, and then cannot ask for votes itself.
      const leader = this.routes.leaderOf(partition);
      if (leader !== undefined && !this.routes.isReachable(leader)) this.#parts.leadership()?.suspect(partition, nowMs);
      // It may come late on an earlier connection, and have been sent again on this one.
      if (sentMs < sinceMs) {
        onEnd(command, endWithout('elsewhere', leader));
        continue;
      }
      // Names are trusted by their stamps: the command must not run below the one that it was sent with.
      this.#parts.node.stamps.adopt(command.firstSent, SKEW_MS);
      if (command.body.length > 0) this.counts.routed(command.writes ? 'write' : 'read', 'for-peer');
      this.#execution.execute({ command, id: { node: from, boot: life, count }, sentMs, onEnd }, nowMs);
    }
  }

  /** Ends go back on the connection of their commands only: after a restart the same counts name other commands. */
  #callerOf(node: number, nowMs: number): Caller {
    const known = this.#callers.get(node);
    if (known !== undefined) return known;
    const onEnd: ForwardedRequest['onEnd'] = ({ attempt, count }, { what, reply, leader }) => {
      if (this.#callers.get(node)?.onEnd !== onEnd) return;
      this.#forwarding.answer(node, { count, attempt, what, reply, leader });
      this.#parts.wake();
    };
    const caller = { sinceMs: Math.floor(nowMs), onEnd };
    this.#callers.set(node, caller);
    return caller;
  }

  #fetch(command: SentCommand, onEnd: ForwardedRequest['onEnd']): void {
    const { body } = command;
    const gathered = new Gathered();
    const keys = gathered.addList(body);
    this.#weakHost.nearby.read(keys, gathered, (hasCopy) => {
      const showsHints = command.level === STAND_IN_FETCH.level && this.#weakHost.hints() !== undefined;
      const reply = listOf(hasCopy || showsHints ? keys : [], (key) => gathered.get(key));
      const fits = reply.length <= LEADER_LIMITS.changesBytes;
      onEnd(command, fits ? { what: 'fetched', reply, leader: 0 } : endWithout('fetched'));
    });
  }

  #weaken(request: PendingRequest, onEnd: (outcome: RequestOutcome) => void): WeakCommand | 'never' | 'later' {
    const { command, id } = request;
    const demand = request.demand.weak;
    if (demand === undefined || (demand.isFallback && this.#parts.withoutMajority === 'refuse')) return 'never';
    if (this.#weakHost.hints() === undefined) return 'later';
    const keys = this.#parts.runner().plainKeys(command.body);
    const sentStamp = request.mayHaveWritten ? request.firstSent : 0;
    // Beside the version that a leader made of it, the write would be a second sibling.
    if (keys === undefined || (sentStamp > 0 && keys.some((key) => this.#weakHost.maker.keepsSiblings(key))))
      return 'never';
    if (demand.isFallback) this.sloppyCommands += 1;
    return new WeakCommand(this.#weakHost, {
      command,
      partition: () => request.partition,
      id,
      keys,
      demand,
      sentStamp,
      onEnd,
    });
  }

  #makeWeakHost(): WeakHost {
    const parts = this.#parts;
    const { copies, node, recoveryStatus } = parts;
    // A disk that may be an old one shows nothing, and gives no dots.
    const trusted = (): Leadership | undefined => (recoveryStatus.state === 'sound' ? parts.leadership() : undefined);
    const hasCopy = ({ bucket, position }: EngineKey): boolean =>
      trusted()?.hasCopy(parts.partitions().at(bucket, position) ?? NO_PARTITION) === true;
    return {
      ...parts,
      nearby: new Nearby({ node, hasCopy, hinted: () => copies.hinted }),
      maker: new HintMaker(node, () => copies.hinted.memoryBytes >= parts.policy.hintBytes),
      hints: () => (trusted()?.isPlaced === true && parts.ring.keepsHints ? trusted()?.hints : undefined),
      isReachable: (peer) => this.routes.isReachable(peer),
      nextId: () => this.#commands.nextId(),
      standInsOf: (partition) => parts.partitions().standInsOf(partition),
      fetch: (to, count, arc, body, isStandIn) => {
        const partition = this.#partitionOf(arc);
        const command = { ...(isStandIn ? STAND_IN_FETCH : FETCH), count, partition, arc, body };
        this.#forwarding.send(to, command, node.ports.clock.monotonicMs());
      },
    };
  }
}
