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
import { ALL_DIFFERS, type Context } from '../protocol-context.ts';
import type { Led } from '../leader/leader-state.ts';
import type { CatchUpDriver, Leading } from '../leader/leader.ts';
import type { Offer } from '../messages.ts';
import { OldCopies } from './old-copies.ts';
import { commitOf, type CopyState } from '../marks.ts';
import type { Outgoing, Stage } from '../leader/outgoing-stream.ts';
import type { Position } from '../position.ts';
import { Transferring } from './transfer-tracker.ts';

const NOTHING = new Uint8Array(0);

/**
 * What a follower may have unacknowledged before the next piece, or the next join, waits. Commands share the connection
 * with them, and a queue that overflows ends the stream and begins every copy anew.
 */
const PIECES_BYTES: number = 1024 * 1024;
const JOINS_BYTES: number = 4 * 1024 * 1024;

/** With so much for one follower, the other partitions wait for the next turn: reading it takes a few ms. */
const TURN_BYTES: number = 64 * 1024;

/** Pages, and joins that no write waits for, that are read from the disk for one follower at a time. Those reads are not paced. */
const MOST_LOADING = 4;

/** A follower that joins by the backlog so soon after a term began has missed little more than the election. */
const LATE_VOTER_MS = 500;

/** Whether the next step reads records. */
function reads(stream: Outgoing, stage: Stage): boolean {
  return stage.at === 'known' || (stage.at === 'copied' && stream.acked >= stage.number);
}

function hasMajority({ group, replica, serves }: Led): boolean {
  return serves && (group?.followers.length ?? 0) + 1 >= replica.majority;
}

export class CatchUpSender implements CatchUpDriver {
  readonly #unacknowledged = new WeakMap<Outgoing, { readonly number: number; readonly sizeBytes: number }[]>();
  readonly #context: Context;
  readonly #oldCopies: OldCopies;
  readonly #leading: Leading;

  constructor(context: Context, leading: Leading) {
    this.#context = context;
    this.#leading = leading;
    this.#oldCopies = new OldCopies(context, leading);
  }

  onOffer(stream: Outgoing, led: Led, offer: Offer): void {
    this.#oldCopies.took(stream, led, offer);
  }

  onServing(led: Led, streams: Iterable<Outgoing>): void {
    this.#oldCopies.settle(led, streams);
  }

