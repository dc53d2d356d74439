/**
 * Flushes frozen memtables to tables, oldest first. The worker writes the table and the manifest records it; only then
 * are the memtable and its log segments released. A flush that fails because of the disk or the worker is retried, and
 * the log still holds its data meanwhile.
 */
import { DiskError } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { stateWithFirstRetainedSegment } from '../maintenance/log-retention.ts';
import type { GlobalKeyFilter } from '../filter/global-key-filter.ts';
import type { FlushJob, FlushResult } from '../jobs/job-codec.ts';
import type { KeyRange } from '../key.ts';
import type { ManifestTable } from '../manifest/edit.ts';
import type { EngineStateAtMemtableFreeze, RefCountedMemtable } from '../memtable/memtable-set.ts';
import { flushRateLimit } from './flush-rate.ts';
import { RATE_REVIEW_MS } from './job-rate-limits.ts';
import { CompactionSpaceBudget, freeDiskBytes, targetTableBytes } from './space-budget.ts';
import { isStorageFailure, tableSettingsOf, type BackgroundContext } from './background-context.ts';

const RETRY_MS = 1000;

/** Assumed flush speed until one has been measured. */
const FIRST_BYTES_PER_SECOND = 32 * 1024 * 1024;

/** Flushes smaller than this fraction of a full memtable are not used to measure the flush speed. */
const MEASURED_SHARE = 1 / 8;

/** Key ranges that flushes leave out, because they are being dropped. The tables must have no entries in them. */
export interface FlushOmission {
  readonly ranges: readonly KeyRange[];
  /**
   * Subtracts the omitted keys of this memtable from the key counts, and resolves to a function that undoes that.
   * Resolves to `undefined` if the memtable must be flushed whole.
   */
  uncount(held: RefCountedMemtable): Promise<(() => void) | undefined>;
}

export class Flusher {
  /** Bytes of the tables written so far. */
  flushedBytes = 0;
  readonly #context: BackgroundContext;
  #running: Promise<void> | undefined;
  #retry: Timer | undefined;
  #omission: FlushOmission | undefined;
  readonly #spaceBudget: CompactionSpaceBudget;
  #bytesPerSecond = FIRST_BYTES_PER_SECOND;
  #nextRank: number;
  /** For each operation that waits for the flushes to end, a function that tells whether it needs full speed. */
  readonly #waiters = new Set<() => boolean>();
  /** The size of the last flushed memtable, the time that it took to fill, and when its flush began. */
  #last = { bytes: 0, fillMs: Number.POSITIVE_INFINITY, beganMs: Number.NEGATIVE_INFINITY };
  /** Updates the rate limit of the running flush, if there is one. */
  #updateRate: (() => void) | undefined;

  /** `nextRank` is the lowest unused rank. Ranks number the sorted runs by age, and a higher rank is newer. */
  constructor(context: BackgroundContext, nextRank: number) {
    this.#context = context;
    this.#nextRank = nextRank;
    this.#spaceBudget = new CompactionSpaceBudget(context.clock);
  }

  get bytesPerSecond(): number {
    return this.#bytesPerSecond;
  }

  /** The rate at which the last flushed memtable was filled, or the active one if that is higher. 0 before a flush. */
  get writeBytesPerSecond(): number {
    const { clock, memtables } = this.#context;
    const { bytes, fillMs, beganMs } = this.#last;
    const elapsedMs = Math.max(clock.monotonicMs() - beganMs, RATE_REVIEW_MS);
    return 1000 * Math.max(bytes / Math.max(fillMs, elapsedMs), memtables.active.memtable.usedBytes / elapsedMs);
  }

