/**
 * The scrubber slowly reads every table in the background and marks damaged blocks in the manifest, so that corruption
 * is found before a read needs the data.
 *
 * It works in rounds. A round checks the tables that existed when the round began, starting with the least recently
 * checked one. Newer tables wait for the next round, so a round finishes under any write load. If a table cannot be
 * checked because of a disk error or a worker thread failure, that failure is counted, and the next round retries the
 * table. After `stop`, no check starts and no damage is marked.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { DamagedBlock } from '../inspect/table-check.ts';
import type { ScrubJob, ScrubResult } from '../jobs/job-codec.ts';
import { keyRangeOfTable } from '../sstable/table-blocks.ts';
import type { LiveTable } from '../version/version.ts';
import { isRangeMarkedDamagedOrIgnored } from '../version/key-ranges.ts';
import { type BackgroundContext, isStorageFailure } from './background-context.ts';
import type { Compactor } from './compactor.ts';

/** Delay before the scrubber's first pass over the tables, to avoid adding load during startup. */
export const SCRUB_START_DELAY_MS = 60_000;
/** Pause between the scrubber's passes over the tables. */
export const SCRUB_PAUSE_MS = 3_600_000;

/** The part of the compactor that a scrub uses. */
export type DamageRecorder = Pick<Compactor, 'exclusively' | 'markDamaged'>;

/** Scrub totals since the engine opened. */
export interface ScrubReport {
  /** Number of completed passes over all tables. */
  readonly rounds: number;
  readonly tables: number;
  readonly blocks: number;
  readonly bytes: number;
  /** Number of distinct damaged table blocks that the scrubber has found. */
  readonly damagedBlocks: number;
  /**
   * Number of tables and blocks that could not be checked, or whose damage could not be recorded in the manifest. The
   * scrubber retries them in its next pass over the tables.
   */
  readonly failures: number;
}

export class Scrubber {
  readonly #context: BackgroundContext;
  readonly #marker: DamageRecorder;
  /**
   * Records the order in which tables were last checked. Maps a table number to the value of the check counter
   * (`#steps`) at that time.
   */
  readonly #scrubbed = new Map<number, number>();
  /** Blocks found damaged, as `table:offset`. */
  readonly #damagedBlocks = new Set<string>();
  #running: Promise<ScrubReport> | undefined;
  #timer: Timer | undefined;
  #isStopped = false;
  #steps = 0;
  readonly #totals = { rounds: 0, tables: 0, blocks: 0, bytes: 0, failures: 0 };

  constructor(context: BackgroundContext, marker: DamageRecorder) {
    this.#context = context;
    this.#marker = marker;
    this.#scheduleRound(SCRUB_START_DELAY_MS);
  }

  get report(): ScrubReport {
    return { ...this.#totals, damagedBlocks: this.#damagedBlocks.size };
  }

  /**
   * Starts a pass over all tables now, unless one is already running. Resolves with the scrub report when that pass
   * ends.
   */
  scrubAll(): Promise<ScrubReport> {
    this.#running ??= Promise.resolve()
      .then(() => this.#round())
      .finally(() => {
        this.#running = undefined;
        this.#scheduleRound(SCRUB_PAUSE_MS);
      });
    return this.#running;
  }

  /** Prevents further checks. A running job is aborted separately, by `BackgroundJobControl.abort`. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Resolves when the scrubber's current pass over the tables has finished. */
  async settle(): Promise<void> {
    await this.#running;
  }

  #scheduleRound(delayMs: number): void {
    const { clock, options, inBackground } = this.#context;
    this.#timer?.cancel();
    if (this.#isStopped || options.scrubBytesPerSecond === 0) return;
    this.#timer = clock.setTimer(delayMs, () => inBackground(this.scrubAll().then(() => {})));
  }

  async #round(): Promise<ScrubReport> {
    const { versionSet, control, probe } = this.#context;
    const before = control.nextTable;
    const began = this.#steps;
    for (;;) {
      const tables = versionSet.current.runs.flatMap((run) => run.tables);
      this.#forgetDeletedTables(tables);
      const live = this.#next(tables, before, began);
      if (live === undefined || this.#isOver()) break;
      // Pin only the table being checked. A check can take a minute, and pinning all tables would keep obsolete ones on
      // disk for that long.
      const version = versionSet.pinTable(live);
      try {
        await this.#scrub(live);
      } finally {
        version.unpin();
      }
    }
    if (!this.#isOver()) {
      this.#totals.rounds += 1;
      probe.reached('scrub-round-ended');
    }
    return this.report;
  }

  /**
   * Returns the next table to scrub: the least recently checked one that existed when the current scrub round began and
   * has not yet been checked in this round.
   */
  #next(tables: readonly LiveTable[], beforeNumber: number, began: number): LiveTable | undefined {
    let oldest: LiveTable | undefined;
    let oldestStep = 0;
    for (const live of tables) {
      const { number } = live.placed.meta;
      const step = this.#scrubbed.get(number) ?? 0;
      if (number >= beforeNumber || step > began) continue;
      if (oldest !== undefined && (step > oldestStep || (step === oldestStep && number > oldest.placed.meta.number))) {
        continue;
      }
      oldest = live;
      oldestStep = step;
    }
    return oldest;
  }

  async #scrub({ placed, table }: LiveTable): Promise<void> {
    const { control, manifest, options, probe } = this.#context;
    const { number } = placed.meta;
    const { hashKey0, hashKey1 } = manifest.contents;
    const job: ScrubJob = {
      table: number,
      range: keyRangeOfTable(table),
      hashKey0,
      hashKey1,
      bytesPerSecond: options.scrubBytesPerSecond,
    };
    this.#steps += 1;
    this.#scrubbed.set(number, this.#steps);
    try {
      const { blocks, bytes, damaged, unreadable } = await control.rates.pace(
        'scrub',
        (share) => control.setRate('scrub', Math.ceil(share * job.bytesPerSecond)),
        () => control.runReadOnly<ScrubResult>('scrub', job),
      );
      this.#totals.tables += 1;
      this.#totals.blocks += blocks;
      this.#totals.bytes += bytes;
      this.#totals.failures += unreadable;
      for (const block of damaged) await this.#recordDamage(number, block);
    } catch (error) {
      if (!isStorageFailure(error)) throw error;
      if (this.#isOver()) return;
      this.#totals.failures += 1;
      probe.reached('scrub-failed');
    }
  }

  async #recordDamage(number: number, { offset, range }: DamagedBlock): Promise<void> {
    this.#damagedBlocks.add(`${number}:${offset}`);
    await this.#marker.exclusively(async () => {
      const placed = this.#context.manifest.contents.tables.get(number);
      if (placed === undefined || this.#isOver() || isRangeMarkedDamagedOrIgnored(placed, range)) return;
      await this.#marker.markDamaged(number, range);
    });
  }

  #forgetDeletedTables(tables: readonly LiveTable[]): void {
    const live = new Set(tables.map(({ placed }) => placed.meta.number));
    for (const number of this.#scrubbed.keys()) if (!live.has(number)) this.#scrubbed.delete(number);
  }

  #isOver(): boolean {
    return this.#isStopped || this.#context.isClosed();
  }
}
