/**
 * How long syncs take, and where the next one runs. In the turn it costs the event loop one wait, but no hop to another thread and
 * back: that takes longer than the sync itself where all cores are busy.
 */
import { DurationHistogram } from '@torc/base/duration-histogram';
import { RecentP99 } from '../recent-p99.ts';
import { type FastMs, TurnPace } from '../turn-pace.ts';

export interface SyncLimits {
  /** Syncs run in the turn while they are this fast there. */
  readonly fastMs: FastMs;
  /** A larger batch is synced on the pool: clients that send so much at once have more to do meanwhile. */
  readonly inTurnBytes: number;
  /** So much goes to the disk before the turn ends, and is synced while the rest of the turn's work is done. */
  readonly earlyBytes: number;
}

/** One turn may wait for a sync behind work of its own of up to 16 ms, and 20 ms are allowed. */
const EAGER: SyncLimits = { fastMs: { p90: 1, p99: 4 }, inTurnBytes: 16 * 1024, earlyBytes: 32 * 1024 };

/**
 * For a server whose every batch also costs messages, and a sync at each follower. While it waits for its disk, commands
 * and frames gather for one larger batch. The price: a read may wait for a sync of a few ms.
 */
export const REPLICATED: SyncLimits = { fastMs: { p90: 5, p99: 12 }, inTurnBytes: 768 * 1024, earlyBytes: 512 * 1024 };

export class SyncPace {
  /** Of all syncs that a batch waited for, in us; a segment that ends is synced with its roll, which is not among them. */
  readonly syncs: DurationHistogram = new DurationHistogram();
  readonly #recent = new RecentP99({ window: 512, judgeEvery: 64 });
  #limits = EAGER;
  #turn = new TurnPace(EAGER.fastMs);

  get limits(): SyncLimits {
    return this.#limits;
  }

  set limits(limits: SyncLimits) {
    this.#limits = limits;
    this.#turn = new TurnPace(limits.fastMs);
  }

  /** Of the last 512, wherever they ran. */
  get p99Ms(): number {
    return this.#recent.ms;
  }

  /** To be asked once for each. */
  get inTurn(): boolean {
    return this.#turn.inTurn;
  }

  observe(durationMs: number, inTurn: boolean): void {
    this.syncs.observe(durationMs * 1000);
    this.#recent.observe(durationMs);
    if (inTurn) this.#turn.observe(durationMs);
  }
}
