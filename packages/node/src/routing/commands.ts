/**
 * Commands that this node was asked for. Each goes to the leader of its partition, again to the next one when that is
 * gone, or is served beside the leader where its level allows that.
 *
 * 1. Commands of a partition go in the order in which they came, and behind the hints that this node held then.
 * 2. A command that a leader may have run keeps its id and its first stamp, so no leader runs it a second time.
 * 3. A write becomes a hint only when no leader can begin it any more: begun after its answer, it would replace later
 *    writes.
 * 4. Each ends by its deadline. One that no leader had is refused; a write that one may have had is unknown.
 */
import type { Hints } from '@torc/cluster/hints/hints';
import { LEADER_LIMITS } from '@torc/cluster/replication/codec/limits';
import type { RequestId } from '@torc/cluster/replication/messages';
import type { WeakCommand } from '../hints/weak-command.ts';
import { isCopyCount, type RoutedRequest, type RequestOutcome, unknownOutcome } from '../request.ts';
import type { Needs } from '../shared-parts.ts';
import { rejected } from '../outcome.ts';
import type { EndedHow, RequestCounts } from './request-counts.ts';
import { PendingRequest } from './pending-request.ts';
import type { CommandEnd, SentCommand } from './command-codec.ts';
import { LEADER_PATIENCE_MS, type Routes } from './routes.ts';
import { SerialMap } from './serial-map.ts';
import { Silence } from './silence.ts';

/** Redirects that are followed at once. After that a command waits for a tick, because two nodes may disagree. */
const MAX_HOPS = 3;

const TOO_LARGE: RequestOutcome = rejected(
  'batch-too-large',
  `on a ring one command has at most ${LEADER_LIMITS.changesBytes} bytes; nothing was written`,
);
const NO_MAJORITY = "no majority of the key's replicas can be reached";
export const DOUBLED = 'partitions have doubled while the command waited';
const NO_LEADER = 'no leader of the key could be reached before the deadline';

export interface CommandsParts extends Needs<'clock' | 'deadlines'> {
  readonly counts: RequestCounts;
  readonly routes: Pick<Routes, 'to' | 'heard' | 'leaderOf' | 'isReachable' | 'hasMajority' | 'demandOf'>;
  readonly node: number;
  readonly life: number;
  /** A stamp above all that this node knows of. */
  stamp(): number;
  hints(): Pick<Hints, 'serial' | 'areDelivered'>;
  /** Sends a command to a node, which may be this one. Its result arrives at `took`. */
  send(node: number, command: SentCommand, nowMs: number): void;
  /** Prepares to serve a command beside the leader. `never`: only a leader can run it. */
  weaken(request: PendingRequest, onEnd: (outcome: RequestOutcome) => void): WeakCommand | 'never' | 'later';
  /** The leader has been silent for too long. */
  suspect(partition: number): void;
}

