/**
 * Schedules all background work of a node. It measures the latency of client (foreground) work, and gives each kind of
 * background work a share of the time (`shares.ts`).
 *
 * 1. Background work on the event loop runs in short time slices. After each slice, that kind of work pauses for long
 *    enough to stay within its share.
 * 2. Client latency is sampled once per event-loop turn and once per commit log batch, never per command.
 * 3. Latency samples are grouped into measurement windows. A finished window is evaluated on the next call of the
 *    pacer, not by a timer. A timer is set only while some work is waiting for a slice.
 * 4. Work that clients are waiting for counts as foreground work, and does not go through the pacer.
 * 5. Catch-up gets extra slices after a long event-loop turn. With one slice per turn, it would fall far below its
 *    minimum share on an overloaded node.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import {
  INITIAL_PACING_STATE,
  MAX_EVENT_LOOP_LAG_MS,
  nextPacingState,
  backgroundWorkShareOf,
  BACKGROUND_WORK_KINDS,
  BACKGROUND_WORK_SHARE_BOUNDS,
  type BackgroundWorkKind,
} from './shares.ts';

/** The load of clients on the whole ring, as its members report it. */
export interface RingLoad {
  readonly hasClients: boolean;
  /** The lowest allowance (`shares.ts`) of the members that run or forward commands. */
  readonly lowestAllowance: number;
}

export const BACKGROUND_SLICE_MS = 1;
export const LATENCY_WINDOW_MS = 250;

/**
 * Maximum duration charged for one time slice. A longer slice may have been waiting for the disk or the CPU, which
 * should not lengthen the pause after it.
 */
const MAX_COUNTED_MS = 8;

/** The number of slowest latency samples kept per measurement window: enough for the p99 of 3,200 samples. */
const KEPT_SAMPLES = 32;

/** A kind of background work counts as active for this long after it last ran a time slice or called `rateShare`. */
const ACTIVE_MS = 2 * LATENCY_WINDOW_MS;

/**
 * The kinds of background work that run only occasionally. Scrubbing and expiry are excluded because they can run
 * continuously, so their cost counts as part of the normal (baseline) client latency.
 */
const OCCASIONAL_KINDS = BACKGROUND_WORK_KINDS.filter((kind) => kind !== 'scrub' && kind !== 'expiry');

/**
 * Compaction gets its minimum share for the first 30 s of load, while code is being compiled and the latency baseline
 * is unknown. Only measurement windows with at least `samples` samples count towards the `windows` of that period.
 */
const WARM_UP = { windows: 120, samples: 25 };

/** A node that has served nothing for this long does not slow the moves. A shorter silence may be a stall. */
const NO_CLIENTS_MS = 3 * LATENCY_WINDOW_MS;

class Lane {
  readonly waiting: (() => void)[] = [];
  restEndMs = 0;
  lastMs: number = Number.NEGATIVE_INFINITY;
  workedMs = 0;
  /** The time since which work has been waiting for a slice. */
  waitingSinceMs: number = Number.POSITIVE_INFINITY;
  /** Slices that end by this time are extra ones (rule 5), and cause no pause. */
  extraEndMs: number = Number.NEGATIVE_INFINITY;
  /** Limits the extra slices even if they take no measurable time. */
  extraCount = 0;
}

export interface BackgroundWorkPacerStats {
  /** The p99 latency of the last window that had foreground work. */
  readonly p99Ms: number;
  readonly usualMs: number;
  readonly kinds: readonly { readonly kind: BackgroundWorkKind; readonly share: number; readonly workedMs: number }[];
}

export interface PacedSlices {
  /** Ends the current slice. */
  end(): void;
  /** Resolves when the next slice begins. */
  next(): Promise<void>;
}

