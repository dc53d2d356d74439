/**
 * The partitions that this node leads: frames out, acknowledgements in, answers when a majority has what they rest on.
 *
 * 1. All changes of a turn are one frame; `flush` ends the turn. The node numbers its frames in one row for all partitions and followers.
 * 2. A follower gets changes of a partition from its join on. The join has what it lacked, as it is at that moment.
 * 3. Frames leave before this node's own disk has them: all disks work at the same time.
 * 4. A partition that is led no more is named in the next frame of every stream that had it, before anything else: else "everything up to here is
 *    committed" would seem to speak of it, too.
 */
import { assert } from '@torc/base/assert';
import { PartitionMap } from '../../ring/partition-map.ts';
import type { ChangeRange } from '../changes.ts';
import { NO_REPLY } from '../request-log.ts';
import { Commits, isCommitted } from './commits.ts';
import type { ProtocolContext } from '../protocol-context.ts';
import { LeaderState, type Wait } from './leader-state.ts';
import { LEADER_LIMITS } from '../codec/limits.ts';
import { compareStreams, stopped } from '../marks.ts';
import type { Ack, RequestId, Inventory, KeptReply, Offer, PartitionTerm } from '../messages.ts';
import { OutgoingStream, type Repair } from './outgoing-stream.ts';
import type { Replica } from '../replica.ts';
import { compareTerms, type Term } from '../term.ts';

/** A frame of this size takes no more entries: so it fits the buffers that both nodes use again. */
const FULL_FRAME_BYTES = 96 * 1024;

/** The leader's side of catch-up, implemented by `CatchUpSender`. */
export interface CatchUpDriver {
  /** Adds the next catch-up step of each lagging partition to the stream's open frame. */
  advance(stream: OutgoingStream): void;
  /** Merges a page of a follower's old copy. */
  onOffer(stream: OutgoingStream, state: LeaderState, offer: Offer): void;
  /** Called once per term, when the leader starts to serve. */
  onServing(state: LeaderState, streams: Iterable<OutgoingStream>): void;
}

interface Written {
  readonly batch: number;
  readonly number: number;
}

export class Leader {
  readonly byPartition: PartitionMap<LeaderState> = new PartitionMap();
  /** When a read last rested on leases. */
  #readMs: number = Number.NEGATIVE_INFINITY;
  readonly #context: ProtocolContext;
  readonly #commits: Commits;
  readonly #catchUp: CatchUpDriver;
  readonly #states = new Set<LeaderState>();
  #streams: readonly OutgoingStream[] = [];
  readonly #unsynced: Written[] = [];
  /** Where something began to wait in this turn: it may be committed already. */
  readonly #waiting = new Set<LeaderState>();
  #streamCount: number;
  /** When all partitions are looked at next: with each tick only while one of them holds commands. */
  #reviewMs = 0;
  #hasAbandoned = false;
  /** This node's disk has its frames up to here. */
  #synced = 0;
  /** The frame that gathers has a number already. */
  #isFrameOpen = false;
  /** The turn has had a number: what it wrote is on this node's disk when its batch is. */
  #turnHasFrame = false;
  /** The turn wrote something here. */
  #isDirty = false;

  constructor(context: ProtocolContext, createCatchUp: (leader: Leader) => CatchUpDriver) {
    this.#context = context;
    this.#streamCount = context.streamsBefore;
    this.#commits = new Commits(context.flaws);
    this.#catchUp = createCatchUp(this);
  }