export class Commands {
  readonly #parts: CommandsParts;
  /** Requests without an outcome, by their count, oldest first. */
  readonly #open = new SerialMap<PendingRequest>();
  /** By partition, in order: the requests that wait for a leader. */
  readonly held: Map<number, PendingRequest[]> = new Map();
  readonly #weak = new Set<WeakCommand>();
  readonly #silence = new Silence();
  readonly #onExpired = (request: PendingRequest): void =>
    this.#end(
      request,
      request.mayHaveWritten ? unknownOutcome('no answer came before the deadline') : unavailable(request, NO_LEADER),
    );
  /** Partitions whose commands wait for hints to be delivered. */
  readonly #behindHints = new Set<number>();
  #count = 0;

  constructor(parts: CommandsParts) {
    this.#parts = parts;
  }

  get open(): number {
    return this.#open.size;
  }

  /** Commands of this partition wait for a leader: others go behind them. */
  holds(partition: number): boolean {
    return this.held.size > 0 && this.held.has(partition);
  }

  nextId(): RequestId {
    this.#count += 1;
    return { node: this.#parts.node, boot: this.#parts.life, count: this.#count };
  }

  run(command: RoutedRequest, partition: number, deadlineMs: number, onEnd: (outcome: RequestOutcome) => void): void {
    const { deadlines, routes } = this.#parts;
    if (command.body.length > LEADER_LIMITS.changesBytes) return onEnd(this.#counted(command, TOO_LARGE));
    const demand = routes.demandOf(partition, command.level);
    if ('impossible' in demand) return onEnd(this.#counted(command, rejected('level-impossible', demand.impossible)));
    const [id, receivedMs, afterHint] = [this.nextId(), this.#silence.awakeMs, this.#parts.hints().serial];
    const request = new PendingRequest(
      { command, partition, id, demand, receivedMs, deadlineMs, afterHint, onEnd },
      this.#onExpired,
    );
    this.#open.add(id.count, request);
    deadlines.set(request, deadlineMs);
    if (demand.weak?.isFallback === false && this.#weaken(request)) return;
    if (!this.holds(partition) && this.#go(request)) return;
    if (!this.#doWithout(request)) this.#hold(request);
  }

  /** The stamp of the oldest write that a leader may have, and that may still become a hint with that stamp. */
  get oldestSent(): number {
    let oldest = Number.POSITIVE_INFINITY;
    this.#open.forEach(({ firstSent }) => {
      if (firstSent > 0) oldest = Math.min(oldest, firstSent);
    });
    return oldest;
  }

  /** Notes a sign of life from a node. */
  heard(node: number): void {
    this.#silence.heard(node);
  }

  /** Handles the result of a command from the node that it was sent to. */
  took(
    node: number,
    { attempt, count }: Pick<SentCommand, 'attempt' | 'count'>,
    { what, reply, leader }: CommandEnd,
  ): void {
    const request = this.#open.get(count);
    if (what === 'fetched') return request?.weak?.fetched(node, reply.length === 0 ? undefined : reply);
    if (request?.at !== node || request.attempt !== attempt) return;
    const { demand, partition } = request;
    switch (what) {
      case 'answered':
        if (!isCopyCount(request.command)) this.#silence.answered(request.sentMs);
        return this.#end(request, { outcome: 'answered', reply, isWeak: false, disks: demand.disks });
      case 'done':
        return this.#end(request, { outcome: 'done', disks: demand.disks });
      case 'unknown':
        return this.#end(request, unknownOutcome('the leader that had the command is gone'));
      case 'left':
        request.isAgain = true;
        return this.#hold(request);
      case 'short':
        return this.#short(request);
      case 'elsewhere':
        this.#parts.routes.heard(partition, leader, node);
        this.#hold(request);
        if (leader !== 0 && attempt <= MAX_HOPS) this.goOn(partition);
    }
  }

  /** Takes back commands that did not fit the connection. */
  unsent(node: number, commands: readonly SentCommand[]): void {
    for (const { count } of commands) {
      const request = this.#open.get(count);
      if (request?.at === node) this.#hold(request);
      else request?.weak?.lost(node);
    }
  }

  /** Takes back the commands that were sent to a node whose connection is lost. */
  lost(node: number): void {
    this.#open.forEach((request) => {
      if (request.at === node) this.#takeBack(request);
    });
    for (const weak of this.#weak) weak.lost(node);
  }

  /** There may be a leader again. */
  goOn(partition: number): void {
    this.#sift(partition, (request, isFirst) => isFirst && this.#go(request));
  }

  onSplit(partitionOf: (arc: number) => number | undefined): void {
    const held = [...this.held.values()].flat();
    this.held.clear();
    this.#behindHints.clear();
    this.#open.forEach((request) => {
      const partition = partitionOf(request.command.arc);
      if (partition !== undefined) request.partition = partition;
      else this.#end(request, request.mayHaveWritten ? unknownOutcome(DOUBLED) : unavailable(request, DOUBLED));
    });
    for (const request of held) if (!request.isOver) this.#hold(request);
  }

  tick(nowMs: number): void {
    const { node, routes } = this.#parts;
    this.#silence.tick(nowMs);
    if (this.#open.size === 0 && this.held.size === 0) return;
    const silent = new Set<number>();
    this.#open.forEach((request) => {
      const { at, partition, sentMs, weak } = request;
      if (weak !== undefined) return;
      // A copy count waits for a slow follower, which says nothing about the leader.
      const awaitsFollower = at !== undefined && isCopyCount(request.command);
      const isSilent = !awaitsFollower && this.#silence.isSilent(at, sentMs);
      if (isSilent) silent.add(partition);
      if (at === node && !routes.hasMajority(partition)) this.#takeBack(request);
      if (at === undefined || at === node) return;
      const isReplaced = isSilent && (routes.leaderOf(partition) ?? at) !== at;
      if (isReplaced || !routes.isReachable(at)) this.#takeBack(request);
    });
    // Those that cannot go on are held again meanwhile.
    const partitions = [...this.held.keys()];
    for (const partition of partitions) {
      this.#sift(partition, (request, isFirst) => this.#doWithout(request) || (isFirst && this.#go(request)));
    }
    for (const partition of silent) this.#parts.suspect(partition);
  }

  /** Hints may have been delivered or kept in this turn, and records fetched. */
  endTurn(nowMs: number): void {
    for (const weak of this.#weak) weak.goOn(nowMs);
    if (this.#behindHints.size === 0) return;
    const partitions = [...this.#behindHints];
    this.#behindHints.clear();
    for (const partition of partitions) this.goOn(partition);
  }

  /** Holds on to those commands of a partition that `leaves` does not take. `isFirst`: none before it stays. */
  #sift(partition: number, leaves: (request: PendingRequest, isFirst: boolean) => boolean): void {
    const held = this.held.get(partition) ?? [];
    this.held.delete(partition);
    for (const request of held) if (!request.isOver && !leaves(request, !this.holds(partition))) this.#hold(request);
  }

  /** Sends it to the leader. False: none is known, or can be reached. */
  #go(request: PendingRequest): boolean {
    const { clock, counts, node, routes } = this.#parts;
    const { arc, body, level, writes } = request.command;
    const { partition } = request;
    // A local level waits until this node can serve it: a leader's majority may have no replica in this data centre.
    if (request.mayBeWeak && request.demand.weak?.isSloppy === false) return false;
    const to = routes.to(partition);
    if (to === undefined) return false;
    if (!this.#parts.hints().areDelivered(partition, request.afterHint)) {
      this.#behindHints.add(partition);
      return false;
    }
    const nowMs = clock.monotonicMs();
    const mostMs = writes && request.mayBeWeak ? LEADER_PATIENCE_MS : Number.POSITIVE_INFINITY;
    const withinMs = Math.max(0, Math.floor(Math.min(request.deadlineMs - nowMs, mostMs)));
    if (request.attempt === 0 && body.length > 0)
      counts.routed(writes ? 'write' : 'read', to === node ? 'here' : 'forwarded');
    if (writes && !request.isAgain) request.firstSent = this.#parts.stamp();
    request.at = to;
    request.attempt += 1;
    request.sentMs = this.#silence.awakeMs;
    request.beginByMs = nowMs + withinMs;
    const { attempt, firstSent, isAgain } = request;
    const { count } = request.id;
    const sent = { count, attempt, partition, arc, firstSent, withinMs, level, writes, isAgain, isFetch: false, body };
    this.#parts.send(to, sent, nowMs);
    return true;
  }

  /** Serves or refuses a command for which no leader is to be had. False: it waits on. */
  #doWithout(request: PendingRequest): boolean {
    const { clock, routes } = this.#parts;
    const { partition } = request;
    const isCutOff = !routes.hasMajority(partition, LEADER_PATIENCE_MS) && routes.to(partition) === undefined;
    const hasWaited = this.#silence.awakeMs - request.receivedMs >= LEADER_PATIENCE_MS;
    if (!isCutOff && !hasWaited && request.demand.weak?.isFallback !== false) return false;
    if (clock.monotonicMs() >= request.strayUntilMs && this.#weaken(request)) return true;
    if (!isCutOff || request.mayBeWeak || request.mayHaveWritten) return false;
    this.#end(request, unavailable(request, NO_MAJORITY));
    return true;
  }

  #weaken(request: PendingRequest): boolean {
    const weak = request.mayBeWeak ? this.#parts.weaken(request, (outcome) => this.#end(request, outcome)) : 'never';
    if (weak === 'never') request.mayBeWeak = false;
    if (typeof weak === 'string') return false;
    this.#parts.counts.routed(request.command.writes ? 'write' : 'read', 'here');
    request.weak = weak;
    this.#weak.add(weak);
    weak.begin();
    return true;
  }

  /** Too few followers are caught up. A catch-up is quick, so the request waits while they are reachable. */
  #short(request: PendingRequest): void {
    const { routes } = this.#parts;
    const { command, demand } = request;
    const isNear = (node: number): boolean => routes.isReachable(node);
    const mayCatchUp = demand.beyond.every(({ nodes, count }) => nodes.filter(isNear).length >= count);
    if (mayCatchUp || request.isAgain) return this.#hold(request);
    const text = `${command.level} wants ${demand.disks} replicas, and fewer can be reached; nothing was written`;
    this.#end(request, rejected('unavailable', text));
  }

  #hold(request: PendingRequest): void {
    const { partition } = request;
    const held = this.held.get(partition) ?? [];
    this.held.set(partition, held);
    request.at = undefined;
    let at = held.length;
    while (at > 0 && (held[at - 1] as PendingRequest).id.count > request.id.count) at -= 1;
    held.splice(at, 0, request);
  }

  /** Stops waiting for the node that has the request. The next leader may know its outcome. */
  #takeBack(request: PendingRequest): void {
    request.isAgain = true;
    if (request.command.writes) request.strayUntilMs = request.beginByMs;
    this.#hold(request);
  }

  #end(request: PendingRequest, outcome: RequestOutcome): void {
    request.isOver = true;
    this.#parts.deadlines.cancel(request);
    this.#open.take(request.id.count);
    if (request.weak !== undefined) {
      request.weak.close();
      this.#weak.delete(request.weak);
    }
    request.onEnd(this.#counted(request.command, outcome));
  }

  #counted({ body, writes }: RoutedRequest, outcome: RequestOutcome): RequestOutcome {
    if (body.length > 0) this.#parts.counts.endedSo(writes ? 'write' : 'read', endOf(writes, outcome));
    return outcome;
  }
}

function unavailable({ command }: PendingRequest, why: string): RequestOutcome {
  return rejected('unavailable', command.writes ? `${why}; nothing was written` : why);
}

function endOf(writes: boolean, outcome: RequestOutcome): EndedHow {
  if (outcome.outcome === 'rejected') return outcome.code;
  if (outcome.outcome === 'unknown') return 'unknown';
  return writes ? 'applied' : 'answered';
}
