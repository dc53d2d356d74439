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
import type { Context } from '../protocol-context.ts';
import { reviewWait } from './stuck.ts';
import { Led, type Wait } from './leader-state.ts';
import { LEADER_LIMITS } from '../codec/limits.ts';
import { compareStreams, stopped } from '../marks.ts';
import type { Ack, CommandName, Inventory, KeptReply, Offer, Question } from '../messages.ts';
import { Outgoing, type Repair } from './outgoing-stream.ts';
import type { Replica } from '../replica.ts';
import { compareTerms, type Term } from '../term.ts';

/** A frame of this size takes no more entries: so it fits the buffers that both nodes use again. */
const FULL_FRAME_BYTES = 96 * 1024;

/** The leader's side of catch-up, implemented by `CatchUpSender`. */
export interface CatchUpDriver {
  /** Adds the next catch-up step of each lagging partition to the stream's open frame. */
  advance(stream: Outgoing): void;
  /** Merges a page of a follower's old copy. */
  onOffer(stream: Outgoing, led: Led, offer: Offer): void;
  /** Called once per term, when the leader starts to serve. */
  onServing(led: Led, streams: Iterable<Outgoing>): void;
}

interface Written {
  readonly batch: number;
  readonly number: number;
}

export class Leading {
  readonly byPartition: PartitionMap<Led> = new PartitionMap();
  /** When a read last rested on leases. */
  #readMs: number = Number.NEGATIVE_INFINITY;
  readonly #context: Context;
  readonly #commits: Commits;
  readonly #catchUp: CatchUpDriver;
  readonly #led = new Set<Led>();
  #streams: readonly Outgoing[] = [];
  readonly #written: Written[] = [];
  /** Where something began to wait in this turn: it may be committed already. */
  readonly #waiting = new Set<Led>();
  #streamCount: number;
  /** When all partitions are looked at next: with each tick only while one of them holds commands. */
  #reviewMs = 0;
  #hasAbandoned = false;
  /** This node's disk has its frames up to here. */
  #synced = 0;
  /** The frame that gathers has a number already. */
  #isNumbered = false;
  /** The turn has had a number: what it wrote is on this node's disk when its batch is. */
  #hasNumber = false;
  /** The turn wrote something here. */
  #isDirty = false;

  constructor(context: Context, createCatchUp: (leading: Leading) => CatchUpDriver) {
    this.#context = context;
    this.#streamCount = context.streamsBefore;
    this.#commits = new Commits(context.flaws);
    this.#catchUp = createCatchUp(this);
  }

