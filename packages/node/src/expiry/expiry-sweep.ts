/**
 * Deletes expired values in the background, even if they are never read (`docs/internals/expiry.md`).
 *
 * Each round gets candidate keys from the storage engine's expiry index and rereads them. Values that have really
 * expired are replaced with tombstones. The work runs in time slices granted by the background work scheduler (the
 * pacer).
 *
 * The index reports each key only once. If a round could not delete all its candidates, it rewinds the index so that
 * they are reported again.
 */
import { DamageError } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { EngineKey } from '@torc/storage/key';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import { runInBackground } from '@torc/storage/background-errors';
import type { NodeParts } from '../node-parts.ts';
import { BACKGROUND_SLICE_MS } from '../pacing/background-work-pacer.ts';
import type { WriteScope } from '../store/background-writer.ts';
import { sleep } from '../time/sleep.ts';
import { SweptPartitions } from './swept-partitions.ts';

/** Pause between two rounds of deleting expired keys. */
const INTERVAL_MS = 500;

/**
 * Pause after a round of background expiry that could not delete all expired keys. The pause is long because the usual
 * cause is a full disk, and because each retry reads all expired keys again.
 */
const RETRY_MS = 5000;

/** Keys deleted between two pacing checks. */
const PAGE_KEYS = 64;

/**
 * The commit delay above which background expiry slows down. While a commit has been pending for longer than this,
 * expiry sleeps for the same duration before each page of keys.
 */
const SLOW_COMMIT_MS = 250;

type SweepDeps = Pick<NodeParts, 'ports' | 'clock' | 'engine' | 'pacer' | 'backgroundWriter'>;

export class ExpirySweep {
  readonly #deps: SweepDeps;
  readonly #view = new RecordView();
  readonly #swept = new SweptPartitions();
  #timer: Timer | undefined;
  #round: Promise<void> = Promise.resolve();
  #sliceBeganMs = 0;
  /**
   * Whether some keys that the expiry index has reported may not have been deleted, so that the index must be rewound.
   */
  #isIncomplete = false;
  /** Set while background expiry is paused because no stored value has an expiry time. */
  #stopWatchingWrites: (() => void) | undefined;
  #isClosed = false;

  constructor(deps: SweepDeps) {
    this.#deps = deps;
  }

  begin(): void {
    this.#schedule(INTERVAL_MS);
  }

  /** Call when the node has become a ring member. It wakes the sweep, because a member must keep polling. */
  enterRing(): void {
    this.#wake();
  }

  /** Call when a batch was rolled back, because it may have contained the tombstones of expired keys. */
  onRefused(): void {
    this.#isIncomplete = true;
  }

  /** Stops all further writes. Resolves when the current round has stopped reading tables. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    return this.#round;
  }

  #schedule(delayMs: number): void {
    if (this.#isClosed) return;
    const { clock } = this.#deps.ports;
    this.#timer = clock.setTimer(delayMs, () => {
      const round = this.#run().finally(() => this.#scheduleNext());
      void runInBackground(clock, round);
    });
  }

  #wake(): void {
    if (this.#stopWatchingWrites === undefined) return;
    this.#stopWatchingWrites();
    this.#stopWatchingWrites = undefined;
    this.#schedule(INTERVAL_MS);
  }

  #scheduleNext(): void {
    if (this.#isIncomplete) return this.#schedule(RETRY_MS);
    const { backgroundWriter, engine } = this.#deps;
    // A ring member keeps polling, because it can become a leader without any local write.
    if (backgroundWriter.scope.isReplicated || engine.parts.expiries.isDue(Number.MAX_SAFE_INTEGER))
      return this.#schedule(INTERVAL_MS);
    // Any batch may add a value with an expiry.
    this.#stopWatchingWrites = engine.beforeBatch(() => this.#wake());
  }

  async #run(): Promise<void> {
    const { backgroundWriter, clock, engine, ports } = this.#deps;
    const { expiries } = engine.parts;
    const { scope } = backgroundWriter;
    if (this.#isIncomplete) expiries.rewind();
    this.#isIncomplete = false;
    expiries.rewind(this.#swept.refresh(scope));
    if (!expiries.isDue(clock.wallMs())) return;
    const cutoffMs = await scope.confirmTime(clock.wallMs());
    if (!this.#isCurrent(scope)) return;
    const sweep = this.#sweep(scope, cutoffMs).catch((error: unknown) => {
      this.#isIncomplete = true;
      throw error;
    });
    await (this.#round = runInBackground(ports.clock, sweep));
  }

  async #sweep(scope: WriteScope, cutoffMs: number): Promise<void> {
    const { engine, pacer, ports } = this.#deps;
    const owns = (first: number, last: number): boolean => this.#swept.owns(scope, first, last);
    let page: EngineKey[] = [];
    this.#sliceBeganMs = ports.clock.monotonicMs();
    for await (const keys of engine.parts.expiries.search({ cutoffMs, owns })) {
      for (const key of keys) {
        if (page.push(new EngineKey().pointAtEncoded(key, 0, key.length)) < PAGE_KEYS) continue;
        await this.#expire(scope, page, cutoffMs);
        page = [];
        await this.#pace();
        if (!this.#isCurrent(scope)) return;
      }
      await this.#pace();
      if (!this.#isCurrent(scope)) return;
    }
    if (page.length > 0) await this.#expire(scope, page, cutoffMs);
    pacer.worked('expiry', this.#sliceBeganMs);
  }

  async #expire(scope: WriteScope, keys: readonly EngineKey[], cutoffMs: number): Promise<void> {
    const { backgroundWriter, engine, pacer, ports } = this.#deps;
    if (ports.clock.monotonicMs() - pacer.committingSinceMs > SLOW_COMMIT_MS) await sleep(ports.clock, SLOW_COMMIT_MS);
    const expire = (key: EngineKey): void => {
      const partition = scope.partitions.at(key.bucket, key.position);
      if (partition === undefined || !this.#isCurrent(scope)) return;
      const outcome = backgroundWriter.expire(partition, key, cutoffMs);
      if (outcome === 'refused') this.#isIncomplete = true;
      else if (outcome === 'cannot-write') this.#swept.markMissed(partition);
    };
    // Neighbouring keys share blocks, so loading one usually brings the next ones into memory too.
    for (const key of keys) {
      try {
        if (runsWithoutLoad(() => expire(key))) continue;
        await engine.load([key], this.#view);
        engine.withLoaded(() => expire(key));
      } catch (error) {
        // A damaged block must not prevent the other keys from expiring.
        if (!(error instanceof DamageError)) throw error;
      }
    }
    ports.probe.reached('expiry: page swept');
  }

  /** Waits for the next time slice when the current one is used up. */
  async #pace(): Promise<void> {
    const { pacer, ports } = this.#deps;
    if (ports.clock.monotonicMs() - this.#sliceBeganMs < BACKGROUND_SLICE_MS && !ports.probe.cruel('slice-is-long'))
      return;
    pacer.worked('expiry', this.#sliceBeganMs);
    await pacer.slice('expiry');
    this.#sliceBeganMs = ports.clock.monotonicMs();
  }

  #isCurrent(scope: WriteScope): boolean {
    return !this.#isClosed && scope === this.#deps.backgroundWriter.scope;
  }
}

function runsWithoutLoad(work: () => void): boolean {
  try {
    work();
    return true;
  } catch (error) {
    if (error !== NEEDS_DISK_ERROR) throw error;
    return false;
  }
}
