/**
 * Decides whether this member is so much slower than the others that it should not lead
 * (`docs/internals/slow-members.md`). Each member judges only itself, from its own measurements and their gossip.
 *
 * 1. A member's own work never counts against it, because that work would be as slow on any other leader.
 * 2. A delay counts only if most other members do not have it, so an overloaded ring has no slow member.
 * 3. The comparison favours the present leader. It takes its own typical delay, less the part that its work may
 *    explain, and the others' high delays as measured. A delay that begins everywhere at once is thus gossiped before
 *    it counts.
 * 4. A member leads again only after a probation, which doubles with each relapse.
 */
import type { ThreadWaits } from '@torc/base/ports/clock';

/**
 * Each cause is encoded as its index plus 1. The first that applies is reported: a slow disk also pauses the process.
 * The units of the delays are:
 * - `disk`: the duration of the fastest log sync, in ms.
 * - `paused`: the percentage of the time in which the process was stopped, throttled or blocked.
 * - `cpu`: the time spent waiting for a CPU, as a percentage of the time spent running.
 * - `network`: the fastest round trip to a member in the same data centre, in ms.
 * - `loss`: how late an answer arrives on most links, in ms. TCP turns a lost packet into such a delay.
 */
export const SLOWNESS_CAUSES = ['disk', 'paused', 'cpu', 'network', 'loss'] as const;
export type SlownessCause = (typeof SLOWNESS_CAUSES)[number];

/** The shortest time that one `SlownessWindow` covers. */
export const SLOWNESS_WINDOW_MS = 900;

/**
 * A member is slow if a delay reaches its minimum, and `FACTOR` times that of the others. Half of each keeps it slow.
 */
const MINIMUM: Readonly<Record<SlownessCause, number>> = { paused: 20, cpu: 75, disk: 40, network: 20, loss: 100 };
const FACTOR = 4;

/**
 * Waiting for a CPU is ignored below this share of the time, because a nearly idle process waits longer than it runs.
 */
const MIN_RUN_QUEUE_SHARE = 0.25;
/** A CPU quota is no obstacle if it is this multiple of the CPU time that this member uses. */
const QUOTA_HEADROOM = 3;
/** The time that a healthy disk or network may need for the log's bytes. */
const BYTES_PER_MS = 32 * 1024;
/** The same for the traffic ahead of a late answer. It is far lower, because a leader may saturate any link. */
const NARROW_LINK_BYTES_PER_MS = 1024;
/** The time that a flush or compaction may add to a sync. */
const BACKGROUND_WRITES_MS = 100;

const PROBATION_MS = { first: 10_000, longest: 640_000 };
/** A member that becomes slow after this long in good health gets the first probation again. */
const RELAPSE_WITHIN_MS = 600_000;

/** The field names of this type and the next are public: they appear in `torc status --json`. */
export interface SlownessVerdict {
  readonly cause: SlownessCause;
  /** The member's typical delay when it was last found slow. */
  readonly delay: number;
  /** The delay has ended, and the member is on probation. */
  readonly isRecovering: boolean;
}

/** The part of a member's gossip that the others compare themselves with. */
export interface SlownessReport {
  /** A delay is absent if it has not been measured recently. */
  readonly delays: Readonly<Partial<Record<SlownessCause, number>>>;
  readonly cpuPool: ThreadWaits['cpuPool'];
  readonly cpuQuotaPercent: ThreadWaits['cpuQuotaPercent'];
  readonly verdict?: SlownessVerdict;
}

interface MeasuredSync {
  readonly ms: number;
  readonly bytes: number;
  /** Whether a busy event loop cannot explain `ms`. */
  readonly isConfirmed: boolean;
  readonly isDiskBusy: boolean;
}

export interface LateAnswer {
  /** The wait for the answer, less twice the link's usual round trip. */
  readonly ms: number;
  /** The traffic of this member behind which the question or the answer may have been queued. */
  readonly bytes: number;
}

export interface SlownessWindow {
  readonly elapsedMs: number;
  readonly waits: ThreadWaits;
  readonly loggedBytes: number;
  readonly fastestSync: MeasuredSync | undefined;
  readonly fastestRoundTripMs: number | undefined;
  /** The longest wait on each link that has answered. */
  readonly lateAnswers: readonly LateAnswer[];
}

