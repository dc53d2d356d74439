/**
 * Anti-entropy, by log positions and without Merkle trees. Followers come level by the keys of the leader's backlog and
 * of their own tail, or piece by piece where that does not go back far enough or is too much for a frame.
 *
 * 1. The leader asks what a follower has, unless its vote said so. The follower has promised the term by then, so its answer stays true.
 * 2. Values are read when the frame is put together, after the changes of the same turn; a key that has to be loaded is waited for.
 * 3. Pieces replace a copy in place only when a majority has everything without it. Otherwise the old copy may be the one that an
 *    acknowledged write rests on, and the follower puts all pieces in place together.
 * 4. Before the pieces the leader sends once more what it does not know to be committed. So the follower can name its own tail when the last piece is
 *    there, even if that is too much for the join that ends the pieces: however much there is, every frame is small enough.
 * 5. The pieces have only the ranges in which the two copies differ. They are compared once the follower takes the
 *    partition's changes, at any moments from then on: a key that changes afterwards travels in a frame, and a key that
 *    does not is equal if its range was.
 * 6. A copy that has diverged is gathered first, as an old one is, where the leader may be the replica at fault.
 * 7. Reading records for a follower is paced while the partition has a majority without it. Otherwise writes wait for it.
 *    A follower that only voted late is not paced either: its clients wait until it has joined.
 * 8. A copy that may have nothing is sent tables first, where the host can (`transferring.ts`).
 */
import { type Changes, rangeOf } from '../changes.ts';
import { isCommitted } from '../leader/commits.ts';
import { ALL_DIFFERS, type ProtocolContext } from '../protocol-context.ts';
import type { LeaderState } from '../leader/leader-state.ts';
import type { CatchUpDriver, Leader } from '../leader/leader.ts';
import type { Offer } from '../messages.ts';
import { OldCopies } from './old-copies.ts';
import { commitOf, type CopyState } from '../marks.ts';
import type { OutgoingStream, Progress } from '../leader/outgoing-stream.ts';
import type { Position } from '../position.ts';
import { TransferTracker } from './transfer-tracker.ts';

const NOTHING = new Uint8Array(0);

/**
 * What a follower may have unacknowledged before the next piece, or the next join, waits. Commands share the connection
 * with them, and a queue that overflows ends the stream and begins every copy anew.
 */
const PIECES_BYTES: number = 1024 * 1024;
const CATCH_UPS_BYTES: number = 4 * 1024 * 1024;

/** With so much for one follower, the other partitions wait for the next turn: reading it takes a few ms. */
const TURN_BYTES: number = 64 * 1024;

/** Pages, and joins that no write waits for, that are read from the disk for one follower at a time. Those reads are not paced. */
const MOST_LOADING = 4;

/** A follower that joins by the backlog so soon after a term began has missed little more than the election. */
const LATE_VOTER_MS = 500;

/** Whether the next step reads records. */
function reads(stream: OutgoingStream, progress: Progress): boolean {
  return progress.phase === 'catching-up' || (progress.phase === 'sending-pieces' && stream.acked >= progress.number);
}

function hasMajority({ group, replica, serves }: LeaderState): boolean {
  return serves && (group?.followers.length ?? 0) + 1 >= replica.majority;
}

export class CatchUpSender implements CatchUpDriver {
  readonly #unacknowledged = new WeakMap<OutgoingStream, { readonly number: number; readonly sizeBytes: number }[]>();
  readonly #context: ProtocolContext;
  readonly #oldCopies: OldCopies;
  readonly #leader: Leader;

  constructor(context: ProtocolContext, leader: Leader) {
    this.#context = context;
    this.#leader = leader;
    this.#oldCopies = new OldCopies(context, leader);
  }

  onOffer(stream: OutgoingStream, state: LeaderState, offer: Offer): void {
    this.#oldCopies.onOffer(stream, state, offer);
  }

  onServing(state: LeaderState, streams: Iterable<OutgoingStream>): void {
    this.#oldCopies.settle(state, streams);
  }

