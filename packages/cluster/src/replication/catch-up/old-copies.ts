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
import type { ProtocolContext } from '../protocol-context.ts';
import type { LeaderState } from '../leader/leader-state.ts';
import type { Leader } from '../leader/leader.ts';
import type { Inventory, Offer } from '../messages.ts';
import type { OutgoingStream, Progress } from '../leader/outgoing-stream.ts';
import type { Replica } from '../replica.ts';
import { compareTerms } from '../term.ts';

type Offering = Extract<Progress, { phase: 'gathering' }>;

/** Pages that one follower is asked for at a time: each has about 256 KiB. */
const MOST_PAGES = 8;

const FROM_BEGINNING = new Uint8Array(0);

export class OldCopies {
  readonly #context: ProtocolContext;
  readonly #leader: Leader;

  constructor(context: ProtocolContext, leader: Leader) {
    this.#context = context;
    this.#leader = leader;
  }

  /** Whether a follower's copy differs from this one only by what the two backlogs have. */
  isAlike({ base }: Replica, inventory: Inventory): boolean {
    return this.#context.flaws.oldCopiesAlike || (inventory.base !== 0 && inventory.base === base);
  }

  begin(stream: OutgoingStream, { partition }: LeaderState, inventory: Inventory): void {
    if (this.#context.flaws.oldCopiesNotGathered)
      return stream.setProgress(partition, { phase: 'catching-up', inventory, isGathered: true });
    stream.setProgress(partition, { phase: 'gathering', inventory, from: FROM_BEGINNING, number: 0, againMs: 0 });
  }

  /** Asks for the next page. */
  requestPage(stream: OutgoingStream, state: LeaderState, progress: Offering): void {
    const { nowMs, options } = this.#context;
    const { partition, term } = state;
    const isAsked = progress.number > 0;
    if (nowMs < progress.againMs || (isAsked && stream.acked < progress.number)) return;
    const againMs = nowMs + options.leaseMs / 4;
    if (isAsked || pagesAsked(stream) < MOST_PAGES) {
      stream.addProbe({ partition, term, from: progress.from });
      stream.setProgress(partition, { ...progress, number: this.#leader.openFrame(), againMs });
      return;
    }
    // Others come first. Until then the follower hears that there is a leader, and looks for no other.
    stream.addProbe({ partition, term, from: undefined });
    stream.setProgress(partition, { ...progress, againMs });
    if (stream.ackedSentMs > nowMs - options.stuckMs) state.progressMs = nowMs;
  }

  onOffer(stream: OutgoingStream, state: LeaderState, { term, changes, next }: Offer): void {
    const { copies, nowMs, probe } = this.#context;
    const { partition } = state;
    const progress = stream.progressOf(partition);
    if (progress?.phase !== 'gathering' || compareTerms(state.term, term) !== 0) return;
    const isAll = copies.gather(partition, changes, (change) => {
      probe.reached('leader: an old copy had more');
      return this.#leader.append(state, rangeOf(change));
    });
    // It is asked for again.
    if (!isAll) return;
    state.progressMs = nowMs;
    if (next !== undefined) return stream.setProgress(partition, { ...progress, from: next, number: 0, againMs: 0 });
    state.gathered = state.touched;
    stream.setProgress(partition, { phase: 'catching-up', inventory: progress.inventory, isGathered: true });
  }

  /** The leader serves: a majority has all that was gathered. */
  settle({ partition, replica }: LeaderState, streams: Iterable<OutgoingStream>): void {
    if (replica.copy.state !== 'old') return;
    replica.copy = { ...replica.copy, state: 'whole' };
    this.#context.copies.markPartition(partition, replica.mark);
    for (const stream of streams) if (stream.carries(partition)) stream.addSettled(partition);
  }
}

function pagesAsked(stream: OutgoingStream): number {
  let asked = 0;
  for (const partition of stream.lagging) {
    const progress = stream.progressOf(partition);
    if (progress?.phase === 'gathering' && progress.number > 0) asked += 1;
  }
  return asked;
}
