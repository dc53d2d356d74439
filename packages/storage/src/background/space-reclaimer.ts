/**
 * Reclaims the disk space of deleted and overwritten values without waiting for further writes.
 *
 * Flushes and compactions are normally triggered by the volume of writes. A delete writes very few bytes, so deletes
 * alone may never trigger them. Two checks therefore run a few seconds after a write, and after startup:
 * - Tables: if a sample shows enough garbage, the memtable is flushed and a full compaction is run.
 * - Commit log: if writes have nearly stopped and the log files are much larger than their live records, unused space
 *   is released and the memtable is flushed.
 *
 * An idle engine has no timer running.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';
import { logSegmentFileName, logSegmentNumbers } from '../commit-log/names.ts';
import { estimateRangeBytes } from '../compaction/range-size.ts';
import type { DiskReserve } from '../disk-reserve.ts';
import { CHECKPOINTS_DIRECTORY } from '../maintenance/checkpoint.ts';
import type { Compactor } from './compactor.ts';
import { type GarbageEstimate, estimateTableGarbage } from './measure-garbage.ts';
import { freeDiskBytes, minGarbageBytesToReclaim } from './space-budget.ts';
import { isStorageFailure, type BackgroundContext } from './background-context.ts';

const CHECK_INTERVAL_MS = 5000;

/**
 * Limit on the average rate at which tables are read to estimate their garbage by sampling. Sampling reads a lot of
 * data when values are large.
 */
const SAMPLE_BYTES_PER_SECOND = 8 * 1024 * 1024;

/** The log counts as idle if it grew by less than this fraction of its size in one interval. */
const IDLE_SHARE = 1 / 64;

/**
 * When writes have nearly stopped, the memtable is flushed to shrink the commit log if the log is this many times
 * larger than the live records in the memtables.
 */
const LOG_EXCESS = 1.5;

/**
 * While the node is busy with writes, this many times more garbage is needed to trigger a full compaction. The higher
 * threshold gives regular compactions time to remove the garbage, and keeps an overestimate from causing needless work.
 */
const BUSY_FACTOR = 2;

/** A flush makes replication store its positions, which takes less than this. */
const FLUSH_CAUSED_BYTES = 1024;

export interface SpaceReclaimerCommitLogPort {
  /** Bytes appended to the commit log since the engine opened. */
  writtenBytes(): number;
  /**
   * Frees the log's unused disk space: old segment files that were kept for reuse, and the space preallocated in the
   * active segment.
   */
  releaseUnused(): Promise<void>;
  flush(): Promise<void>;
}

export class SpaceReclaimer {
  readonly #context: BackgroundContext;
  readonly #compactor: Compactor;
  readonly #reserve: DiskReserve;
  readonly #log: SpaceReclaimerCommitLogPort;
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #urgentWork: Promise<unknown> = Promise.resolve();
  /** The total bytes written to the commit log, as of the last check for reclaimable space. */
  #checkedBytes = 0;
  /**
   * The compactor's running count of overwritten records, as of the last time that garbage in the tables was estimated
   * by sampling. The initial value of -1 forces one such estimate after startup.
   */
  #sampledRecords = -1;
  /** The total bytes written to the commit log, as of the last flush by `makeRoom`. */
  #flushedAtBytes = -1;
  #wasSampledIdle = false;
  #nextSampleMs = 0;
  /** The garbage that the last sample found, plus all bytes that compaction had freed by then. */
  #foundBytes = 0;

  constructor(
    parts: { readonly tables: BackgroundContext; readonly compactor: Compactor; readonly reserve: DiskReserve },
    log: SpaceReclaimerCommitLogPort,
  ) {
    this.#context = parts.tables;
    this.#compactor = parts.compactor;
    this.#reserve = parts.reserve;
    this.#log = log;
  }

