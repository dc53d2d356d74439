/**
 * Frees the pages of deleted collections and of detached subtrees in the background, on a standalone node and on the
 * leaders of a ring (`docs/internals/collections.md`).
 *
 * Writes queue the collections that they delete or trim. A sweep of the owner pages finds those that the queue has
 * lost. This file schedules the work, and `page-collector-step.ts` decides what is safe to free.
 *
 * The collector shares the time slices of background expiry. That share alone could fall behind clients that create
 * and delete collections at full speed. So while the collector has work, it frees one page for each page that commands
 * create, without pausing.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { type KeyRange, collectionPageBucketOf } from '@torc/storage/key';
import { runInBackground } from '@torc/storage/background-errors';
import type { Bucket } from '../bucket.ts';
import { type BackgroundWorkPacer, BACKGROUND_SLICE_MS } from '../pacing/background-work-pacer.ts';
import type { GarbageEntry, GarbageQueue } from '../store/collections/garbage-queue.ts';
import { sleep } from '../time/sleep.ts';
import { PageCollectorStep, type PageCollectorStepResult, type PageCollectorStepDeps } from './page-collector-step.ts';
import { discardDamagedPages } from './damaged-pages.ts';
import { CollectionGarbageSweep } from './collection-garbage-sweep.ts';

/** The delay before a round, which lets the frees of many deletes share a sync. */
const DELAY_MS = 100;

/** The delay before a round after a disk error or a rejected write. */
const RETRY_MS = 1000;

const SWEEP_INTERVAL_MS = 3_600_000;

/** While a commit has been pending for longer than this time, the collector sleeps for this time after each slice. */
const SLOW_COMMIT_MS = 250;

/** A slice also ends after this many steps and pages, which bounds the size of its log batch. */
const SLICE_WORK = 1024;

/** A slice may be this many times longer while the collector is behind the creation of pages. */
const HURRY_FACTOR = 8;

export interface PageCollectorStats {
  readonly freedPages: number;
  readonly queuedCollections: number;
}

type CollectorDeps = PageCollectorStepDeps & {
  readonly pacer: BackgroundWorkPacer;
  readonly buckets: readonly Bucket[];
};

export class PageGarbageCollector {
  readonly garbage: GarbageQueue;
  readonly #deps: CollectorDeps;
  readonly #step: PageCollectorStep;
  readonly #sweep: CollectionGarbageSweep;
  readonly #skipsSweeps: boolean;
  #state: 'new' | 'idle' | 'busy' | 'closed' = 'new';
  #roundTimer: Timer | undefined;
  #sweepTimer: Timer | undefined;
  #round: Promise<void> = Promise.resolve();
  #hasFailed = false;
  #slice = { beganMs: 0, work: 0 };
  /** The part of `GarbageQueue.createdPages` for which the collector owes no more work. */
  #matchedPages = 0;

  constructor(deps: CollectorDeps) {
    this.#deps = deps;
    this.garbage = deps.recordStore.garbage;
    this.garbage.onAdd = () => this.#wake();
    this.garbage.onNewId = () => this.#scheduleSweep();
    deps.keyLocks.onAbandoned = (db, id) => this.garbage.add(db, id);
    this.#step = new PageCollectorStep(deps, () => this.#isClosed());
    this.#sweep = new CollectionGarbageSweep(deps.engine, this.garbage);
    this.#skipsSweeps = deps.ports.probe.planted('collector-does-not-sweep');
  }

  /** Whether nothing is queued, and no sweep is due. */
  get isIdle(): boolean {
    return this.#state !== 'busy';
  }

  get figures(): PageCollectorStats {
    return { freedPages: this.#step.freedPages, queuedCollections: this.garbage.size };
  }

  begin(): void {
    this.#state = 'idle';
    this.sweepSoon();
  }

  /** Schedules a sweep of the page buckets within `ranges`. Default: the partitions that this node leads. */
  sweepSoon(ranges: readonly KeyRange[] = this.#ledRanges()): void {
    if (!this.#skipsSweeps) this.#sweep.add(ranges);
    this.#wake();
    if (this.#hasPages()) this.#scheduleSweep();
  }

  /** Call when a batch was rolled back, because it may have freed pages. */
  onRefused(): void {
    this.#hasFailed = true;
    this.sweepSoon();
  }

  /** Stops all further writes. Resolves when the current round has stopped reading tables. */
  close(): Promise<void> {
    this.#state = 'closed';
    this.#roundTimer?.cancel();
    this.#sweepTimer?.cancel();
    return this.#round;
  }

  /** The periodic sweep runs only while there are pages, so that a node without any needs no timer. */
  #scheduleSweep(): void {
    if (this.#sweepTimer !== undefined || this.#isClosed()) return;
    this.#sweepTimer = this.#deps.ports.clock.setTimer(SWEEP_INTERVAL_MS, () => {
      this.#sweepTimer = undefined;
      this.sweepSoon();
    });
  }

  #ledRanges(): KeyRange[] {
    const { scope } = this.#deps.backgroundWriter;
    const led = [...scope.partitions.all()].filter(({ partition }) => scope.termOf(partition) !== undefined);
    return led.flatMap(({ partition }) => scope.partitions.rangesOf(partition));
  }

