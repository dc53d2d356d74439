/**
 * Keeps the tables' summaries (`sstable/table-summary.ts`) in memory, as far as the budget allows. It prefers the
 * newest sorted runs: they are the smallest, and a run without summaries costs a lookup one disk read whatever its
 * size.
 *
 * 1. The summaries in memory never exceed `reservedBytes`.
 * 2. Only live tables have a summary in memory. A summary's file is deleted with its table.
 */
import type { SummaryJob } from '../jobs/job-codec.ts';
import { summaryBytesOf, TableSummary } from '../sstable/table-summary.ts';
import type { Table } from '../sstable/table.ts';
import type { LiveTable } from '../version/version.ts';
import { isStorageFailure, type BackgroundContext } from './background-context.ts';

/** A smaller table gets no summary. Its filter and index take few reads, and then stay in the block cache. */
const MIN_BLOCKS = 64;

/** A start reads at most this much before the node serves. The rest is loaded in the background. */
const MAX_STARTUP_BYTES: number = 256 * 1024 * 1024;

export class SummaryLoader {
  /** The memory for the summaries that are loaded, or are about to be. */
  reservedBytes = 0;
  readonly #context: BackgroundContext;
  readonly #limitBytes: () => number;
  readonly #minBlocks: number;
  /** The tables whose summaries fit, newest first. */
  #chosen = new Map<Table, LiveTable>();
  /** Tables whose summary could not be built. Lookups read their blocks, until the next start or their compaction. */
  readonly #failed = new WeakSet<Table>();
  #running: Promise<void> | undefined;

  /** `limitBytes` returns the memory that the summaries may take now. */
  constructor(context: BackgroundContext, limitBytes: () => number) {
    this.#context = context;
    this.#limitBytes = limitBytes;
    this.#minBlocks = context.probe.cruel('small-tables-have-summaries') ? 1 : MIN_BLOCKS;
  }

  /** The memory that the summaries of all tables would take. */
  get neededBytes(): number {
    return this.#candidates().reduce((sum, { table }) => sum + summaryBytesOf(table), 0);
  }

  get loadedBytes(): number {
    return [...this.#chosen.keys()].reduce((sum, { summary }) => sum + (summary?.bytes.length ?? 0), 0);
  }

  /** Reads the existing files synchronously, so that the first requests already find them in memory. */
  loadAtStartup(): void {
    const { disk, probe } = this.#context;
    this.#choose();
    let leftBytes = MAX_STARTUP_BYTES;
    for (const table of this.#chosen.keys()) {
      leftBytes -= summaryBytesOf(table);
      if (leftBytes < 0) return;
      if (table.mayHaveSummaryFile) table.summary = TableSummary.read(disk, table);
      if (table.summary !== undefined) probe.reached('summary-read-at-startup');
    }
  }

  /** Call this when the tables or the limit have changed. Frees summaries at once, and loads them in the background. */
  update(): void {
    this.#choose();
    this.#wake();
  }

  async settle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  #candidates(): LiveTable[] {
    const tables = this.#context.versionSet.current.runs.flatMap((run) => run.tables);
    return tables.filter(({ table }) => table.meta.blocks >= this.#minBlocks && !this.#failed.has(table));
  }

  #choose(): void {
    const limitBytes = this.#limitBytes();
    const chosen = new Map<Table, LiveTable>();
    this.reservedBytes = 0;
    for (const live of this.#candidates()) {
      const bytes = summaryBytesOf(live.table);
      if (this.reservedBytes + bytes > limitBytes) break;
      this.reservedBytes += bytes;
      chosen.set(live.table, live);
    }
    for (const table of this.#chosen.keys()) if (!chosen.has(table)) table.summary = undefined;
    this.#chosen = chosen;
  }

  #wake(): void {
    const live = this.#running === undefined && !this.#context.isClosed() ? this.#nextTable() : undefined;
    if (live === undefined) return;
    this.#running = this.#load(live)
      .finally(() => {
        this.#running = undefined;
      })
      .then(() => this.#wake());
    this.#context.inBackground(this.#running);
  }

  #nextTable(): LiveTable | undefined {
    const { versionSet } = this.#context;
    for (const [table, live] of this.#chosen) {
      if (table.summary === undefined && !this.#failed.has(table) && versionSet.table(table.number) === table) {
        return live;
      }
    }
    return undefined;
  }

  async #load(live: LiveTable): Promise<void> {
    const { versionSet, control, memtables, options } = this.#context;
    const { table } = live;
    const job: SummaryJob = { table: table.number, keepFreeBytes: memtables.usedBytes + options.segmentBytes };
    // The pin also makes the deletion of the table's files wait for the job.
    const pinned = versionSet.pinTable(live);
    table.mayHaveSummaryFile = true;
    try {
      const bytes = await control.runForBytes('summary', job);
      if (this.#chosen.has(table)) table.summary = new TableSummary(bytes);
    } catch (error) {
      // Reads, compaction and the scrub report damage.
      if (!isStorageFailure(error)) throw error;
      this.#failed.add(table);
    } finally {
      pinned.unpin();
    }
  }
}