  /** Schedules a check, unless one is scheduled or running. */
  schedule(): void {
    if (this.#timer !== undefined || this.#context.isClosed()) return;
    this.#timer = this.#context.clock.setTimer(CHECK_INTERVAL_MS, () => {
      this.#running = this.#check();
      this.#context.inBackground(this.#running);
    });
  }

  /** The garbage in the tables according to the last sample, less what compaction has freed since. */
  get garbageBytes(): number {
    return this.#foundBytes === 0
      ? 0
      : Math.max(0, this.#foundBytes - this.#compactor.bytesIn + this.#compactor.bytesOut);
  }

  logFileBytes(): number {
    const { disk } = this.#context;
    let bytes = 0;
    for (const number of logSegmentNumbers(disk.list(''))) {
      try {
        const file = disk.open(logSegmentFileName(number));
        bytes += file.sizeBytes();
        file.close();
      } catch (error) {
        // The worker thread may have deleted the file since the directory was listed.
        if (!(error instanceof DiskError && error.code === 'missing')) throw error;
      }
    }
    return bytes;
  }

  /** Flushes and compacts on a full disk. The few records that a flush itself causes are no reason for another. */
  async makeRoom(): Promise<void> {
    const { memtables, options } = this.#context;
    const { liveBytes } = memtables.active.memtable;
    // Behind a flush that does not fit, each further memtable would only take another log segment.
    const isDue =
      memtables.frozen.length > 0
        ? liveBytes >= minGarbageBytesToReclaim(options)
        : this.#log.writtenBytes() > this.#flushedAtBytes || liveBytes > FLUSH_CAUSED_BYTES;
    if (isDue) {
      await this.#log.flush();
      this.#flushedAtBytes = this.#log.writtenBytes();
    }
    await this.#compactor.wake();
  }

  /** Flushes the memtable and deletes its log segments instead of keeping them for reuse. */
  async emptyLog(): Promise<void> {
    await this.#log.releaseUnused();
    await this.#log.flush();
    await this.#log.releaseUnused();
  }

  /**
   * Empties the log if a flush fits on the disk. Resolves to the space that a later flush and a full compaction would
   * free.
   */
  async flushAndMeasure(): Promise<number> {
    const { disk, isClosed, versionSet } = this.#context;
    const flushAndMeasure = async (): Promise<number> => {
      await this.#log.releaseUnused();
      if (!isClosed() && this.unflushedBytes() < freeDiskBytes(disk)) await this.emptyLog();
      const garbage = isClosed() ? undefined : await this.#measure();
      const logBytes = Math.max(0, this.logFileBytes() - this.unflushedBytes() - this.#context.options.aheadBytes);
      const holeBytes = versionSet.liveBytes - estimateRangeBytes(versionSet.current.runs, { from: new Uint8Array(0) });
      return Math.max(0, holeBytes) + (garbage?.flushedBytes ?? 0) + (garbage?.unflushedBytes ?? 0) + logBytes;
    };
    return (await this.urgently(flushAndMeasure)) ?? 0;
  }

  /** Runs a full compaction without a rate limit, if `garbageBytes` is worth it. */
  async compactUrgently(garbageBytes: number): Promise<void> {
    const { options, versionSet } = this.#context;
    if (garbageBytes < minGarbageBytesToReclaim(options) / 2) return;
    const liveShare = Math.max(0, 1 - garbageBytes / Math.max(versionSet.liveBytes, 1));
    await this.urgently(() => this.#compactor.compactFully({ liveShare }));
  }

  /**
   * Runs work that frees space, one at a time and without a rate limit. Such work writes before it frees, so on a
   * nearly full disk it borrows from the reserve. Resolves to `undefined` if the disk fails, or if the engine closes.
   */
  urgently<T>(work: () => Promise<T>): Promise<T | undefined> {
    const { disk, isClosed, options } = this.#context;
    const compactor = this.#compactor;
    const done = this.#urgentWork.then(async () => {
      if (isClosed()) return undefined;
      compactor.isUrgent = true;
      try {
        const isTight = freeDiskBytes(disk) < Math.max(this.#reserve.wantedBytes, 2 * options.segmentBytes);
        // The files of a checkpoint stay, so the space would not come back.
        compactor.usesLastSpace = isTight && !hasCheckpoints(disk);
        return await (compactor.usesLastSpace ? this.#reserve.lend(work) : work());
      } catch (error) {
        if (!isStorageFailure(error)) throw error;
        return undefined;
      } finally {
        compactor.isUrgent = compactor.usesLastSpace = false;
      }
    });
    return (this.#urgentWork = done);
  }

  /** Cancels the next check and waits for a running one to finish. */
  async close(): Promise<void> {
    this.#timer?.cancel();
    await Promise.all([this.#running, this.#urgentWork]);
  }

  async #check(): Promise<void> {
    const grownBytes = this.#log.writtenBytes() - this.#checkedBytes;
    this.#checkedBytes += grownBytes;
    let isDone = true;
    try {
      const isIdle = grownBytes <= IDLE_SHARE * this.logFileBytes();
      isDone = (await this.#checkTables(isIdle)) && isIdle;
      if (isIdle) await this.#checkLog();
    } catch (error) {
      // Ignore storage failures, which the failed job has already reported. The next write schedules another check.
      if (!isStorageFailure(error)) throw error;
    }
    this.#timer = undefined;
    if (!isDone || this.#log.writtenBytes() > this.#checkedBytes) this.schedule();
  }

  /**
   * Samples the tables and starts a full compaction if they hold enough garbage. Returns false if a sample is due but
   * had to be postponed.
   */
  async #checkTables(isIdle: boolean): Promise<boolean> {
    const { clock, options, versionSet, probe, isClosed } = this.#context;
    const { records } = this.#compactor.replaced;
    if (records === this.#sampledRecords && (this.#wasSampledIdle || !isIdle)) return true;
    if (versionSet.liveBytes < minGarbageBytesToReclaim(options)) {
      this.#foundBytes = 0;
      return true;
    }
    // Do not sample during a full compaction: the sample would count garbage that is about to be removed.
    if (this.#compactor.isCompactingFully || clock.monotonicMs() < this.#nextSampleMs) return false;
    const garbage = await this.#measure();
    if (garbage === undefined) return false;
    const { tableBytes, flushedBytes, unflushedBytes, readBytes } = garbage;
    [this.#sampledRecords, this.#wasSampledIdle] = [records, isIdle];
    this.#nextSampleMs = clock.monotonicMs() + (1000 * readBytes) / SAMPLE_BYTES_PER_SECOND;
    const garbageBytes = flushedBytes + unflushedBytes;
    this.#foundBytes = garbageBytes + this.#compactor.bytesIn - this.#compactor.bytesOut;
    const allowedBytes = options.upperShare * (isIdle ? 1 : BUSY_FACTOR) * (tableBytes - garbageBytes);
    if (garbageBytes < Math.max(allowedBytes, minGarbageBytesToReclaim(options)) || isClosed()) return true;
    probe.reached('garbage-sampled');
    if (unflushedBytes > 0) await this.#log.flush();
    this.#context.inBackground(
      this.#compactor.compactFully({ liveShare: 1 - garbageBytes / tableBytes }).then(() => {}),
    );
    return true;
  }

  /**
   * Estimates the garbage in the tables. Returns undefined if sampling found a damaged block. The block is then marked
   * as damaged, so the next sample skips its table.
   */
  async #measure(): Promise<GarbageEstimate | undefined> {
    try {
      return await estimateTableGarbage(this.#context);
    } catch (error) {
      if (error instanceof DamageError && (await this.#compactor.markDamage(error))) return undefined;
      throw error;
    }
  }

  async #checkLog(): Promise<void> {
    if (!this.#isLogExcessive()) return;
    await this.#log.releaseUnused();
    if (!this.#isLogExcessive()) return;
    this.#context.probe.reached('idle-log-flushed');
    await this.emptyLog();
  }

  unflushedBytes(): number {
    const { active, frozen } = this.#context.memtables;
    return [active, ...frozen].reduce((sum, held) => sum + held.memtable.liveBytes, 0);
  }

  #isLogExcessive(): boolean {
    const { options, isClosed } = this.#context;
    const liveBytes = this.unflushedBytes();
    // The total size of the log files above which the log is shrunk. It includes the space that the log preallocates
    // (`aheadBytes`). Freeing that space would be pointless, because the log would allocate it again.
    const limitBytes =
      Math.max(LOG_EXCESS * liveBytes, liveBytes + minGarbageBytesToReclaim(options)) + options.aheadBytes;
    return !isClosed() && this.logFileBytes() > limitBytes;
  }
}

function hasCheckpoints(disk: Disk): boolean {
  return disk.list('').includes(CHECKPOINTS_DIRECTORY) && disk.list(CHECKPOINTS_DIRECTORY).length > 0;
}