  /**
   * Flushes the frozen memtables. Resolves when none is left or no progress is possible. A disk error does not reject
   * the promise.
   */
  wake(): Promise<void> {
    this.#running ??= Promise.resolve()
      .then(() => this.#flushAll())
      .finally(() => {
        this.#running = undefined;
      });
    return this.#running;
  }

  /** Like `wake`, at full speed. */
  flushNow(): Promise<void> {
    return this.flushPaced(() => true);
  }

  /** Like `wake`, but switches to full speed once `isUrgent` returns true. */
  async flushPaced(isUrgent: () => boolean): Promise<void> {
    this.#waiters.add(isUrgent);
    this.#updateRate?.();
    try {
      await this.wake();
    } finally {
      this.#waiters.delete(isUrgent);
    }
  }

  /** Like `flushNow`, for memtables that do not fit on the disk whole. Resolves to false if one was flushed whole. */
  async flushWithout(omission: FlushOmission): Promise<boolean> {
    this.#omission = omission;
    try {
      await this.flushNow();
      return this.#omission === omission;
    } finally {
      this.#omission = undefined;
    }
  }

  async #flushAll(): Promise<void> {
    const { disk, memtables, isClosed, isFull, probe } = this.#context;
    for (let held = memtables.frozen.at(-1); held !== undefined && !isClosed(); held = memtables.frozen.at(-1)) {
      // A memtable can be flushed only when its log segments are durable, which happens when the log switches to a new
      // segment. If that switch is still pending, stop here. The switch wakes the flusher again.
      if ((held.frozenAt as EngineStateAtMemtableFreeze).logFloor > this.#context.logSegment()) return;
      // A flush that does not fit takes the last space from the log while it runs, so it is not repeated in vain.
      const mayFit =
        !isFull() || this.#omission !== undefined || this.#spaceBudget.failedBytes(freeDiskBytes(disk)) > 0;
      if (!mayFit) return this.#retryLater();
      try {
        await this.#flushWithOmission(held);
        this.#spaceBudget.onSuccess();
      } catch (error) {
        // Treat any storage failure as a failed flush, including a failure to open the new table. No data is lost,
        // because the commit log still holds it.
        if (!isStorageFailure(error)) throw error;
        if (isClosed()) return;
        this.#context.failed(error);
        probe.reached('flush-failed');
        if (error instanceof DiskError && error.code === 'full') {
          this.#spaceBudget.onOutOfSpace(0, freeDiskBytes(disk));
          this.#context.full(error);
        }
        return this.#retryLater();
      }
    }
  }

  #retryLater(): void {
    this.#retry?.cancel();
    this.#retry = this.#context.clock.setTimer(RETRY_MS, () => this.#context.inBackground(this.wake()));
  }