  #hasPages(): boolean {
    const { buckets, engine } = this.#deps;
    return buckets.some(({ db }) => engine.valueCount(collectionPageBucketOf(db)) > 0);
  }

  #wake(): void {
    const { hasOverflowed, size } = this.garbage;
    if (this.#state !== 'idle' || (size === 0 && !hasOverflowed && !this.#sweep.isDue)) return;
    const { clock } = this.#deps.ports;
    this.#state = 'busy';
    this.#matchedPages = this.garbage.createdPages;
    this.#roundTimer = clock.setTimer(this.#hasFailed ? RETRY_MS : DELAY_MS, () => {
      this.#round = runInBackground(clock, this.#runRound());
    });
  }

  async #runRound(): Promise<void> {
    const { pacer, ports } = this.#deps;
    this.#hasFailed = false;
    this.#slice = { beganMs: ports.clock.monotonicMs(), work: 0 };
    try {
      while (await this.#runPass());
    } finally {
      pacer.worked('expiry', this.#slice.beganMs);
      if (!this.#isClosed()) this.#state = 'idle';
      this.#wake();
    }
  }

  /** Gives the sweep and every queued collection one step. Returns whether another pass should follow at once. */
  async #runPass(): Promise<boolean> {
    const { garbage } = this;
    if (garbage.hasOverflowed) this.sweepSoon();
    garbage.hasOverflowed = false;
    let hasProgressed = false;
    // The sweep leaves half of the queue to the writes, so it cannot cause an overflow, which would start another
    // sweep.
    if (this.#sweep.isDue && garbage.size < garbage.capacity / 2) {
      hasProgressed = (await this.#attempt(() => this.#sweep.step())) !== 'later';
      await this.#pace(1);
    }
    try {
      for (const entry of garbage.takeAll()) {
        if (this.#isClosed()) return false;
        if ((await this.#runStep(entry)) !== 'later') hasProgressed = true;
      }
    } finally {
      this.#step.lister.close();
    }
    return hasProgressed && !this.#mustWait() && !this.#isClosed();
  }

  async #runStep(entry: GarbageEntry): Promise<PageCollectorStepResult> {
    const step = this.#step;
    const before = step.freedPages;
    const end = await this.#attempt(() => step.run(entry).catch((error: unknown) => this.#afterFailure(entry, error)));
    if (end !== 'done') this.garbage.putBack(entry);
    await this.#pace(Math.max(1, step.freedPages - before));
    return end;
  }

  async #afterFailure(entry: GarbageEntry, error: unknown): Promise<PageCollectorStepResult> {
    // A ring rebuilds damaged pages from other replicas instead.
    if (!(error instanceof DamageError) || this.#deps.backgroundWriter.scope.isReplicated || this.#isClosed())
      throw error;
    this.#step.lister.close();
    return (await discardDamagedPages(this.#deps, entry, error, () => this.#isClosed())) ? 'more' : 'done';
  }

  async #attempt<T>(work: () => Promise<T>): Promise<T | 'done' | 'later'> {
    if (this.#mustWait()) return 'later';
    try {
      return await work();
    } catch (error) {
      // A damaged collection is left alone until the next sweep, or until its key is deleted.
      if (error instanceof DamageError) return 'done';
      if (!(error instanceof Refusal || error instanceof DiskError)) throw error;
      this.#hasFailed = true;
      return 'later';
    }
  }

  /** On a full disk the memtables cannot be flushed, so the collector does not wait for that. */
  #mustWait(): boolean {
    const { engine } = this.#deps;
    return this.#hasFailed || (engine.isFull ? engine.isOverHardLimit : engine.isMemoryFull);
  }

  /** Counts the work of a step, and waits for the next time slice when the current one is used up. */
  async #pace(work: number): Promise<void> {
    const { engine, pacer, ports } = this.#deps;
    const { clock, probe } = ports;
    const slice = this.#slice;
    slice.work += work;
    this.#matchedPages = Math.min(this.#matchedPages + work, this.garbage.createdPages);
    const isBehind = this.#matchedPages < this.garbage.createdPages;
    const usedShare = Math.max((clock.monotonicMs() - slice.beganMs) / BACKGROUND_SLICE_MS, slice.work / SLICE_WORK);
    if (this.#isClosed() || (usedShare < (isBehind ? HURRY_FACTOR : 1) && !probe.cruel('slice-is-long'))) return;
    if (!isBehind) pacer.worked('expiry', slice.beganMs);
    if (clock.monotonicMs() - pacer.committingSinceMs > SLOW_COMMIT_MS) await sleep(clock, SLOW_COMMIT_MS);
    await (isBehind ? engine.pause() : pacer.slice('expiry'));
    this.#slice = { beganMs: clock.monotonicMs(), work: 0 };
  }

  #isClosed(): boolean {
    return this.#state === 'closed';
  }
}
