/**
 * Adds the keys of existing tables to the engine-wide Bloom filter, which is empty after a start and after it has been
 * replaced. Reading every table is expensive, and helps only lookups of absent keys. The loader therefore works in
 * proportion to the searches that those lookups waste, and a node that only overwrites and reads its keys loads
 * nothing.
 *
 * It takes the newest sorted runs first. They are the smallest, and each costs a lookup as much as a large one.
 */
import type { LoadFilterJob } from '../jobs/job-codec.ts';
import type { PointLookup } from '../read/lookup.ts';
import type { Table } from '../sstable/table.ts';
import type { LiveTable } from '../version/version.ts';
import { isStorageFailure, type BackgroundContext } from './background-context.ts';
import type { Compactor } from './compactor.ts';

/** Keys to load per wasted search. Loading a key takes about as long as a search, but not on the event loop. */
const KEYS_PER_SEARCH = 4;

export class KeyFilterLoader {
  readonly #context: BackgroundContext;
  readonly #compactor: Pick<Compactor, 'paced'>;
  readonly #lookup: Pick<PointLookup, 'unfilteredSearches'>;
  /** Tables that could not be read. Lookups keep searching their runs, until compaction rewrites them. */
  readonly #failed = new WeakSet<Table>();
  /** The wasted searches that loaded tables have used up. */
  #usedSearches = 0;
  #running: Promise<void> | undefined;

  constructor(
    context: BackgroundContext,
    compactor: Pick<Compactor, 'paced'>,
    lookup: Pick<PointLookup, 'unfilteredSearches'>,
  ) {
    this.#context = context;
    this.#compactor = compactor;
    this.#lookup = lookup;
  }

  /** Starts loading tables, if enough searches have been wasted. */
  wake(): void {
    if (this.#running !== undefined || this.#nextTable() === undefined) return;
    this.#running = this.#loadAll().finally(() => {
      this.#running = undefined;
    });
    this.#context.inBackground(this.#running);
  }

  async settle(): Promise<void> {
    await this.#running;
  }

  async #loadAll(): Promise<void> {
    for (let live = this.#nextTable(); live !== undefined; live = this.#nextTable()) {
      this.#usedSearches += live.placed.meta.entries / KEYS_PER_SEARCH;
      const pinned = this.#context.versionSet.pinTable(live);
      try {
        await this.#load(live);
      } catch (error) {
        // Reads, compaction and the scrub report damage. The filter is only an optimization.
        if (!isStorageFailure(error)) throw error;
        this.#failed.add(live.table);
      } finally {
        pinned.unpin();
      }
    }
  }

  #nextTable(): LiveTable | undefined {
    const { versionSet, options, isClosed } = this.#context;
    const { unfilteredRuns } = versionSet.current;
    if (unfilteredRuns.length === 0 || options.filterBitsPerKey === 0 || isClosed()) return undefined;
    if (!versionSet.canFilterAllTables) return undefined;
    const isReadable = ({ placed, table }: LiveTable): boolean =>
      placed.damaged.length === 0 && !this.#failed.has(table);
    const run = unfilteredRuns.find(({ tables }) => tables.every(isReadable));
    const live = run?.tables.find(({ table }) => table.keyFilter !== versionSet.current.keyFilter);
    const dueKeys = (this.#lookup.unfilteredSearches - this.#usedSearches) * KEYS_PER_SEARCH;
    return live !== undefined && live.placed.meta.entries <= dueKeys ? live : undefined;
  }

  async #load(live: LiveTable): Promise<void> {
    const { versionSet, control, manifest, probe } = this.#context;
    const { hashKey0, hashKey1 } = manifest.contents;
    const job: LoadFilterJob = { table: live.table.number, secret: { hashKey0, hashKey1 } };
    const keyFilter = versionSet.filterForNextTable([live]);
    await this.#compactor.paced(() => control.runReadOnly('filter', job, [keyFilter.buffer]));
    versionSet.markFiltered(live.table, keyFilter);
    probe.reached('key-filter-loaded');
  }
}
