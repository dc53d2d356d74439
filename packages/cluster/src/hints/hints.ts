/**
 * Writes that were taken without the leader: kept apart from the records until the leader has committed them.
 *
 * 1. The node that was asked always holds one, and hears of each disk that has it.
 * 2. The leader alone merges hints, by record rules, and they leave it as whole records in a frame.
 * 3. "It is in" is said only when the leader has committed the hint, or what had replaced it. The holder still keeps it
 *    until its own copy has got that far: a reader here must not miss what was written here.
 * 4. A hint has the name of its command. A leader that has run the command does not merge the hint, nor the other way
 *    round.
 * 5. A node says up to which stamp it brings nothing more, and takes no hint below that from others.
 * 6. A command that became a hint is answered as one, whatever a leader says of it later: a `DEL` that found nothing
 *    left no trace there, and the hint is still to come.
 * 7. Only a backlog is paced. While new hints come, delivery has to keep up with them, and commands wait behind hints.
 */
import { STAMPS_PER_MS } from '@torc/base/record/dot';
import { rangeOf } from '../replication/changes.ts';
import { requestIdText } from '../replication/request-log.ts';
import type { ProtocolContext } from '../replication/protocol-context.ts';
import type { Leader } from '../replication/leader/leader.ts';
import { horizonOf, positionOf } from '../replication/marks.ts';
import type { RequestId, Hint, HintMessage, Taken } from '../replication/messages.ts';
import { sizeOf } from '../replication/codec/message-size.ts';
import { comparePositions, NOWHERE, type Position } from '../replication/position.ts';

/** Hints of one partition that are on their way to a leader that answers. */
const WINDOW = 128;

/** So long after the last new hint, those that are left are a backlog. */
const BACKLOG_MS = 1000;

interface Held {
  hint: Hint;
  /** Counts the hints that this node has held. */
  readonly serial: number;
  /** By the monotonic clock. Of a hint that a start found, it is worked out from its stamp. */
  readonly sinceMs: number;
}

/** The hints that a node holds of one partition. */
export interface HeldHints {
  readonly partition: number;
  readonly count: number;
  readonly bytes: number;
  readonly oldestMs: number;
}

/** The hints of one partition. */
class Queue {
  /** Not committed yet, oldest first. */
  readonly open: Set<Held> = new Set();
  /** Committed at these positions, which the copy here has not reached. */
  readonly taken: Map<Held, Position> = new Map();
  /** Undefined: to all replicas, since this node has none and does not know the leader. */
  givenTo: number | undefined;
  /** Open hints up to this serial are on their way. */
  given = 0;
  /** Without an answer by then they are given again. */
  againMs: number = Number.POSITIVE_INFINITY;
  window: number = WINDOW;
  /** Of the changes of all its hints. */
  bytes = 0;
}

export class Hints {
  /** By the node that gave them: hints that were merged here since the host cleared this. */
  readonly merged: Map<number, number> = new Map();
  readonly #context: ProtocolContext;
  readonly #leader: Leader;
  readonly #held = new Map<string, Held>();
  readonly #queues = new Map<number, Queue>();
  /** Partitions in which something can go on. */
  readonly #due = new Set<number>();
  readonly #onKept = new Map<string, (node: number) => void>();
  /** The most that this node may have said before it started: it takes nothing older from others. */
  readonly #startStamp: number;
  /** When it last said what it may bring: writes that began in other nodes since then are not refused. */
  #saidAtStamp: number;
  #serial = 0;
  #newestMs: number = Number.NEGATIVE_INFINITY;

  /** `hints`: those that a start finds. */
  constructor(context: ProtocolContext, leader: Leader, hints: readonly Hint[]) {
    this.#context = context;
    this.#leader = leader;
    this.#startStamp = context.stamp();
    this.#saidAtStamp = this.#startStamp;
    // The disk has them in no order, and the first of a queue gives its age.
    for (const hint of hints.toSorted((a, b) => a.stamp - b.stamp))
      this.#enqueue(hint, Math.max(this.#startStamp - hint.stamp, 0) / STAMPS_PER_MS);
  }

  /** Of the newest hint. */
  get serial(): number {
    return this.#serial;
  }

  /** Keeps a write here and at `others`. Until `release`, `onKept` is given each node whose disk has it. */
  keep(hint: Hint, others: readonly number[], onKept: (node: number) => void): void {
    const { node, outbox } = this.#context;
    this.#hold(hint);
    this.#onKept.set(requestIdText(hint.id), onKept);
    outbox.hints(node).kept.push(hint.id);
    for (const other of others) outbox.hints(other).keep.push(hint);
  }

  release(id: RequestId): void {
    this.#onKept.delete(requestIdText(id));
  }