  /** A stream to this node begins; an earlier one is over. */
  connected(node: number): void {
    this.disconnected(node);
    this.#streamCount += 1;
    const stream = new OutgoingStream(node, { boot: this.#context.boot, count: this.#streamCount });
    // The follower learns from any frame that the older stream is over, and with it all that was led there.
    stream.isWanted = this.#context.streamsBefore > 0;
    this.#streams = [...this.#streams, stream];
    for (const { partition, replica } of this.#states)
      if (replica.holds(node)) stream.setProgress(partition, { phase: 'needs-probe', fromMs: 0 });
  }

  disconnected(node: number): void {
    const stream = this.streamTo(node);
    if (stream === undefined) return;
    stream.isOver = true;
    this.#streams = this.#streams.filter((other) => other !== stream);
    for (const partition of stream.partitions) this.#regroup(partition);
  }

  streamTo(node: number): OutgoingStream | undefined {
    return this.#streams.find(({ to }) => to === node);
  }

  /** A majority voted. This copy is what the partition is from now on. */
  becomeLeader(replica: Replica, term: Term, votes: ReadonlyMap<number, Inventory>): void {
    const { copies, node, nowMs, ownStream } = this.#context;
    const { partition } = replica;
    const first = this.openFrame();
    this.#isDirty = true;
    const copy = stopped(replica.copy);
    // Followers that are copied from here lack the tombstones below it, so they have to know it.
    ownStream.horizon = Math.max(ownStream.horizon, copy.horizon);
    replica.copy = { ...copy, at: { term, number: first }, stream: ownStream };
    copies.markPartition(partition, replica.mark);
    const state = new LeaderState(replica, term, first, nowMs);
    this.#states.add(state);
    this.byPartition.set(partition, state);
    replica.role = { kind: 'leader', state };
    for (const stream of this.#streams) {
      if (stream.to === node || !replica.holds(stream.to)) continue;
      const inventory = votes.get(stream.to);
      stream.setProgress(
        partition,
        inventory === undefined ? { phase: 'needs-probe', fromMs: 0 } : { phase: 'catching-up', inventory },
      );
    }
    this.#regroup(partition);
  }

  /** A command changed something. The answer has to wait for this frame. */
  append(state: LeaderState, changes: ChangeRange, id?: RequestId, reply: KeptReply = NO_REPLY): number {
    const { backlog, partition, replica, term, group } = state;
    const { words, start, end } = changes;
    const { options } = this.#context;
    const { messageBytes } = options;
    assert(group !== undefined, 'a partition that is led is in a group');
    assert(end - start <= messageBytes, 'what a command changes fits into a frame');
    // A turn has one frame, or several where that would be too large.
    this.#makeRoom(messageBytes - (end - start));
    const number = this.openFrame();
    this.#isDirty = true;
    if (isCommitted(state, state.touched) && state.waits.length === 0) state.waitingSinceMs = this.#context.nowMs;
    state.touched = number;
    state.writes += 1;
    group.touched = number;
    backlog.addRange(number, words, start, end);
    if (backlog.isOver(options.backlogBytes)) replica.trim(options.backlogBytes);
    const request = id && { partition, id, reply: reply.length > LEADER_LIMITS.replyBytes ? NO_REPLY : reply };
    if (request !== undefined) replica.logRequest(request, { term, number }, this.#context.stamp(), options);
    for (const stream of this.#streams) if (stream.carries(partition)) stream.addEntry(partition, changes, request);
    return number;
  }

  /** The token comes back when this frame is committed; a function is called. */
  wait(state: LeaderState, number: number, token: Wait['token']): void {
    const { waits } = state;
    if (waits.length === 0) state.waitingSinceMs = this.#context.nowMs;
    // A read waits for an earlier write than the last one, now and then.
    let at = waits.length;
    while (at > 0 && (waits[at - 1] as Wait).number > number) at -= 1;
    if (at === waits.length) waits.push({ number, token });
    else waits.splice(at, 0, { number, token });
    state.group?.busy.add(state);
    this.#waiting.add(state);
  }

  /** For a read that no lease covers: the number of a frame whose acknowledgement says that this node still leads. */
  confirm({ partition }: LeaderState): number {
    for (const stream of this.#streams) if (stream.carries(partition)) stream.isWanted = true;
    return this.openFrame();
  }

  /** Whether a read may rest on leases. `askedMs`: any time since it arrived. */
  hasLease(state: LeaderState, askedMs: number): boolean {
    this.#readMs = askedMs;
    return askedMs < this.leaseEndMs(state);
  }

  /** Until then no majority can have voted for another node. A tenth is left for clocks that run at different speeds. */
  leaseEndMs({ group }: LeaderState): number {
    return (group?.confirmedMs ?? Number.NEGATIVE_INFINITY) + 0.9 * this.#context.options.leaseMs;
  }

  /** The nodes whose disks are known to have everything up to this frame; infinite: up to the commit. */
  replicasWith({ group }: LeaderState, number: number): number[] {
    // A group's commit is no bound for a write: it falls when a follower that had the write leaves the group.
    const upTo = Number.isFinite(number) ? number : (group?.committed ?? 0);
    const followers = group?.followers.filter(({ acked }) => acked >= upTo) ?? [];
    return [...(this.#synced >= upTo ? [this.#context.node] : []), ...followers.map(({ to }) => to)];
  }

  onAck(from: number, ack: Ack): void {
    const stream = this.streamTo(from);
    if (stream === undefined || compareStreams(stream.name, ack.stream) !== 0) return;
    const caughtUp = stream.ack(ack.number, ack.echoMs);
    this.#commits.confirm();
    for (const probe of ack.rejected) this.#onRejected(stream, probe, ack.number);
    for (const { partition, term, inventory } of ack.inventories) {
      const state = this.byPartition.get(partition);
      if (state === undefined || compareTerms(state.term, term) !== 0) continue;
      if (stream.progressOf(partition)?.phase === 'probing')
        stream.setProgress(partition, { phase: 'catching-up', inventory });
    }
    for (const offer of ack.offers) {
      const state = this.byPartition.get(offer.partition);
      if (state !== undefined) this.#catchUp.onOffer(stream, state, offer);
    }
    for (const partition of caughtUp) {
      if (stream.isCaughtUp(partition)) this.#context.outbox.notify({ type: 'caught-up', partition, node: from });
      this.#regroup(partition);
    }
  }

  durable(batch: number): void {
    while (this.#unsynced.length > 0 && (this.#unsynced[0] as Written).batch <= batch) {
      this.#synced = (this.#unsynced.shift() as Written).number;
    }
  }

  /** The turn ends: its frame leaves. */
  flush(): void {
    const { copies, ownStream } = this.#context;
    for (const stream of this.#streams) this.#catchUp.advance(stream);
    this.#raiseHorizon();
    if (this.#turnHasFrame) this.#trackOwnSync(ownStream.number);
    for (const group of this.#commits.advance(this.#synced)) {
      group.advancedMs = this.#context.nowMs;
      this.#context.timeouts.observe(group.advancedMs - group.confirmedMs);
      for (const state of group.busy) this.#settle(state);
    }
    for (const state of this.#waiting) if (state.waits.length > 0) this.#settle(state);
    if (this.#waiting.size > 0) this.#waiting.clear();
    ownStream.committed = this.#commits.upTo(ownStream.number);
    if (this.#isDirty) copies.markStream(ownStream);
    this.sendFrame();
    for (const stream of this.#streams) stream.endTurn();
    this.#turnHasFrame = false;
    this.#isDirty = false;
  }

  /** The frame that gathers is never called committed, however empty: a write may still go into it. */
  #lastSent(): number {
    return this.#context.ownStream.number - (this.#isFrameOpen ? 1 : 0);
  }

  /** An idle leader sends an empty frame for it: no tombstone goes anywhere before all copies have the horizon. */
  #raiseHorizon(): void {
    const { horizon, probe, ownStream } = this.#context;
    if (horizon.stamp <= ownStream.horizon) return;
    ownStream.horizon = horizon.stamp;
    probe.reached('leader: the horizon rose');
    if (this.#isDirty) return;
    for (const stream of this.#streams) stream.isWanted = true;
    this.openFrame();
    this.#isDirty = true;
  }

  /** The frame that has gathered leaves; what follows has the next number. */
  sendFrame(): void {
    const { nowMs, outbox, ownStream } = this.#context;
    const { committed, horizon, number } = ownStream;
    const head = { number, committed, horizon, sentMs: nowMs, stamp: this.#context.stamp() };
    for (const stream of this.#streams) {
      const frame = stream.frame(head);
      if (frame !== undefined) outbox.send(stream.to, frame);
    }
    this.#isFrameOpen = false;
  }

  /** A frame that has more than so much already leaves. */
  #makeRoom(mostBytes: number): void {
    for (const { sizeBytes } of this.#streams) {
      if (sizeBytes > 0 && sizeBytes > Math.min(mostBytes, FULL_FRAME_BYTES)) return this.sendFrame();
    }
  }

  /** Commands stop here. The next leader decides what becomes of those that wait. */
  stepDown(replica: Replica, successor?: number): void {
    const { role, partition } = replica;
    if (role.kind !== 'leader') return;
    const { state } = role;
    const { flaws, outbox } = this.#context;
    if (state.touched > state.first && !isCommitted(state, state.touched)) this.#hasAbandoned = true;
    this.#commits.remove(state);
    this.#states.delete(state);
    this.byPartition.set(partition, undefined);
    for (const { token } of state.waits.splice(0))
      if (typeof token === 'number') outbox.notify({ type: 'unknown', token });
    for (const stream of this.#streams) {
      if (!stream.leave(partition) || flaws.stepDownUnannounced) continue;
      stream.addLeft(partition, stream.to === successor ? state.term : undefined);
    }
    this.#context.stopFollowing(replica, this.#context.electionMs(replica));
    outbox.notify({ type: 'left', partition });
  }

  takeAbandoned(): boolean {
    const hasAbandoned = this.#hasAbandoned;
    this.#hasAbandoned = false;
    return hasAbandoned;
  }

  /** Another node is to lead. That happens when everything here is committed and the successor has it, or not at all. */
  handOver(state: LeaderState, successor: number): void {
    this.#reviewMs = 0;
    state.isHolding = true;
    state.successor = successor;
    state.handOverEndMs = this.#context.nowMs + this.#context.options.stuckMs / 2;
    state.group?.busy.add(state);
    this.#settle(state);
  }

  /** `stalledMs`: so long this node stood still. Acknowledgements may be waiting to be read. */
  tick(stalledMs: number): void {
    const { nowMs, options } = this.#context;
    if (nowMs >= this.#reviewMs) {
      this.#reviewMs = nowMs + options.leaseMs / 2;
      for (const state of this.#states) {
        if (this.#checkQuorum(state, stalledMs) === 'lost') this.stepDown(state.replica);
        else if (state.successor !== undefined) this.#settle(state);
        if (state.isHolding) this.#reviewMs = 0;
      }
    }
    // A leader that has nothing more to say tells its last commit, and renews the leases that its readers use.
    const committed = this.#commits.upTo(this.#lastSent());
    for (const stream of this.#streams) {
      const isQuiet = nowMs - stream.sentMs >= options.leaseMs / 4;
      if (isQuiet && (stream.sentCommit < committed || stream.sentMs < this.#readMs)) stream.isWanted = true;
    }
  }

  /** CheckQuorum */
  #checkQuorum(state: LeaderState, stalledMs: number): 'held' | 'lost' {
    const { nowMs, options, timeouts } = this.#context;
    if (nowMs > state.handOverEndMs) state.successor = undefined;
    // Patience covers
    if (stalledMs > options.stuckMs) state.waitingSinceMs = nowMs;
    // Not every host
    const isWaiting = state.waits.length > 0 || (state.serves && !isCommitted(state, state.touched));
    const waitedMs = isWaiting ? nowMs - Math.max(state.waitingSinceMs, state.group?.advancedMs ?? 0) : 0;
    if (state.successor === undefined) state.isHolding = waitedMs > options.leaseMs + timeouts.extraMs;
    const stuckMs = options.stuckMs + timeouts.extraMs + stalledMs;
    return waitedMs > stuckMs || (!state.serves && nowMs - state.progressMs > stuckMs) ? 'lost' : 'held';
  }

  /** What became committed is answered; a handover that waited for it happens. */
  #settle(state: LeaderState): void {
    const { flaws, nowMs, outbox } = this.#context;
    const { partition, successor, term, waits } = state;
    if (!state.serves && isCommitted(state, state.gathered)) {
      state.serves = true;
      state.replica.electionAttempts = 0;
      this.#catchUp.onServing(state, this.#streams);
      outbox.notify({ type: 'serves', partition, term });
    }
    let done = 0;
    while (done < waits.length && (flaws.answersEarly || isCommitted(state, (waits[done] as Wait).number))) done += 1;
    if (done > 0) state.waitingSinceMs = nowMs;
    for (const { token } of waits.splice(0, done)) {
      if (typeof token === 'number') outbox.notify({ type: 'committed', token });
      else token();
    }
    if (successor !== undefined && waits.length === 0 && isCommitted(state, state.touched)) {
      const stream = this.streamTo(successor);
      if (stream?.isCaughtUp(partition) && stream.acked >= state.touched) this.stepDown(state.replica, successor);
    }
    if (!state.isBusy) state.group?.busy.delete(state);
  }

  /** A level follower turned out to have other records: it counts no more until its copy is replaced. */
  diverged(partition: number, follower: number, repair: Repair): void {
    if (this.streamTo(follower)?.diverge(partition, repair) === true) this.#regroup(partition);
  }

  /** The follower does not follow in this partition. */
  #onRejected(stream: OutgoingStream, { partition, term }: PartitionTerm, acked: number): void {
    const state = this.byPartition.get(partition);
    const progress = stream.progressOf(partition);
    if (state === undefined || progress === undefined || this.#context.flaws.rejectionIgnored) return;
    state.replica.observeTerm(term);
    if (compareTerms(term, state.term) > 0) return this.stepDown(state.replica);
    // It may have spoken before this join reached it.
    if (
      (progress.phase === 'replicating' ||
        progress.phase === 'sending-pieces' ||
        progress.phase === 'sending-tables') &&
      progress.number > acked
    )
      return;
    if (progress.phase === 'catching-up' || progress.phase === 'needs-probe') return;
    // Not at once: while the two disagree about the replicas this would go back and forth as fast as messages travel.
    stream.setProgress(partition, {
      phase: 'needs-probe',
      fromMs: this.#context.nowMs + this.#context.options.leaseMs / 10,
    });
    this.#regroup(partition);
  }

  #regroup(partition: number): void {
    const state = this.byPartition.get(partition);
    if (state === undefined) return;
    const before = state.group;
    this.#commits.regroup(state, this.#streams, this.#synced);
    state.noteAbsences(this.#context.node);
    if (state.group !== undefined && state.group !== before) state.group.advancedMs ||= this.#context.nowMs;
    this.#settle(state);
  }

  /** When this node's own disk has the frame of this turn. */
  #trackOwnSync(number: number): void {
    const last = this.#unsynced.at(-1);
    if (this.#isDirty) this.#unsynced.push({ batch: this.#context.copies.batch, number });
    // Nothing was changed here, so the frame rests on what was written before it.
    else if (last === undefined) this.#synced = number;
    else this.#unsynced[this.#unsynced.length - 1] = { batch: last.batch, number };
  }

  /** Of the frame with the next change, of one record: that has at most 20 MiB, and a frame without so much room leaves first. */
  nextNumber(): number {
    this.#makeRoom(this.#context.options.messageBytes / 16);
    return this.#context.ownStream.number + (this.#isFrameOpen ? 0 : 1);
  }

  openFrame(): number {
    const { ownStream } = this.#context;
    if (!this.#isFrameOpen) ownStream.number += 1;
    this.#isFrameOpen = true;
    this.#turnHasFrame = true;
    return ownStream.number;
  }
}