  async #flushWithOmission(held: RefCountedMemtable): Promise<void> {
    const omission = this.#omission;
    const recount = omission && (await omission.uncount(held));
    try {
      await this.#flush(held, recount && omission?.ranges);
    } catch (error) {
      recount?.();
      throw error;
    }
    // The tables may have entries in the ranges now.
    if (recount === undefined) this.#omission = undefined;
  }

  /**
   * Allocates a rank (a sorted run's sequence number) newer than all existing runs, for tables that do not come from a
   * flush.
   */
  takeRank(): number {
    this.#nextRank += 1;
    return this.#nextRank - 1;
  }

  /** Cancels the scheduled retry of a failed flush, if there is one. */
  stop(): void {
    this.#retry?.cancel();
  }

  /** Resolves when the flush in progress has finished. */
  async settle(): Promise<void> {
    await this.#running;
  }

  async #flush(held: RefCountedMemtable, omitted: readonly KeyRange[] | undefined): Promise<void> {
    const { control, manifest, memtables, versionSet, probe } = this.#context;
    const at = held.frozenAt as EngineStateAtMemtableFreeze;
    if (probe.planted('memtable-dropped-before-its-table')) {
      memtables.flushed(held, this.#nextRank);
      memtables.releaseLastFlushed();
    }
    const keyFilter = versionSet.filterForNextTable();
    const { metas } = await this.#write(held, keyFilter, omitted);
    await this.#archiveLog(at.logFloor);
    const put: ManifestTable[] = metas.map((meta) => ({ rank: this.#nextRank, meta, holes: [], damaged: [] }));
    if (metas.length > 0) {
      this.#nextRank += 1;
      for (const { fileBytes } of metas) this.flushedBytes += fileBytes;
    }
    const { logFloor } = at;
    const firstKept = this.#context.firstKept(logFloor);
    try {
      for (const { meta: written } of put) versionSet.prepare(written.number, keyFilter);
      // Build the edit in a callback, so that each database's count of live keys is read at the moment the edit is
      // written. The edit then reflects every compaction that precedes it in the manifest. Later compactions record
      // their count changes in their own edits.
      await manifest.append(() => ({
        put,
        logFloor,
        state: stateWithFirstRetainedSegment(at.state, firstKept, logFloor),
        counts: new Map(at.counts),
        nextTable: control.nextTable,
      }));
    } catch (error) {
      versionSet.discard(metas, error);
      throw error;
    }
    versionSet.install(manifest.contents.tables.values());
    if (!probe.planted('memtable-dropped-before-its-table')) memtables.flushed(held, this.#nextRank - 1);
    if (probe.cruel('flushed-memtable-not-kept')) memtables.releaseLastFlushed();
    probe.reached('memtable-flushed');
    this.#context.logFreed(firstKept);
    this.#context.changed();
  }

  /**
   * Lets other readers of the commit log, such as replication, copy the entries that they need from the segments
   * numbered below `floor`. An error does not fail the flush: the segments are then kept until the next flush.
   */
  async #archiveLog(floor: number): Promise<void> {
    try {
      await this.#context.archiveLog(floor);
    } catch (error) {
      if (!isStorageFailure(error)) throw error;
    }
  }

  #write(
    held: RefCountedMemtable,
    keyFilter: GlobalKeyFilter,
    omitted: readonly KeyRange[] | undefined,
  ): Promise<FlushResult> {
    const { memtable } = held;
    if (memtable.count === 0) return Promise.resolve({ metas: [] });
    const { control, disk, options, versionSet } = this.#context;
    const { chunks } = memtable.arena;
    const targetBytes = targetTableBytes(freeDiskBytes(disk), versionSet.liveBytes, options.tableBytes);
    const isShort = targetBytes < options.tableBytes;
    const job: FlushJob = {
      // Reserve enough table numbers for the output. Every table but the last holds at least `targetBytes`, which
      // bounds how many tables the flush can write.
      outputs: control.allocateOutputs(isShort ? 2 + 2 * Math.ceil(memtable.usedBytes / targetBytes) : 1),
      ...(isShort ? { targetBytes } : {}),
      settings: tableSettingsOf(this.#context, false),
      entries: memtable.count,
      ...(omitted && { omitted }),
      filled: chunks.map((_, chunk) => memtable.arena.filledBytes(chunk)),
    };
    const buffers = [keyFilter.buffer, ...chunks.map((chunk) => chunk.buffer)];
    return this.#runPaced(held, isShort, async () => {
      const result = await control.run<FlushResult>('flush', job, buffers);
      await this.#context.indexTables(result.metas, 'flush');
      return result;
    });
  }

  /** Runs a flush job, and keeps its rate limit up to date. A flush that has lost its limit never gets one again. */
  async #runPaced(
    held: RefCountedMemtable,
    isShortOfSpace: boolean,
    run: () => Promise<FlushResult>,
  ): Promise<FlushResult> {
    const { clock, control, probe } = this.#context;
    const bytes = held.memtable.usedBytes;
    const beganMs = clock.monotonicMs();
    this.#last = { bytes, fillMs: beganMs - this.#last.beganMs, beganMs };
    const pacing: { timer?: Timer; wasLimited: boolean } = { wasLimited: false };
    const updateRate = (): void => {
      const rate = flushRateLimit({
        bytes,
        writeBytesPerSecond: this.writeBytesPerSecond,
        fullBytesPerSecond: this.#bytesPerSecond,
        isUrgent: isShortOfSpace || this.#isUrgent(held),
      });
      control.setFlushRate(rate);
      pacing.timer?.cancel();
      this.#updateRate = rate === 0 ? undefined : updateRate;
      if (rate === 0) return;
      probe.reached('flush-paced');
      pacing.wasLimited = true;
      pacing.timer = clock.setTimer(RATE_REVIEW_MS, updateRate);
    };
    updateRate();
    try {
      const result = await run();
      if (!pacing.wasLimited) this.#observe(bytes, clock.monotonicMs() - beganMs);
      return result;
    } finally {
      pacing.timer?.cancel();
      this.#updateRate = undefined;
      control.setFlushRate(undefined);
    }
  }

  #isUrgent({ frozenAt }: RefCountedMemtable): boolean {
    const { control, memtables, isFull, logSegment } = this.#context;
    // An engine without a scheduler has no clients whose latency it could protect.
    if (control.rates.share === undefined || [...this.#waiters].some((isUrgent) => isUrgent()) || isFull()) return true;
    // The log grows faster than the memtable if the same keys are overwritten.
    return memtables.frozen.length > 1 || logSegment() > (frozenAt as EngineStateAtMemtableFreeze).logFloor;
  }

  #observe(bytes: number, tookMs: number): void {
    // Do not update the measured flush speed from a small flush, whose duration is mostly fsync. It would look very
    // slow, and write throttling, which is based on the flush speed, would become far too strong.
    if (tookMs <= 0 || bytes < this.#context.options.memtableBytes * MEASURED_SHARE) return;
    this.#bytesPerSecond = 0.5 * this.#bytesPerSecond + 0.5 * ((bytes / tookMs) * 1000);
  }
}