  /** Puts into the next frame what brings the follower's partitions further. */
  advance(stream: Outgoing): void {
    const half = this.#context.options.messageBytes / 2;
    const { unfinished } = stream;
    if (unfinished.length === 0) return;
    if (stream.sizeBytes > half) this.#leading.sendFrame();
    const sent = (this.#unacknowledged.get(stream) ?? []).filter(({ number }) => number > stream.acked);
    this.#unacknowledged.set(stream, sent);
    let sentBytes = sent.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    let [loading, turnBytes] = [0, 0];
    for (const partition of unfinished) {
      const before = stream.sizeBytes;
      // The others follow with the next turns.
      if (before > half) return;
      const role = this.#context.replicas.get(partition)?.role;
      const stage = stream.stageOf(partition);
      if (role?.state !== 'leads' || stage === undefined) continue;
      if (stage.at === 'tables') {
        this.#tables(stream, role.led, stage);
        continue;
      }
      const isPiece = stage.at === 'copied' && !stage.isLast;
      if (isPiece && stage.comparison !== undefined && stage.comparison.differing === undefined) {
        // The comparison has a deadline, and ends with its connection.
        role.led.progressMs = this.#context.nowMs;
        continue;
      }
      const mayLoad = isPiece || (stage.at === 'known' && hasMajority(role.led));
      const isFull = sentBytes > (isPiece ? PIECES_BYTES : JOINS_BYTES) || (mayLoad && loading >= MOST_LOADING);
      if (isFull || turnBytes > TURN_BYTES || !this.#attempt(stream, role.led, stage)) {
        role.led.progressMs = Math.max(role.led.progressMs, stream.ackedSentMs);
        continue;
      }
      const isHeldUp = mayLoad && reads(stream, stage) && stream.stageOf(partition) === stage;
      if (isHeldUp && !this.#context.isDamaged(partition)) loading += 1;
      const sizeBytes = stream.sizeBytes - before;
      if (sizeBytes <= 0) continue;
      sent.push({ number: this.#context.row.number, sizeBytes });
      sentBytes += sizeBytes;
      turnBytes += sizeBytes;
    }
  }

  /** False: the step has to wait for its share of the node's time. */
  #attempt(stream: Outgoing, led: Led, stage: Stage): boolean {
    const isLateVoter =
      stage.at === 'known' &&
      this.#context.nowMs - led.beganMs < LATE_VOTER_MS &&
      led.backlog.reaches(stage.has.commit);
    if (reads(stream, stage) && hasMajority(led) && !isLateVoter)
      return this.#context.pace('catch-up', () => this.#step(stream, led, stage));
    this.#step(stream, led, stage);
    return true;
  }

  #step(stream: Outgoing, led: Led, stage: Stage): void {
    const { partition, term } = led;
    if (stage.at === 'unknown') {
      if (this.#context.nowMs < stage.fromMs) return;
      stream.addQuestion({ partition, term, from: undefined });
      stream.enter(partition, { at: 'asked' });
    } else if (stage.at === 'offers') {
      this.#oldCopies.ask(stream, led, stage);
    } else if (stage.at === 'known') {
      this.#known(stream, led, stage);
    } else if (stage.at === 'copied' && stream.acked >= stage.number) {
      this.#copied(stream, led, stage);
    }
  }

  #known(stream: Outgoing, led: Led, stage: Extract<Stage, { at: 'known' }>): void {
    const { flaws, nowMs, options, probe } = this.#context;
    const { copy, has, isGathered = false } = stage;
    const { backlog } = led.replica;
    const isOld = has.state === 'old';
    const isAlike = isOld && this.#oldCopies.isAlike(led.replica, has);
    const repair = has.state === 'whole' ? stream.diverged.get(led.partition) : undefined;
    if (((isOld && !isAlike) || repair === 'merge') && !isGathered) return this.#oldCopies.begin(stream, led, has);
    if (
      copy === undefined &&
      repair === undefined &&
      (isAlike || has.state === 'whole') &&
      backlog.reaches(has.commit)
    ) {
      const { copies } = this.#context;
      const keys = copies.keysOf(flaws.joinWithoutBacklog ? [] : backlog.after(has.commit));
      const changes = copies.valuesOf(led.partition, flaws.joinWithoutTail ? [keys] : [keys, has.tail]);
      if (changes === undefined) return;
      if (changes.length <= options.messageBytes) return this.#join(stream, led, has.commit, changes, isOld);
      probe.reached('leader: a join is too large');
    }
    // The follower's copy would be replaced by a part of this one.
    if (this.#context.isDamaged(led.partition)) return;
    const { touched, untilMs } = copy ?? { touched: led.touched, untilMs: nowMs + options.leaseMs };
    // What replaces the records of an old copy has them: nothing is lost if it breaks off.
    const isMerge = isOld && led.replica.copy.state === 'old';
    const inPlace = isMerge || (led.serves && isCommitted(led, touched));
    if (!inPlace && (nowMs < untilMs || (isOld && led.serves)))
      return stream.enter(led.partition, { ...stage, copy: { touched, untilMs } });
    probe.reached('leader: a follower is copied');
    if (isOld && inPlace && !isMerge) stream.addSettled(led.partition);
    this.#begin(stream, led, inPlace, has.state);
  }

  #begin(stream: Outgoing, { partition, replica, term }: Led, inPlace: boolean, state: CopyState): void {
    stream.diverged.delete(partition);
    stream.addPiece({ partition, term, changes: NOTHING, isFirst: true, inPlace });
    const number = this.#leading.openFrame();
    const isOld = state === 'old';
    const isEmpty = state === 'empty';
    if ((isEmpty || state === 'behind') && !stream.byRecords.delete(partition) && this.#context.tables.suit(stream.to))
      return stream.enter(partition, { at: 'tables', number, inPlace, transferring: undefined });
    const tail = this.#context.copies.eachKey(replica.tail());
    const comparison = isOld || isEmpty ? ALL_DIFFERS : undefined;
    stream.enter(partition, { at: 'copied', tail, comparison, from: undefined, isLast: false, inPlace, isOld, number });
  }

  #tables(stream: Outgoing, led: Led, stage: Extract<Stage, { at: 'tables' }>): void {
    const { partition, term } = led;
    const { inPlace, number } = stage;
    // The transfer has a deadline, and ends with its connection.
    led.progressMs = this.#context.nowMs;
    if (stream.acked < number) return;
    if (stage.transferring === undefined) {
      const isWanted = (): boolean => !stream.isOver && stream.stageOf(partition) === begun;
      const transfer = this.#context.tables.send({ partition, follower: stream.to, term, frame: number, isWanted });
      const begun: Stage = { ...stage, transferring: new Transferring(this.#context, led, transfer) };
      return stream.enter(partition, begun);
    }
    const remainder = stage.transferring.look();
    if (remainder === undefined) return;
    if (remainder === 'failed') {
      // From the question on: the follower may still be about to put the tables in place, and then takes no piece.
      stream.byRecords.add(partition);
      return stream.enter(partition, { at: 'unknown', fromMs: 0 });
    }
    const pieces = { from: undefined, isLast: false, inPlace, isOld: false, number };
    stream.enter(partition, { at: 'copied', ...remainder, ...pieces });
  }

  #copied(stream: Outgoing, led: Led, stage: Extract<Stage, { at: 'copied' }>): void {
    const { copies, options } = this.#context;
    const { partition, replica, term } = led;
    const { inPlace, isOld, tail } = stage;
    // A damaged copy cannot be read to its end. Without a majority its leader steps down, and a sound one may lead.
    if (this.#context.isDamaged(partition)) return;
    led.progressMs = this.#context.nowMs;
    if (stage.isLast) {
      const since = commitOf(replica.copy);
      const recent = copies.valuesOf(partition, [copies.keysOf(replica.backlog.after(since))]);
      if (recent === undefined) return;
      // The follower has it. Once more, and it need not look for it among all that came.
      return this.#join(stream, led, since, recent.length > options.messageBytes ? NOTHING : recent, isOld);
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
        stream.enter(partition, { ...stage, number: this.#leading.openFrame() });
      }
      return;
    }
    if (stage.comparison === undefined)
      return stream.enter(partition, { ...stage, comparison: this.#context.compare(partition, stream.to) });
    const { differing } = stage.comparison;
    if (differing === undefined) return;
    const page = copies.page(partition, stage.from, differing === 'all' ? undefined : differing);
    if (page === undefined) return;
    stream.addPiece({ partition, term, changes: page.changes, isFirst: false, inPlace });
    stream.enter(partition, {
      ...stage,
      from: page.next,
      isLast: page.next === undefined,
      number: this.#leading.openFrame(),
    });
  }

  #join(stream: Outgoing, { partition, replica, term }: Led, since: Position, changes: Changes, isOld: boolean): void {
    const { commands } = replica;
    if (stream.sizeBytes + changes.length > this.#context.options.messageBytes) this.#leading.sendFrame();
    if (isOld && replica.copy.state !== 'old') stream.addSettled(partition);
    stream.addJoin({
      partition,
      term,
      since,
      changes,
      commands: commands.after(since),
      commandsSince: commands.since,
    });
    stream.enter(partition, { at: 'joined', number: this.#leading.openFrame() });
  }
}
