/**
 * Samples client commands to measure the load on keys and slots (heat). While HOTKEYS is tracking, every command is
 * sampled. An unsampled command only decrements a counter in `CommandStats`.
 *
 * The gaps between samples are random, so that a periodic access pattern cannot hide a key. They grow with the load, to
 * keep the rate at about 1,000 samples per second.
 */
import { seededRandom } from '@torc/base/distributions/random';
import type { Clock } from '@torc/base/ports/clock';
import { HeatMeter } from '@torc/control/balancing/heat-meter';
import type { CommandArgs } from '../../args.ts';
import type { Call } from '../../call.ts';
import type { Command } from '../../command.ts';
import type { HotKeyTracker } from './hot-key-tracker.ts';
import { sampleCommandKeys } from './sampled-keys.ts';

const MEAN_GAP = { min: 4, max: 512 };
const SAMPLES_PER_SECOND = 1000;
const MAX_UNCOMMITTED = 1024;

/**
 * How often the sampling rate is adjusted to the load: after `samples` samples or `ms` milliseconds, whichever comes
 * first.
 */
const TUNING_INTERVAL = { samples: 64, ms: 1000 };

/**
 * Completes the measurement of a sampled command once its reply is ready. `batch` is the write batch that must commit
 * before the reply can be sent.
 */
export type FinishCommandSampleCallback = (tookUs: number, replyBytes: number, batch: number) => void;

export class CommandHeatSampler {
  readonly meter: HeatMeter;
  /** The current or most recent HOTKEYS session, until it is reset. */
  tracking: HotKeyTracker | undefined;
  /** The number of commands to count before the sampler is called again (`sample`). */
  gap = 1;
  readonly clock: Clock;
  readonly #random = seededRandom(1);
  #meanGap: number = MEAN_GAP.min;
  /**
   * The number of commands that the next sample represents, which is the length of the current interval between two
   * samples. `#left` is the number of commands that remain in that interval.
   */
  #weight = 1;
  #left = 1;
  #sampledMs: number;
  #tuned: { commands: number; samples: number; readonly sinceMs: number };
  /** Sampled commands whose replies are waiting for a write batch to commit. */
  #uncommitted: { readonly batch: number; readonly receivedMs: number }[] = [];

  constructor(clock: Clock) {
    this.clock = clock;
    this.#sampledMs = clock.monotonicMs();
    this.#tuned = { commands: 0, samples: 0, sinceMs: this.#sampledMs };
    this.meter = new HeatMeter(this.#sampledMs);
  }

  sample(command: Command, call: Call): FinishCommandSampleCallback {
    const tracking = this.tracking?.isActive === true ? this.tracking : undefined;
    const nowMs = this.clock.monotonicMs();
    const { keys, stride } = sampleCommandKeys(command, call, this.#random());
    this.#left -= this.gap;
    const weight = this.#left > 0 ? 0 : this.#nextGap(nowMs);
    this.gap = tracking === undefined ? this.#left : 1;
    const isHeat = weight > 0 && keys.length > 0;
    if (isHeat) this.meter.add(keys, weight, weight * stride, nowMs);
    const receivedMs = call.session.lastInputMs;
    const inputBytes = tracking === undefined ? 0 : wireBytes(call.args);
    return (tookUs, replyBytes, batch) => {
      // When EXEC runs on this node, the commands of the transaction are sampled individually, and EXEC itself has no
      // sampled keys. Skip the reply bytes of EXEC in that case, because they were already counted for those commands.
      const bytes = inputBytes + (command.runsQueue === true && keys.length === 0 ? 0 : replyBytes);
      tracking?.add(keys, tookUs, bytes, this.#random());
      if (!isHeat) return;
      if (batch <= call.node.agreedBatch) this.#recordLatency(receivedMs);
      else if (this.#uncommitted.length < MAX_UNCOMMITTED) this.#uncommitted.push({ batch, receivedMs });
    };
  }

  /** Records the latency of samples whose replies were waiting for batches up to this one. */
  committed(batch: number): void {
    if (this.#uncommitted.length === 0) return;
    for (const sample of this.#uncommitted) if (sample.batch <= batch) this.#recordLatency(sample.receivedMs);
    this.#uncommitted = this.#uncommitted.filter((sample) => sample.batch > batch);
  }

  #recordLatency(receivedMs: number): void {
    const nowMs = this.clock.monotonicMs();
    this.meter.addLatency(nowMs - receivedMs, nowMs);
  }

  /**
   * Randomly picks the number of commands until the next sample, and returns the number of commands that the current
   * sample represents.
   */
  #nextGap(nowMs: number): number {
    // The weight is the number of commands that this sample represents. It was chosen at the previous sample. If that
    // was long ago, the load has dropped since then and the weight is too high. Cap it, so that this command's key does
    // not wrongly appear hot.
    const weight =
      nowMs - this.#sampledMs > TUNING_INTERVAL.ms ? Math.min(this.#weight, 2 * MEAN_GAP.min) : this.#weight;
    this.#sampledMs = nowMs;
    const tuned = this.#tuned;
    tuned.commands += weight;
    tuned.samples += 1;
    if (tuned.samples >= TUNING_INTERVAL.samples || nowMs - tuned.sinceMs >= TUNING_INTERVAL.ms) {
      const perSecond = (1000 * tuned.commands) / Math.max(1, nowMs - tuned.sinceMs);
      this.#meanGap = Math.min(Math.max(perSecond / SAMPLES_PER_SECOND, MEAN_GAP.min), MEAN_GAP.max);
      this.#tuned = { commands: 0, samples: 0, sinceMs: nowMs };
    }
    this.#weight = 1 + Math.floor(this.#random() * (2 * this.#meanGap - 1));
    this.#left = this.#weight;
    return weight;
  }
}

/** The size of the command when encoded as a RESP array of bulk strings. */
function wireBytes({ count, starts, ends }: CommandArgs): number {
  let bytes = String(count).length + '*\r\n'.length;
  for (let arg = 0; arg < count; arg += 1) {
    const length = (ends[arg] as number) - (starts[arg] as number);
    bytes += length + String(length).length + '$\r\n\r\n'.length;
  }
  return bytes;
}