export class BackgroundWorkPacer {
  /** Returns the load of all members. It is replaced when the node joins a ring. */
  ringLoad: () => RingLoad = () => ({ hasClients: false, lowestAllowance: 1 });
  readonly #clock: Clock;
  readonly #probe: TestInstrumentationProbe;
  readonly #lanes = Object.fromEntries(BACKGROUND_WORK_KINDS.map((kind) => [kind, new Lane()])) as Record<
    BackgroundWorkKind,
    Lane
  >;
  #state = INITIAL_PACING_STATE;
  #p99Ms = 0;
  /**
   * The highest client latencies sampled in the current measurement window, in descending order. A window begins when
   * its first sample is taken.
   */
  readonly #slowestMs = new Float64Array(KEPT_SAMPLES);
  #samples = 0;
  #lagMs = 0;
  #windowEndMs = 0;
  #lastSampleMs: number = Number.NEGATIVE_INFINITY;
  /** The commit log batch whose commit latency is being measured, or 0. Only one batch is measured at a time. */
  #timedBatch = 0;
  #timedSinceMs = 0;
  #busyWindows = 0;
  #isWarmingUp = false;
  /** When `noteMoves` was last called. */
  #movesMs: number = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, probe: TestInstrumentationProbe) {
    this.#clock = clock;
    this.#probe = probe;
  }

  get figures(): BackgroundWorkPacerStats {
    const nowMs = this.#clock.monotonicMs();
    const kinds = BACKGROUND_WORK_KINDS.map((kind) => ({
      kind,
      share: this.#shareAt(kind, nowMs),
      workedMs: this.#lanes[kind].workedMs,
    }));
    return { p99Ms: this.#p99Ms, usualMs: this.#state.usualMs ?? 0, kinds };
  }

  /**
   * The time at which the log batch whose commit latency is being sampled was written. Infinity if no batch is being
   * sampled.
   */
  get committingSinceMs(): number {
    return this.#timedBatch === 0 ? Number.POSITIVE_INFINITY : this.#timedSinceMs;
  }

  /**
   * Records the latency of foreground work that began at `sinceMs`: the commands of one event-loop turn, or a batch
   * commit.
   */
  served(sinceMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#endWindowIfDue(nowMs);
    if (this.#samples === 0) this.#windowEndMs = nowMs + LATENCY_WINDOW_MS;
    this.#samples += 1;
    this.#lastSampleMs = nowMs;
    this.#lagMs = Math.max(this.#lagMs, this.#clock.lagMs());
    const slowestMs = this.#slowestMs;
    const tookMs = nowMs - sinceMs;
    let at = KEPT_SAMPLES - 1;
    if (tookMs <= (slowestMs[at] as number)) return;
    for (; at > 0 && (slowestMs[at - 1] as number) < tookMs; at -= 1) slowestMs[at] = slowestMs[at - 1] as number;
    slowestMs[at] = tookMs;
  }

  /**
   * Starts measuring the commit latency of a log batch, unless another batch is being measured. Call it just before the
   * batch is written.
   */
  committing(batch: number): void {
    if (this.#timedBatch !== 0) return;
    this.#timedBatch = batch;
    this.#timedSinceMs = this.#clock.monotonicMs();
  }

  /**
   * Ends the measurement of commit latency if the sampled log batch is now committed. Call it when all log batches up
   * to `batch` are committed.
   */
  committed(batch: number): void {
    if (this.#timedBatch === 0 || batch < this.#timedBatch) return;
    this.#timedBatch = 0;
    this.served(this.#timedSinceMs);
  }

  /**
   * Returns the fraction of its configured I/O rate that a background job in the worker thread may use. Call it once
   * per latency measurement window.
   */
  rateShare(kind: BackgroundWorkKind): number {
    const nowMs = this.#clock.monotonicMs();
    const share = this.#shareAt(kind, nowMs);
    this.#lanes[kind].lastMs = nowMs;
    return share;
  }

  /**
   * Call twice a second while replicas move anywhere in the ring, so that the latency which they cause does not become
   * the baseline.
   */
  noteMoves(): void {
    this.#movesMs = this.#clock.monotonicMs();
  }

  /** The allowance that this node gives to replica moves, from 0 to 1. It is 1 while none are in progress. */
  get moveAllowance(): number {
    const nowMs = this.#clock.monotonicMs();
    if (!this.#hasMoves(nowMs) || nowMs - this.#lastSampleMs > NO_CLIENTS_MS) return 1;
    this.#endWindowIfDue(nowMs);
    return this.#state.allowance;
  }

  /** Runs a slice of work now. Returns false if this kind of work is paused, in which case the caller retries later. */
  attempt(kind: BackgroundWorkKind, work: () => void): boolean {
    const beganMs = this.#clock.monotonicMs();
    const lane = this.#lanes[kind];
    if (lane.restEndMs - beganMs >= BACKGROUND_SLICE_MS) {
      this.#probe.reached(`pacer: ${kind} rests`);
      lane.waitingSinceMs = Math.min(lane.waitingSinceMs, beganMs);
      return false;
    }
    this.#grantExtraSlices(lane, beganMs);
    work();
    this.worked(kind, beganMs);
    return true;
  }

  /**
   * Resolves when a time slice may begin. Call `worked` afterwards. At most one slice of each kind begins per
   * event-loop turn, except under rule 5.
   */
  slice(kind: BackgroundWorkKind): Promise<void> {
    const lane = this.#lanes[kind];
    const nowMs = this.#clock.monotonicMs();
    if (lane.extraCount > 0 && nowMs < lane.extraEndMs) {
      lane.extraCount -= 1;
      return Promise.resolve();
    }
    lane.waitingSinceMs = Math.min(lane.waitingSinceMs, nowMs);
    return new Promise((resolve) => {
      if (lane.waiting.push(resolve) === 1) this.#clock.onTurnEnd(() => this.#next(lane));
    });
  }

  /** Paces a loop whose first slice begins now. */
  slicesOf(kind: BackgroundWorkKind): PacedSlices {
    let beganMs = this.#clock.monotonicMs();
    return {
      end: () => this.worked(kind, beganMs),
      next: async () => {
        await this.slice(kind);
        beganMs = this.#clock.monotonicMs();
      },
    };
  }

  /** Records that a time slice of background work, begun at `beganMs`, has finished. */
  worked(kind: BackgroundWorkKind, beganMs: number): void {
    const lane = this.#lanes[kind];
    const nowMs = this.#clock.monotonicMs();
    // In a simulation, work takes no time, so the pause that follows a time slice would never be tested. The simulator
    // can therefore make a slice count as lasting the full `BACKGROUND_SLICE_MS`.
    const tookMs = this.#probe.cruel('slice-is-long') ? BACKGROUND_SLICE_MS : Math.min(nowMs - beganMs, MAX_COUNTED_MS);
    if (nowMs > lane.extraEndMs)
      lane.restEndMs = Math.max(lane.restEndMs, nowMs - tookMs) + tookMs / this.#shareAt(kind, nowMs);
    lane.workedMs += nowMs - beganMs;
    this.#clock.tasks?.worked(kind, beganMs);
    lane.lastMs = nowMs;
  }

  #next(lane: Lane): void {
    const nowMs = this.#clock.monotonicMs();
    const restMs = lane.restEndMs - nowMs;
    if (restMs >= BACKGROUND_SLICE_MS) return void this.#clock.setTimer(restMs, () => this.#next(lane));
    lane.waiting.shift()?.();
    this.#grantExtraSlices(lane, nowMs);
    if (lane.waiting.length > 0) this.#clock.onTurnEnd(() => this.#next(lane));
  }

  /** Compensates catch-up for a late slice: its minimum share of the delay is granted as extra slices. */
  #grantExtraSlices(lane: Lane, nowMs: number): void {
    const overdueMs = Math.min(nowMs - Math.max(lane.restEndMs, lane.waitingSinceMs), LATENCY_WINDOW_MS);
    lane.waitingSinceMs = lane.waiting.length > 0 ? nowMs : Number.POSITIVE_INFINITY;
    if (lane !== this.#lanes['catch-up'] || overdueMs < MAX_EVENT_LOOP_LAG_MS) return;
    const extraMs = overdueMs * BACKGROUND_WORK_SHARE_BOUNDS['catch-up'].floor;
    lane.extraEndMs = nowMs + extraMs;
    lane.extraCount = Math.ceil(extraMs / BACKGROUND_SLICE_MS);
  }

  #shareAt(kind: BackgroundWorkKind, nowMs: number): number {
    this.#endWindowIfDue(nowMs);
    const isIdle = nowMs - this.#lastSampleMs > LATENCY_WINDOW_MS;
    const allowance = kind === 'compaction' && this.#isWarmingUp ? 0 : this.#state.allowance;
    return backgroundWorkShareOf(kind, isIdle ? 'idle' : allowance, (other) => this.#isActive(other, nowMs));
  }

  #isActive(kind: BackgroundWorkKind, nowMs: number): boolean {
    return nowMs - this.#lanes[kind].lastMs < ACTIVE_MS;
  }

  #hasMoves(nowMs: number): boolean {
    return nowMs - this.#movesMs < 2 * ACTIVE_MS;
  }

  #endWindowIfDue(nowMs: number): void {
    if (this.#samples > 0 && nowMs >= this.#windowEndMs) this.#endWindow();
  }

  #endWindow(): void {
    const p99Ms = this.#slowestMs[Math.min(Math.floor(this.#samples / 100), KEPT_SAMPLES - 1)] as number;
    const hadBackgroundWork =
      this.#hasMoves(this.#windowEndMs) || OCCASIONAL_KINDS.some((kind) => this.#isActive(kind, this.#windowEndMs));
    this.#state = nextPacingState(this.#state, { p99Ms, lagMs: this.#lagMs, hadBackgroundWork });
    this.#p99Ms = p99Ms;
    const isBusy = this.#samples >= WARM_UP.samples;
    if (isBusy) this.#busyWindows += 1;
    this.#isWarmingUp = isBusy && this.#busyWindows < WARM_UP.windows;
    this.#slowestMs.fill(0);
    this.#samples = 0;
    this.#lagMs = 0;
  }
}
