/**
 * Copies from before there were leaders, at their leader. They may differ, and each may have writes that were acknowledged and that the others lack.
 *
 * 1. Such a copy votes, and it may lead. But its first leader gathers all that it has, merged by record rules, before it replaces anything there. A leader
 *    whose own copy is old serves when a majority has the merge.
 * 2. Copies that had the same records when their nodes started (`Replica.base`) need none of that: they join by their backlogs, as others do.
 * 3. A copy stays old until everything that it had is committed: whatever breaks off before begins again, and nothing was taken away. `settled` says so, at
 *    the latest with the first change that a command made. So what an old copy offers is never a write that was undone elsewhere.
 */
import { rangeOf } from '../changes.ts';
import type { Context } from '../protocol-context.ts';
import type { Led } from '../leader/leader-state.ts';
import type { Leading } from '../leader/leader.ts';
import type { Inventory, Offer } from '../messages.ts';
import type { Outgoing, Stage } from '../leader/outgoing-stream.ts';
import type { Replica } from '../replica.ts';
import { compareTerms } from '../term.ts';

type Offering = Extract<Stage, { at: 'offers' }>;

/** Pages that one follower is asked for at a time: each has about 256 KiB. */
const MOST_PAGES = 8;

const FROM_BEGINNING = new Uint8Array(0);

export class OldCopies {
  readonly #context: Context;
  readonly #leading: Leading;

  constructor(context: Context, leading: Leading) {
    this.#context = context;
    this.#leading = leading;
  }

  /** Whether a follower's copy differs from this one only by what the two backlogs have. */
  isAlike({ base }: Replica, has: Inventory): boolean {
    return this.#context.flaws.oldCopiesAlike || (has.base !== 0 && has.base === base);
  }

  begin(stream: Outgoing, { partition }: Led, has: Inventory): void {
    if (this.#context.flaws.oldCopiesNotGathered)
      return stream.enter(partition, { at: 'known', has, isGathered: true });
    stream.enter(partition, { at: 'offers', has, from: FROM_BEGINNING, number: 0, againMs: 0 });
  }

  /** Asks for the next page. */
  ask(stream: Outgoing, led: Led, stage: Offering): void {
    const { nowMs, options } = this.#context;
    const { partition, term } = led;
    const isAsked = stage.number > 0;
    if (nowMs < stage.againMs || (isAsked && stream.acked < stage.number)) return;
    const againMs = nowMs + options.leaseMs / 4;
    if (isAsked || pagesAsked(stream) < MOST_PAGES) {
      stream.addQuestion({ partition, term, from: stage.from });
      stream.enter(partition, { ...stage, number: this.#leading.openFrame(), againMs });
      return;
    }
    // Others come first. Until then the follower hears that there is a leader, and looks for no other.
    stream.addQuestion({ partition, term, from: undefined });
    stream.enter(partition, { ...stage, againMs });
    if (stream.ackedSentMs > nowMs - options.stuckMs) led.progressMs = nowMs;
  }

  took(stream: Outgoing, led: Led, { term, changes, next }: Offer): void {
    const { copies, nowMs, probe } = this.#context;
    const { partition } = led;
    const stage = stream.stageOf(partition);
    if (stage?.at !== 'offers' || compareTerms(led.term, term) !== 0) return;
    const isAll = copies.gather(partition, changes, (change) => {
      probe.reached('leader: an old copy had more');
      return this.#leading.wrote(led, rangeOf(change));
    });
    // It is asked for again.
    if (!isAll) return;
    led.progressMs = nowMs;
    if (next !== undefined) return stream.enter(partition, { ...stage, from: next, number: 0, againMs: 0 });
    led.gathered = led.touched;
    stream.enter(partition, { at: 'known', has: stage.has, isGathered: true });
  }

  /** The leader serves: a majority has all that was gathered. */
  settle({ partition, replica }: Led, streams: Iterable<Outgoing>): void {
    if (replica.copy.state !== 'old') return;
    replica.copy = { ...replica.copy, state: 'whole' };
    this.#context.copies.markPartition(partition, replica.mark);
    for (const stream of streams) if (stream.carries(partition)) stream.addSettled(partition);
  }
}

function pagesAsked(stream: Outgoing): number {
  let asked = 0;
  for (const partition of stream.unfinished) {
    const stage = stream.stageOf(partition);
    if (stage?.at === 'offers' && stage.number > 0) asked += 1;
  }
  return asked;
}