  /** The partitions of which hints are held. */
  get partitions(): Iterable<number> {
    return this.#queues.keys();
  }

  get held(): HeldHints[] {
    return [...this.#queues].flatMap(([partition, { open, taken, bytes }]) => {
      const [[oldestOpen], [oldestTaken]] = [open, taken.keys()];
      const oldestMs = Math.max(this.#ageMs(oldestOpen), this.#ageMs(oldestTaken));
      return open.size + taken.size === 0 ? [] : [{ partition, count: open.size + taken.size, bytes, oldestMs }];
    });
  }

  /** How long the oldest hint of a partition has waited to be committed. */
  waitedMs(partition: number): number {
    const [oldest] = this.#queues.get(partition)?.open ?? [];
    return this.#ageMs(oldest);
  }

  has(partition: number): boolean {
    return this.#queues.size > 0 && this.#queues.has(partition);
  }

  /** Whether the leader has committed all hints of a partition up to this serial. */
  areDelivered(partition: number, serial: number): boolean {
    if (this.#queues.size === 0) return true;
    const [oldest] = this.#queues.get(partition)?.open ?? [];
    return oldest === undefined || oldest.serial > serial;
  }

  of(partition: number): Hint[] {
    const queue = this.#queues.get(partition);
    return queue === undefined ? [] : [...queue.taken.keys(), ...queue.open].map(({ hint }) => hint);
  }

  /**
   * The smallest stamp that this node may still bring to a leader. `unanswered`: of its oldest forwarded write, or
   * any lower limit that the host has.
   */
  smallestStamp(unanswered: number | undefined): number {
    const { flaws, horizon, replicas } = this.#context;
    // An old copy may have anything.
    for (const { copy } of replicas.values()) if (copy.state === 'old') return horizon.announce(0);
    let smallest = Math.min(this.#saidAtStamp, unanswered ?? Number.POSITIVE_INFINITY);
    for (const { hint } of this.#held.values())
      if (!flaws.horizonWithoutHints) smallest = Math.min(smallest, hint.stamp);
    this.#saidAtStamp = this.#context.stamp();
    return horizon.announce(smallest);
  }

  onMessage(from: number, { keep, kept, give, taken }: HintMessage): void {
    const { horizon, outbox } = this.#context;
    for (const hint of keep) {
      const isTooOld = hint.stamp < Math.max(horizon.own, this.#startStamp);
      if (isTooOld && !this.#held.has(requestIdText(hint.id))) continue;
      this.#hold(hint);
      outbox.hints(from).kept.push(hint.id);
    }
    for (const id of kept) this.#onKept.get(requestIdText(id))?.(from);
    for (const hint of give) this.#merge(from, hint);
    for (const each of taken) this.#onTaken(each);
  }

  /** Partitions have doubled: `placed` gives each hint its new one. */
  regroup(placed: (hint: Hint) => Hint): void {
    const taken = new Map([...this.#queues.values()].flatMap((queue) => [...queue.taken]));
    this.#queues.clear();
    this.#due.clear();
    for (const held of this.#held.values()) {
      if (!this.#context.flaws.hintsNotRegrouped) held.hint = placed(held.hint);
      const [queue, at] = [this.#queueFor(held.hint), taken.get(held)];
      if (at === undefined) queue.open.add(held);
      else queue.taken.set(held, at);
    }
  }

  tick(): void {
    for (const partition of this.#queues.keys()) this.#due.add(partition);
    this.deliver();
  }

  /** Gives hints to their leaders, and lets go of those that are done. It writes, so no command may be running. */
  deliver(): void {
    if (this.#due.size > 0) this.#deliverDue();
  }

  #deliverDue(): void {
    const { holdsCommands, nowMs, options, pace } = this.#context;
    const isBacklog = nowMs - this.#newestMs >= BACKLOG_MS && !holdsCommands();
    let roomBytes = options.messageBytes / 16;
    for (const partition of this.#due) {
      if (roomBytes <= 0) return;
      const step = (): void => {
        this.#due.delete(partition);
        const queue = this.#queues.get(partition);
        if (queue === undefined) return;
        this.#dropDelivered(partition, queue);
        if (queue.open.size > 0) roomBytes -= this.#give(partition, queue, roomBytes);
        else if (queue.taken.size === 0) this.#queues.delete(partition);
      };
      if (!isBacklog) step();
      else if (!pace('hints', step)) return;
    }
  }

  /** Answers how many bytes left. */
  #give(partition: number, queue: Queue, roomBytes: number): number {
    const { node, nowMs, options, outbox, replicas } = this.#context;
    const role = replicas.get(partition)?.role;
    if (role?.kind === 'leaderless' || role?.kind === 'candidate') return 0;
    const to = role?.kind === 'follower' ? role.incoming.from : role === undefined ? undefined : node;
    if (queue.givenTo !== to || nowMs >= queue.againMs) {
      if (this.#context.flaws.hintsDroppedAtError && queue.givenTo === to) this.#dropOldest(queue);
      // A leader that did not answer gets one hint at a time until it does.
      queue.window = queue.givenTo === to ? 1 : WINDOW;
      queue.givenTo = to;
      queue.given = 0;
    }
    const receivers = to === undefined ? this.#context.replicasOf(partition) : [to];
    let [left, bytes] = [queue.window, 0];
    for (const { hint, serial } of queue.open) {
      if (left === 0 || bytes >= roomBytes) break;
      // The oldest one sets the time: newer ones must not put off its next try.
      if (left === queue.window && serial > queue.given) queue.againMs = nowMs + options.leaseMs;
      left -= 1;
      if (serial <= queue.given) continue;
      queue.given = serial;
      bytes += sizeOf(hint);
      if (to === node) this.#merge(node, hint);
      else for (const receiver of receivers) outbox.hints(receiver).give.push(hint);
    }
    return bytes;
  }

  /** Only as a planted bug. */
  #dropOldest({ open: [oldest] }: Queue): void {
    if (oldest !== undefined) this.#onTaken({ id: oldest.hint.id, at: NOWHERE });
  }

  #onTaken({ id, at }: Taken): void {
    const held = this.#held.get(requestIdText(id));
    const queue = held && this.#queues.get(held.hint.partition);
    if (held === undefined || queue === undefined || !queue.open.has(held)) return;
    const [oldest] = queue.open;
    if (held === oldest) queue.againMs = this.#context.nowMs + this.#context.options.leaseMs;
    queue.open.delete(held);
    queue.taken.set(held, at);
    queue.window = WINDOW;
    this.#due.add(held.hint.partition);
  }

  #hold(hint: Hint): void {
    this.#newestMs = this.#context.nowMs;
    if (!this.#held.has(requestIdText(hint.id))) this.#enqueue(hint, 0);
    // Also one that is here already: so the batch that the answer waits for has it.
    this.#context.copies.keepHint(hint);
  }

  #ageMs(held: Held | undefined): number {
    return held === undefined ? 0 : this.#context.nowMs - held.sinceMs;
  }

  #enqueue(hint: Hint, ageMs: number): void {
    this.#serial += 1;
    const held = { hint, serial: this.#serial, sinceMs: this.#context.nowMs - ageMs };
    this.#held.set(requestIdText(hint.id), held);
    this.#queueFor(hint).open.add(held);
  }

  /** The queue that a hint is about to enter, with its bytes counted. */
  #queueFor({ changes, partition }: Hint): Queue {
    const queue = this.#queues.get(partition) ?? new Queue();
    this.#queues.set(partition, queue);
    queue.bytes += changes.length;
    this.#due.add(partition);
    return queue;
  }

  #merge(from: number, hint: Hint): void {
    const { copies, replicas } = this.#context;
    const { partition, id } = hint;
    const role = replicas.get(partition)?.role;
    if (role?.kind !== 'leader' || !role.state.serves || role.state.isHolding) return;
    const { state } = role;
    // Below the horizon it was delivered long ago, and what replaced it may be forgotten.
    const horizon = this.#context.flaws.horizonIgnored ? 0 : horizonOf(state.replica.copy);
    const isIn = hint.stamp < horizon || state.replica.requests.find(id, 0).was === 'done';
    const changes = isIn ? 'had' : copies.merge(partition, hint.changes, this.#leader.nextNumber(), horizon);
    if (changes === 'loading') return;
    if (!isIn) this.merged.set(from, (this.merged.get(from) ?? 0) + 1);
    // The write that replaced it may not be committed yet.
    const number = changes === 'had' ? state.touched : this.#leader.append(state, rangeOf(changes), id);
    const say = (): void => {
      const taken: Taken = { id, at: { term: state.term, number } };
      if (from === this.#context.node) this.#onTaken(taken);
      else this.#context.outbox.hints(from).taken.push(taken);
    };
    if (this.#context.flaws.hintsTakenEarly) say();
    else this.#leader.wait(state, number, say);
  }

  #dropDelivered(partition: number, queue: Queue): void {
    const { taken } = queue;
    const { copies, flaws, replicas } = this.#context;
    const copy = replicas.get(partition)?.copy;
    for (const [held, at] of taken) {
      if (copy !== undefined && comparePositions(positionOf(copy), at) < 0 && !flaws.hintsLetGoEarly) return;
      taken.delete(held);
      queue.bytes -= held.hint.changes.length;
      this.#held.delete(requestIdText(held.hint.id));
      copies.forgetHint(held.hint.id);
    }
  }
}