  /** A stream to this node begins; an earlier one is over. */
  connected(node: number): void {
    this.disconnected(node);
    this.#streamCount += 1;
    const stream = new Outgoing(node, { boot: this.#context.boot, count: this.#streamCount });
    // The follower learns from any frame that the older stream is over, and with it all that was led there.
    stream.isWanted = this.#context.streamsBefore > 0;
    this.#streams = [...this.#streams, stream];
    for (const { partition, replica } of this.#led)
      if (replica.holds(node)) stream.enter(partition, { at: 'unknown', fromMs: 0 });
  }

  disconnected(node: number): void {
    const stream = this.streamTo(node);
    if (stream === undefined) return;
    stream.isOver = true;
    this.#streams = this.#streams.filter((other) => other !== stream);
    for (const partition of stream.partitions) this.#regroup(partition);
  }

  streamTo(node: number): Outgoing | undefined {
    return this.#streams.find(({ to }) => to === node);
  }

  /** A majority voted. This copy is what the partition is from now on. */
  begin(replica: Replica, term: Term, votes: ReadonlyMap<number, Inventory>): void {
    const { copies, node, nowMs, row } = this.#context;
    const { partition } = replica;
    const first = this.openFrame();
    this.#isDirty = true;
    const { commit, horizon, state } = stopped(replica.copy);
    // Followers that are copied from here lack the tombstones below it, so they have to know it.
    row.horizon = Math.max(row.horizon, horizon);
    replica.copy = { state, at: { term, number: first }, commit, horizon, stream: row };
    copies.markPartition(partition, replica.mark);
    const led = new Led(replica, term, first, nowMs);
    this.#led.add(led);
    this.byPartition.set(partition, led);
    replica.role = { state: 'leads', led };
    for (const stream of this.#streams) {
      if (stream.to === node || !replica.holds(stream.to)) continue;
      const has = votes.get(stream.to);
      stream.enter(partition, has === undefined ? { at: 'unknown', fromMs: 0 } : { at: 'known', has });
    }
    this.#regroup(partition);
  }

  /** A command changed something. The answer has to wait for this frame. */
  wrote(led: Led, changes: ChangeRange, name?: CommandName, reply: KeptReply = NO_REPLY): number {
    const { backlog, partition, replica, term, group } = led;
    const { words, start, end } = changes;
    const { options } = this.#context;
    const { messageBytes } = options;
    assert(group !== undefined, 'a partition that is led is in a group');
    assert(end - start <= messageBytes, 'what a command changes fits into a frame');
    // A turn has one frame, or several where that would be too large.
    this.#makeRoom(messageBytes - (end - start));
    const number = this.openFrame();
    this.#isDirty = true;
    if (isCommitted(led, led.touched) && led.waits.length === 0) led.waitingSinceMs = this.#context.nowMs;
    led.touched = number;
    led.writes += 1;
    group.touched = number;
    backlog.addRange(number, words, start, end);
    if (backlog.isOver(options.backlogBytes)) replica.trim(options);
    const command = name && { partition, name, reply: reply.length > LEADER_LIMITS.replyBytes ? NO_REPLY : reply };
    if (command !== undefined) replica.remember(command, { term, number }, this.#context.stamp(), options);
    for (const stream of this.#streams) if (stream.carries(partition)) stream.addEntry(partition, changes, command);
    return number;
  }

  /** The token comes back when this frame is committed; a function is called. */
  wait(led: Led, number: number, token: Wait['token']): void {
    const { waits } = led;
    if (waits.length === 0) led.waitingSinceMs = this.#context.nowMs;
    // A read waits for an earlier write than the last one, now and then.
    let at = waits.length;
    while (at > 0 && (waits[at - 1] as Wait).number > number) at -= 1;
    if (at === waits.length) waits.push({ number, token });
    else waits.splice(at, 0, { number, token });
    led.group?.busy.add(led);
    this.#waiting.add(led);
  }

  /** For a read that no lease covers: the number of a frame whose acknowledgement says that this node still leads. */
  confirm({ partition }: Led): number {
    for (const stream of this.#streams) if (stream.carries(partition)) stream.isWanted = true;
    return this.openFrame();
  }

  /** Whether a read may rest on leases. `askedMs`: any time since it arrived. */
  hasLease(led: Led, askedMs: number): boolean {
    this.#readMs = askedMs;
    return askedMs < this.leaseEndMs(led);
  }

  /** Until then no majority can have voted for another node. A tenth is left for clocks that run at different speeds. */
  leaseEndMs({ group }: Led): number {
    return (group?.confirmedMs ?? Number.NEGATIVE_INFINITY) + 0.9 * this.#context.options.leaseMs;
  }

  /** The nodes whose disks are known to have everything up to this frame; infinite: up to the commit. */
  replicasWith({ group }: Led, number: number): number[] {
    // A group's commit is no bound for a write: it falls when a follower that had the write leaves the group.
    const upTo = Number.isFinite(number) ? number : (group?.committed ?? 0);
    const followers = group?.followers.filter(({ acked }) => acked >= upTo) ?? [];
    return [...(this.#synced >= upTo ? [this.#context.node] : []), ...followers.map(({ to }) => to)];
  }

  acked(from: number, ack: Ack): void {
    const stream = this.streamTo(from);
    if (stream === undefined || compareStreams(stream.name, ack.stream) !== 0) return;
    const level = stream.ack(ack.number, ack.echoMs);
    this.#commits.confirm();
    for (const question of ack.apart) this.#parted(stream, question, ack.number);
    for (const { partition, term, has } of ack.inventories) {
      const led = this.byPartition.get(partition);
      if (led === undefined || compareTerms(led.term, term) !== 0) continue;
      if (stream.stageOf(partition)?.at === 'asked') stream.enter(partition, { at: 'known', has });
    }
    for (const offer of ack.offers) {
      const led = this.byPartition.get(offer.partition);
      if (led !== undefined) this.#catchUp.onOffer(stream, led, offer);
    }
    for (const partition of level) {
      if (stream.isLevel(partition)) this.#context.outbox.notify({ type: 'level', partition, node: from });
      this.#regroup(partition);
    }
  }

  durable(batch: number): void {
    while (this.#written.length > 0 && (this.#written[0] as Written).batch <= batch) {
      this.#synced = (this.#written.shift() as Written).number;
    }
  }

  /** The turn ends: its frame leaves. */
  flush(): void {
    const { copies, row } = this.#context;
    for (const stream of this.#streams) this.#catchUp.advance(stream);
    this.#raiseHorizon();
    if (this.#hasNumber) this.#number(row.number);
    for (const group of this.#commits.advance(this.#synced)) {
      group.advancedMs = this.#context.nowMs;
      this.#context.patience.observe(group.advancedMs - group.confirmedMs);
      for (const led of group.busy) this.#settle(led);
    }
    for (const led of this.#waiting) if (led.waits.length > 0) this.#settle(led);
    if (this.#waiting.size > 0) this.#waiting.clear();
    row.committed = this.#commits.upTo(row.number);
    if (this.#isDirty) copies.markStream(row);
    this.sendFrame();
    for (const stream of this.#streams) stream.endTurn();
    this.#hasNumber = false;
    this.#isDirty = false;
  }

  /** The frame that gathers is never called committed, however empty: a write may still go into it. */
  #lastSent(): number {
    return this.#context.row.number - (this.#isNumbered ? 1 : 0);
  }

  /** An idle leader sends an empty frame for it: no tombstone goes anywhere before all copies have the horizon. */
  #raiseHorizon(): void {
    const { horizon, probe, row } = this.#context;
    if (horizon.stamp <= row.horizon) return;
    row.horizon = horizon.stamp;
    probe.reached('leader: the horizon rose');
    if (this.#isDirty) return;
    for (const stream of this.#streams) stream.isWanted = true;
    this.openFrame();
    this.#isDirty = true;
  }

  /** The frame that has gathered leaves; what follows has the next number. */
  sendFrame(): void {
    const { nowMs, outbox, row } = this.#context;
    const { committed, horizon, number } = row;
    const head = { number, committed, horizon, sentMs: nowMs, stamp: this.#context.stamp() };
    for (const stream of this.#streams) {
      const frame = stream.frame(head);
      if (frame !== undefined) outbox.send(stream.to, frame);
    }
    this.#isNumbered = false;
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
    if (role.state !== 'leads') return;
    const { led } = role;
    const { flaws, outbox } = this.#context;
    if (led.touched > led.first && !isCommitted(led, led.touched)) this.#hasAbandoned = true;
    this.#commits.remove(led);
    this.#led.delete(led);
    this.byPartition.set(partition, undefined);
    for (const { token } of led.waits.splice(0))
      if (typeof token === 'number') outbox.notify({ type: 'unknown', token });
    for (const stream of this.#streams) {
      if (!stream.leave(partition) || flaws.leftUnnamed) continue;
      stream.addLeft(partition, stream.to === successor ? led.term : undefined);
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
  handOver(led: Led, successor: number): void {
    this.#reviewMs = 0;
    led.isHolding = true;
    led.successor = successor;
    led.handOverEndMs = this.#context.nowMs + this.#context.options.stuckMs / 2;
    led.group?.busy.add(led);
    this.#settle(led);
  }

  /** `stalledMs`: so long this node stood still. Acknowledgements may be waiting to be read. */
  tick(stalledMs: number): void {
    const { nowMs, options } = this.#context;
    if (nowMs >= this.#reviewMs) {
      this.#reviewMs = nowMs + options.leaseMs / 2;
      for (const led of this.#led) {
        if (reviewWait(led, this.#context, stalledMs) === 'stuck') this.stepDown(led.replica);
        else if (led.successor !== undefined) this.#settle(led);
        if (led.isHolding) this.#reviewMs = 0;
      }
    }
    // A leader that has nothing more to say tells its last commit, and renews the leases that its readers use.
    const committed = this.#commits.upTo(this.#lastSent());
    for (const stream of this.#streams) {
      const isQuiet = nowMs - stream.sentMs >= options.leaseMs / 4;
      if (isQuiet && (stream.saidCommitted < committed || stream.sentMs < this.#readMs)) stream.isWanted = true;
    }
  }

  /** What became committed is answered; a handover that waited for it happens. */
  #settle(led: Led): void {
    const { flaws, nowMs, outbox } = this.#context;
    const { partition, successor, term, waits } = led;
    if (!led.serves && isCommitted(led, led.gathered)) {
      led.serves = true;
      led.replica.promises = 0;
      this.#catchUp.onServing(led, this.#streams);
      outbox.notify({ type: 'serves', partition, term });
    }
    let done = 0;
    while (done < waits.length && (flaws.answersEarly || isCommitted(led, (waits[done] as Wait).number))) done += 1;
    if (done > 0) led.waitingSinceMs = nowMs;
    for (const { token } of waits.splice(0, done)) {
      if (typeof token === 'number') outbox.notify({ type: 'committed', token });
      else token();
    }
    if (successor !== undefined && waits.length === 0 && isCommitted(led, led.touched)) {
      const stream = this.streamTo(successor);
      if (stream?.isLevel(partition) && stream.acked >= led.touched) this.stepDown(led.replica, successor);
    }
    if (!led.isBusy) led.group?.busy.delete(led);
  }

  /** A level follower turned out to have other records: it counts no more until its copy is replaced. */
  diverged(partition: number, follower: number, repair: Repair): void {
    if (this.streamTo(follower)?.diverge(partition, repair) === true) this.#regroup(partition);
  }

  /** The follower does not follow in this partition. */
  #parted(stream: Outgoing, { partition, term }: Question, acked: number): void {
    const led = this.byPartition.get(partition);
    const stage = stream.stageOf(partition);
    if (led === undefined || stage === undefined || this.#context.flaws.apartUnnamed) return;
    led.replica.heard(term);
    if (compareTerms(term, led.term) > 0) return this.stepDown(led.replica);
    // It may have spoken before this join reached it.
    if ((stage.at === 'joined' || stage.at === 'copied' || stage.at === 'tables') && stage.number > acked) return;
    if (stage.at === 'known' || stage.at === 'unknown') return;
    // Not at once: while the two disagree about the replicas this would go back and forth as fast as messages travel.
    stream.enter(partition, { at: 'unknown', fromMs: this.#context.nowMs + this.#context.options.leaseMs / 10 });
    this.#regroup(partition);
  }

  #regroup(partition: number): void {
    const led = this.byPartition.get(partition);
    if (led === undefined) return;
    const before = led.group;
    this.#commits.regroup(led, this.#streams, this.#synced);
    led.noteAbsences(this.#context.node);
    if (led.group !== undefined && led.group !== before) led.group.advancedMs ||= this.#context.nowMs;
    this.#settle(led);
  }

  /** When this node's own disk has the frame of this turn. */
  #number(number: number): void {
    const last = this.#written.at(-1);
    if (this.#isDirty) this.#written.push({ batch: this.#context.copies.batch, number });
    // Nothing was changed here, so the frame rests on what was written before it.
    else if (last === undefined) this.#synced = number;
    else this.#written[this.#written.length - 1] = { batch: last.batch, number };
  }

  /** Of the frame with the next change, of one record: that has at most 20 MiB, and a frame without so much room leaves first. */
  nextNumber(): number {
    this.#makeRoom(this.#context.options.messageBytes / 16);
    return this.#context.row.number + (this.#isNumbered ? 0 : 1);
  }

  openFrame(): number {
    const { row } = this.#context;
    if (!this.#isNumbered) row.number += 1;
    this.#isNumbered = true;
    this.#hasNumber = true;
    return row.number;
  }
}