  /** Puts into the next frame what brings the follower's partitions further. */
  advance(stream: OutgoingStream): void {
    const half = this.#context.options.messageBytes / 2;
    const { lagging } = stream;
    if (lagging.length === 0) return;
    if (stream.sizeBytes > half) this.#leader.sendFrame();
    const sent = (this.#unacknowledged.get(stream) ?? []).filter(({ number }) => number > stream.acked);
    this.#unacknowledged.set(stream, sent);
    let sentBytes = sent.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    let [loading, turnBytes] = [0, 0];
    for (const partition of lagging) {
      const before = stream.sizeBytes;
      // The others follow with the next turns.
      if (before > half) return;
      const role = this.#context.replicas.get(partition)?.role;
      const progress = stream.progressOf(partition);
      if (role?.kind !== 'leader' || progress === undefined) continue;
      if (progress.phase === 'sending-tables') {
        this.#sendTables(stream, role.state, progress);
        continue;
      }
      const isPiece = progress.phase === 'sending-pieces' && !progress.isLast;
      if (isPiece && progress.comparison !== undefined && progress.comparison.differing === undefined) {
        // The comparison has a deadline, and ends with its connection.
        role.state.progressMs = this.#context.nowMs;
        continue;
      }
      const mayLoad = isPiece || (progress.phase === 'catching-up' && hasMajority(role.state));
      const isFull = sentBytes > (isPiece ? PIECES_BYTES : CATCH_UPS_BYTES) || (mayLoad && loading >= MOST_LOADING);
      if (isFull || turnBytes > TURN_BYTES || !this.#attempt(stream, role.state, progress)) {
        role.state.progressMs = Math.max(role.state.progressMs, stream.ackedSentMs);
        continue;
      }
      const isHeldUp = mayLoad && reads(stream, progress) && stream.progressOf(partition) === progress;
      if (isHeldUp && !this.#context.isDamaged(partition)) loading += 1;
      const sizeBytes = stream.sizeBytes - before;
      if (sizeBytes <= 0) continue;
      sent.push({ number: this.#context.ownStream.number, sizeBytes });
      sentBytes += sizeBytes;
      turnBytes += sizeBytes;
    }
  }

  /** False: the step has to wait for its share of the node's time. */
  #attempt(stream: OutgoingStream, state: LeaderState, progress: Progress): boolean {
    const isLateVoter =
      progress.phase === 'catching-up' &&
      this.#context.nowMs - state.beganMs < LATE_VOTER_MS &&
      state.backlog.reaches(progress.inventory.commit);
    if (reads(stream, progress) && hasMajority(state) && !isLateVoter)
      return this.#context.pace('catch-up', () => this.#step(stream, state, progress));
    this.#step(stream, state, progress);
    return true;
  }

  #step(stream: OutgoingStream, state: LeaderState, progress: Progress): void {
    const { partition, term } = state;
    if (progress.phase === 'needs-probe') {
      if (this.#context.nowMs < progress.fromMs) return;
      stream.addProbe({ partition, term, from: undefined });
      stream.setProgress(partition, { phase: 'probing' });
    } else if (progress.phase === 'gathering') {
      this.#oldCopies.requestPage(stream, state, progress);
    } else if (progress.phase === 'catching-up') {
      this.#chooseMethod(stream, state, progress);
    } else if (progress.phase === 'sending-pieces' && stream.acked >= progress.number) {
      this.#sendPieces(stream, state, progress);
    }
  }

  #chooseMethod(
    stream: OutgoingStream,
    state: LeaderState,
    progress: Extract<Progress, { phase: 'catching-up' }>,
  ): void {
    const { flaws, nowMs, options, probe } = this.#context;
    const { copy, inventory, isGathered = false } = progress;
    const { backlog } = state.replica;
    const isOld = inventory.state === 'old';
    const isAlike = isOld && this.#oldCopies.isAlike(state.replica, inventory);
    const repair = inventory.state === 'whole' ? stream.diverged.get(state.partition) : undefined;
    if (((isOld && !isAlike) || repair === 'merge') && !isGathered)
      return this.#oldCopies.begin(stream, state, inventory);
    if (
      copy === undefined &&
      repair === undefined &&
      (isAlike || inventory.state === 'whole') &&
      backlog.reaches(inventory.commit)
    ) {
      const { copies } = this.#context;
      const keys = copies.keysOf(flaws.catchUpWithoutBacklog ? [] : backlog.after(inventory.commit));
      const changes = copies.valuesOf(state.partition, flaws.catchUpWithoutTail ? [keys] : [keys, inventory.tail]);
      if (changes === undefined) return;
      if (changes.length <= options.messageBytes)
        return this.#sendCatchUp(stream, state, inventory.commit, changes, isOld);
      probe.reached('leader: a join is too large');
    }
    // The follower's copy would be replaced by a part of this one.
    if (this.#context.isDamaged(state.partition)) return;
    const { touched, untilMs } = copy ?? { touched: state.touched, untilMs: nowMs + options.leaseMs };
    // What replaces the records of an old copy has them: nothing is lost if it breaks off.
    const isMerge = isOld && state.replica.copy.state === 'old';
    const inPlace = isMerge || (state.serves && isCommitted(state, touched));
    if (!inPlace && (nowMs < untilMs || (isOld && state.serves)))
      return stream.setProgress(state.partition, { ...progress, copy: { touched, untilMs } });
    probe.reached('leader: a follower is copied');
    if (isOld && inPlace && !isMerge) stream.addSettled(state.partition);
    this.#beginFullCopy(stream, state, inPlace, inventory.state);
  }

  #beginFullCopy(
    stream: OutgoingStream,
    { partition, replica, term }: LeaderState,
    inPlace: boolean,
    state: CopyState,
  ): void {
    stream.diverged.delete(partition);
    stream.addPiece({ partition, term, changes: NOTHING, isFirst: true, inPlace });
    const number = this.#leader.openFrame();
    const isOld = state === 'old';
    const isEmpty = state === 'empty';
    if ((isEmpty || state === 'behind') && !stream.byRecords.delete(partition) && this.#context.tables.suit(stream.to))
      return stream.setProgress(partition, { phase: 'sending-tables', number, inPlace, tracker: undefined });
    const tail = this.#context.copies.eachKey(replica.tail());
    const comparison = isOld || isEmpty ? ALL_DIFFERS : undefined;
    stream.setProgress(partition, {
      phase: 'sending-pieces',
      tail,
      comparison,
      from: undefined,
      isLast: false,
      inPlace,
      isOld,
      number,
    });
  }

  #sendTables(
    stream: OutgoingStream,
    state: LeaderState,
    progress: Extract<Progress, { phase: 'sending-tables' }>,
  ): void {
    const { partition, term } = state;
    const { inPlace, number } = progress;
    // The transfer has a deadline, and ends with its connection.
    state.progressMs = this.#context.nowMs;
    if (stream.acked < number) return;
    if (progress.tracker === undefined) {
      const isWanted = (): boolean => !stream.isOver && stream.progressOf(partition) === begun;
      const transfer = this.#context.tables.send({ partition, follower: stream.to, term, frame: number, isWanted });
      const begun: Progress = { ...progress, tracker: new TransferTracker(this.#context, state, transfer) };
      return stream.setProgress(partition, begun);
    }
    const remainder = progress.tracker.poll();
    if (remainder === undefined) return;
    if (remainder === 'failed') {
      // From the question on: the follower may still be about to put the tables in place, and then takes no piece.
      stream.byRecords.add(partition);
      return stream.setProgress(partition, { phase: 'needs-probe', fromMs: 0 });
    }
    const pieces = { from: undefined, isLast: false, inPlace, isOld: false, number };
    stream.setProgress(partition, { phase: 'sending-pieces', ...remainder, ...pieces });
  }

  #sendPieces(
    stream: OutgoingStream,
    state: LeaderState,
    progress: Extract<Progress, { phase: 'sending-pieces' }>,
  ): void {
    const { copies, options } = this.#context;
    const { partition, replica, term } = state;
    const { inPlace, isOld, tail } = progress;
    // A damaged copy cannot be read to its end. Without a majority its leader steps down, and a sound one may lead.
    if (this.#context.isDamaged(partition)) return;
    state.progressMs = this.#context.nowMs;
    if (progress.isLast) {
      const since = commitOf(replica.copy);
      const recent = copies.valuesOf(partition, [copies.keysOf(replica.backlog.after(since))]);
      if (recent === undefined) return;
      // The follower has it. Once more, and it need not look for it among all that came.
      return this.#sendCatchUp(stream, state, since, recent.length > options.messageBytes ? NOTHING : recent, isOld);
    }
    if (tail.length > 0) {
      // One record fits any frame. Its key stays in the tail while the record is being loaded.
      for (let key = tail.at(-1); key !== undefined && stream.sizeBytes <= PIECES_BYTES; key = tail.at(-1)) {
        const changes = copies.valuesOf(partition, [key]);
        if (changes === undefined || (stream.sizeBytes > 0 && stream.sizeBytes + changes.length > options.messageBytes))
          break;
        tail.pop();
        if (changes.length === 0) continue;
        stream.addEntry(partition, rangeOf(changes));
        stream.setProgress(partition, { ...progress, number: this.#leader.openFrame() });
      }
      return;
    }
    if (progress.comparison === undefined)
      return stream.setProgress(partition, { ...progress, comparison: this.#context.compare(partition, stream.to) });
    const { differing } = progress.comparison;
    if (differing === undefined) return;
    const page = copies.page(partition, progress.from, differing === 'all' ? undefined : differing);
    if (page === undefined) return;
    stream.addPiece({ partition, term, changes: page.changes, isFirst: false, inPlace });
    stream.setProgress(partition, {
      ...progress,
      from: page.next,
      isLast: page.next === undefined,
      number: this.#leader.openFrame(),
    });
  }

  #sendCatchUp(
    stream: OutgoingStream,
    { partition, replica, term }: LeaderState,
    since: Position,
    changes: Changes,
    isOld: boolean,
  ): void {
    const { requests } = replica;
    if (stream.sizeBytes + changes.length > this.#context.options.messageBytes) this.#leader.sendFrame();
    if (isOld && replica.copy.state !== 'old') stream.addSettled(partition);
    stream.addCatchUp({
      partition,
      term,
      since,
      changes,
      requests: requests.after(since),
      requestsSince: requests.since,
    });
    stream.setProgress(partition, { phase: 'replicating', number: this.#leader.openFrame() });
  }
}
