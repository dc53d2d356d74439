/**
 * The one scheduler of a node's background work: it watches the foreground, and gives each kind its share (`shares.ts`).
 *
 * 1. Work in the event loop comes in slices, and a kind rests after each for as long as its share demands.
 * 2. The foreground reports once a turn and once a batch, never for a command.
 * 3. Windows are judged when somebody reports or asks. A timer is set only while a slice waits.
 * 4. Work that clients wait for is foreground: its owner does not ask here.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Probe } from '@torc/base/ports/probe';
import { FIRST_OUTLOOK, outlookAfter, shareOf, WORK_KINDS, type WorkKind } from './shares.ts';

export const SLICE_MS = 1;
export const WINDOW_MS = 250;

/** A slice may have waited for the disk or a processor, which is no reason for a longer rest. */
const MAX_COUNTED_MS = 8;

/** A window keeps its slowest samples only: enough for the p99 of 3,200. */
const KEPT_SAMPLES = 32;

/** A kind counts as being at work for so long after it worked or asked for its rate. */
const AT_WORK_MS = 2 * WINDOW_MS;

/** A large store is scrubbed, and a cache swept, all the time: the usual p99 includes both. */
const OCCASIONAL_KINDS = WORK_KINDS.filter((kind) => kind !== 'scrub' && kind !== 'expiry');

class Lane {
  readonly waiting: (() => void)[] = [];
  restEndMs = 0;
  lastMs: number = Number.NEGATIVE_INFINITY;
  workedMs = 0;
}

export interface PacerFigures {
  /** Of the last window that had a foreground. */
  readonly p99Ms: number;
  readonly usualMs: number;
  readonly kinds: readonly { readonly kind: WorkKind; readonly share: number; readonly workedMs: number }[];
}

export class Pacer {
  readonly #clock: Clock;
  readonly #probe: Probe;
  readonly #lanes = Object.fromEntries(WORK_KINDS.map((kind) => [kind, new Lane()])) as Record<WorkKind, Lane>;
  #outlook = FIRST_OUTLOOK;
  #p99Ms = 0;
  /** Of the open window, which begins with its first sample. The slowest stands first. */
  readonly #slowestMs = new Float64Array(KEPT_SAMPLES);
  #samples = 0;
  #lagMs = 0;
  #windowEndMs = 0;
  #lastSampleMs: number = Number.NEGATIVE_INFINITY;
  /** One batch at a time is timed; 0: none. */
  #timedBatch = 0;
  #timedSinceMs = 0;

  constructor(clock: Clock, probe: Probe) {
    this.#clock = clock;
    this.#probe = probe;
  }

  get figures(): PacerFigures {
    const nowMs = this.#clock.monotonicMs();
    const kinds = WORK_KINDS.map((kind) => ({
      kind,
      share: this.#shareAt(kind, nowMs),
      workedMs: this.#lanes[kind].workedMs,
    }));
    return { p99Ms: this.#p99Ms, usualMs: this.#outlook.usualMs ?? 0, kinds };
  }

  /** A batch that is not committed yet went to the disk then. Infinity: none is known. */
  get committingSinceMs(): number {
    return this.#timedBatch === 0 ? Number.POSITIVE_INFINITY : this.#timedSinceMs;
  }

  /** Foreground work that began then is done: the commands of a turn, or a batch. */
  served(sinceMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#judge(nowMs);
    if (this.#samples === 0) this.#windowEndMs = nowMs + WINDOW_MS;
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

  /** This batch goes to the disk now. */
  committing(batch: number): void {
    if (this.#timedBatch !== 0) return;
    this.#timedBatch = batch;
    this.#timedSinceMs = this.#clock.monotonicMs();
  }

  /** Everything up to this batch may be answered. */
  committed(batch: number): void {
    if (this.#timedBatch === 0 || batch < this.#timedBatch) return;
    this.#timedBatch = 0;
    this.served(this.#timedSinceMs);
  }

  /** For a job in the worker: the share of its rate that it may use. The job asks again in each window. */
  rateShare(kind: WorkKind): number {
    const nowMs = this.#clock.monotonicMs();
    const share = this.#shareAt(kind, nowMs);
    this.#lanes[kind].lastMs = nowMs;
    return share;
  }

  /** Does a slice of work now. False: its kind rests, and the owner tries again later. */
  attempt(kind: WorkKind, work: () => void): boolean {
    const beganMs = this.#clock.monotonicMs();
    if (this.#lanes[kind].restEndMs - beganMs >= SLICE_MS) {
      this.#probe.reached(`pacer: ${kind} rests`);
      return false;
    }
    work();
    this.worked(kind, beganMs);
    return true;
  }

  /** Settles when a slice may begin; `worked` follows it. No two slices of a kind begin in one turn. */
  slice(kind: WorkKind): Promise<void> {
    const lane = this.#lanes[kind];
    return new Promise((resolve) => {
      if (lane.waiting.push(resolve) === 1) this.#clock.onTurnEnd(() => this.#next(lane));
    });
  }

  /** Counts a slice that began then, and has ended. */
  worked(kind: WorkKind, beganMs: number): void {
    const lane = this.#lanes[kind];
    const nowMs = this.#clock.monotonicMs();
    // Work takes no simulated time, so without this no kind would ever rest there.
    const tookMs = this.#probe.cruel('slice-is-long') ? SLICE_MS : Math.min(nowMs - beganMs, MAX_COUNTED_MS);
    lane.restEndMs = Math.max(lane.restEndMs, nowMs - tookMs) + tookMs / this.#shareAt(kind, nowMs);
    lane.workedMs += nowMs - beganMs;
    lane.lastMs = nowMs;
  }

  #next(lane: Lane): void {
    const restMs = lane.restEndMs - this.#clock.monotonicMs();
    if (restMs >= SLICE_MS) return void this.#clock.setTimer(restMs, () => this.#next(lane));
    lane.waiting.shift()?.();
    if (lane.waiting.length > 0) this.#clock.onTurnEnd(() => this.#next(lane));
  }

  #shareAt(kind: WorkKind, nowMs: number): number {
    this.#judge(nowMs);
    const isIdle = nowMs - this.#lastSampleMs > WINDOW_MS;
    return shareOf(kind, isIdle ? 'idle' : this.#outlook.allowance, (other) => this.#isAtWork(other, nowMs));
  }

  #isAtWork(kind: WorkKind, nowMs: number): boolean {
    return nowMs - this.#lanes[kind].lastMs < AT_WORK_MS;
  }

  #judge(nowMs: number): void {
    if (this.#samples > 0 && nowMs >= this.#windowEndMs) this.#endWindow();
  }

  #endWindow(): void {
    const p99Ms = this.#slowestMs[Math.min(Math.floor(this.#samples / 100), KEPT_SAMPLES - 1)] as number;
    const hadBackgroundWork = OCCASIONAL_KINDS.some((kind) => this.#isAtWork(kind, this.#windowEndMs));
    this.#outlook = outlookAfter(this.#outlook, { p99Ms, lagMs: this.#lagMs, hadBackgroundWork });
    this.#p99Ms = p99Ms;
    this.#slowestMs.fill(0);
    this.#samples = 0;
    this.#lagMs = 0;
  }
}