export interface ComparedMember {
  readonly report: SlownessReport;
  readonly isInSameDc: boolean;
}

export class SlownessJudge {
  /** The delays as measured, and the parts of them that this member's own work does not explain. */
  readonly #measured = historyForEachCause();
  readonly #unexplained = historyForEachCause();
  readonly #cpuPercent = new History();
  #previousLagMs = 0;
  #verdict: SlownessVerdict | undefined;
  #probationMs = PROBATION_MS.first;
  #lastSlowMs = Number.NEGATIVE_INFINITY;

  /** Call once for each window, with the other members that are up. Returns the report to gossip. */
  judge(window: SlownessWindow, others: readonly ComparedMember[], nowMs: number): SlownessReport {
    const { cpuPool, cpuQuotaPercent, longestLagMs, processCpuMs } = window.waits;
    // The window can end between a long turn and the answer that it has delayed.
    const loss = lossSampleOf(window.lateAnswers, Math.max(longestLagMs, this.#previousLagMs));
    const samples = { ...samplesOf(window), loss };
    this.#previousLagMs = longestLagMs;
    const delays: Partial<Record<SlownessCause, number>> = {};
    this.#cpuPercent.add((100 * processCpuMs) / window.elapsedMs, nowMs);
    for (const cause of SLOWNESS_CAUSES) {
      this.#measured[cause].add(samples[cause]?.measured, nowMs);
      this.#unexplained[cause].add(samples[cause]?.unexplained, nowMs);
      const { high } = this.#measured[cause];
      if (high !== undefined) delays[cause] = Math.ceil(high);
    }
    const causes = SLOWNESS_CAUSES.filter((one) => this.#isSlow(one, window.waits, others));
    // Heavy loss delays all round trips of some windows, but only a long path delays those of every window.
    const isLoss = causes.includes('loss') && this.#unexplained.network.recentLowest < MINIMUM.network;
    const cause = causes.find((one) => one !== 'network' || !isLoss);
    if (cause === undefined) this.#onHealthy(nowMs);
    else this.#onSlow(cause, nowMs);
    return { delays, cpuPool, cpuQuotaPercent, ...(this.#verdict && { verdict: this.#verdict }) };
  }

  #isSlow(cause: SlownessCause, waits: ThreadWaits, others: readonly ComparedMember[]): boolean {
    const scale = this.#verdict?.cause === cause ? 0.5 : 1;
    const { typical = 0 } = this.#unexplained[cause];
    if (typical < scale * MINIMUM[cause]) return false;
    let [compared, faster] = [0, 0];
    for (const { report, isInSameDc } of others) {
      const delay = report.delays[cause];
      if (delay === undefined || (cause === 'network' && !isInSameDc)) continue;
      compared += 1;
      if (typical >= scale * FACTOR * delay && !this.#hasSameLimit(cause, waits, report)) faster += 1;
    }
    // One of two is enough, so that a ring of three is led by its only healthy member.
    return 2 * faster > compared || (faster === 1 && compared === 2);
  }

  /** Whether the other member lacks the delay only because it has less work. */
  #hasSameLimit(cause: SlownessCause, own: ThreadWaits, other: SlownessReport): boolean {
    if (cause !== 'cpu' && cause !== 'paused') return false;
    if (cause === 'cpu' && other.cpuPool === own.cpuPool) return true;
    if (other.cpuQuotaPercent === 0) return false;
    const isMuchLarger = own.cpuQuotaPercent > 0 && other.cpuQuotaPercent >= 2 * own.cpuQuotaPercent;
    return !isMuchLarger && other.cpuQuotaPercent < QUOTA_HEADROOM * (this.#cpuPercent.high ?? 0);
  }

  #onSlow(cause: SlownessCause, nowMs: number): void {
    if (this.#verdict === undefined) {
      const isRelapse = nowMs - this.#lastSlowMs < this.#probationMs + RELAPSE_WITHIN_MS;
      this.#probationMs = isRelapse ? Math.min(2 * this.#probationMs, PROBATION_MS.longest) : PROBATION_MS.first;
    }
    this.#lastSlowMs = nowMs;
    this.#verdict = { cause, delay: Math.round(this.#unexplained[cause].typical ?? 0), isRecovering: false };
  }

  #onHealthy(nowMs: number): void {
    const isOver = nowMs - this.#lastSlowMs >= this.#probationMs;
    this.#verdict = this.#verdict === undefined || isOver ? undefined : { ...this.#verdict, isRecovering: true };
  }
}

const MAX_SAMPLE_AGE_MS = 60_000;

/** The latest samples of one figure. A pause of any length is one sample, so it changes neither summary. */
class History {
  readonly #length: number;
  #samples: { readonly value: number; readonly atMs: number }[] = [];

  constructor(length = 8) {
    this.#length = length;
  }

  /** The fourth highest sample. */
  get typical(): number | undefined {
    return this.#highest(4);
  }

  /** The second highest sample. */
  get high(): number | undefined {
    return this.#highest(2);
  }

  /** The lowest of the last four samples. */
  get recentLowest(): number {
    return Math.min(...this.#samples.slice(-4).map(({ value }) => value));
  }

  add(value: number | undefined, nowMs: number): void {
    if (value !== undefined) this.#samples.push({ value, atMs: nowMs });
    this.#samples = this.#samples.slice(-this.#length).filter(({ atMs }) => nowMs - atMs < MAX_SAMPLE_AGE_MS);
  }

  #highest(rank: number): number | undefined {
    return this.#samples.map(({ value }) => value).sort((a, b) => b - a)[rank - 1];
  }
}

function historyForEachCause(): Record<SlownessCause, History> {
  // Pauses and losses are remembered for longer, because even one in every few seconds causes elections.
  const [paused, loss] = [new History(16), new History(16)];
  return { paused, loss, cpu: new History(), disk: new History(), network: new History() };
}

type Sample = { readonly measured: number; readonly unexplained: number } | undefined;
type Samples = Record<Exclude<SlownessCause, 'loss'>, Sample>;

function samplesOf({ elapsedMs, fastestRoundTripMs, fastestSync, loggedBytes, waits }: SlownessWindow): Samples {
  const { longestLagMs, pausedMs, processCpuMs, runningMs, runQueueMs } = waits;
  const pausedPercent = Math.min((100 * pausedMs) / elapsedMs, 100);
  const perRunning = (ms: number): number => (100 * ms) / Math.max(runningMs, 1);
  // The process's other threads, which compact, compile and collect garbage, may have held the CPU.
  const displacedMs = runQueueMs - Math.max(processCpuMs - runningMs, 0);
  return {
    paused: { measured: pausedPercent, unexplained: pausedPercent },
    cpu: {
      measured: perRunning(runQueueMs),
      unexplained: displacedMs < MIN_RUN_QUEUE_SHARE * elapsedMs ? 0 : perRunning(displacedMs),
    },
    disk: fastestSync && {
      measured: fastestSync.ms,
      unexplained: unexplainedMsOf(fastestSync, longestLagMs),
    },
    network:
      fastestRoundTripMs === undefined
        ? undefined
        : {
            // A stalling member lengthens the round trips of the others, so it must not seem to have a faster network.
            measured: fastestRoundTripMs + longestLagMs,
            // A round trip can wait for the event loop at both of its ends.
            unexplained: fastestRoundTripMs - 2 * longestLagMs - loggedBytes / BYTES_PER_MS,
          },
  };
}

/** The lower median of the links: of two, the better one. A single bad link or peer therefore does not count. */
function lossSampleOf(answers: readonly LateAnswer[], lagMs: number): Sample {
  if (answers.length === 0) return undefined;
  const median = (values: number[]): number => values.sort((a, b) => a - b)[(values.length - 1) >> 1] as number;
  return {
    measured: Math.max(median(answers.map(({ ms }) => ms)), 0) + lagMs,
    unexplained: median(answers.map(({ ms, bytes }) => ms - bytes / NARROW_LINK_BYTES_PER_MS)) - 2 * lagMs,
  };
}

function unexplainedMsOf({ bytes, isConfirmed, isDiskBusy, ms }: MeasuredSync, lagMs: number): number {
  return ms - (isConfirmed ? 0 : lagMs) - bytes / BYTES_PER_MS - (isDiskBusy ? BACKGROUND_WRITES_MS : 0);
}
