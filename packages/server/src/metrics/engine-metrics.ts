/** Metrics of the storage engine: what it holds, what it writes, how far behind it is, what is wrong with it. */
import { type Metric, metricsOf, type Sample } from './metric.ts';

/** Runs that have a line of their own; there are more only where compactions are hopelessly behind. */
const MAX_RUNS = 40;

export const ENGINE_METRICS: readonly Metric[] = metricsOf({
  torc_keys: {
    help: 'Keys that have a value, by database; an expired key counts until the sweep deletes it.',
    labels: ['db'],
    read: ({ keysByDb }) => [...keysByDb].map(([db, keys]) => [{ db: String(db) }, keys]),
  },
  torc_expired_keys_total: {
    help: 'Expired keys that this node has deleted. On a ring only the leader of a key counts it.',
    read: ({ expiredKeys }) => expiredKeys,
  },
  torc_disk_full: {
    help: '1 while the disk is full: writes are answered DISKFULL, reads and deletes go on, and it ends by itself once there is room. With hardly any room it comes and goes within seconds.',
    read: ({ engine }) => Number(engine.diskFull),
  },
  torc_damaged_ranges: {
    help: 'Ranges of tables that a compaction or the scrub found damaged. Keys in them are answered DAMAGED; in a ring the other replicas bring them back.',
    read: ({ engine }) => engine.damagedRanges,
  },
  torc_write_pressure_ratio: {
    help: 'How hard writers are slowed because flushes or compactions are behind: 0 not at all, 1 as hard as it gets.',
    read: ({ engine }) => engine.pressure,
  },
  torc_memtable_used_bytes: {
    help: 'Writes that are in no table yet.',
    read: ({ engine }) => engine.memtableUsedBytes,
  },
  torc_memtables_frozen: {
    help: 'Full memtables that wait to become tables. More than two: flushes do not keep up.',
    read: ({ engine }) => engine.frozenMemtables,
  },
  torc_runs: {
    help: 'Runs of tables that a read may have to ask. Above 16 compactions do not keep up, and writers are slowed.',
    read: ({ engine }) => engine.runs,
  },
  torc_tables: {
    help: 'Tables by run: 1 is the newest, the highest number the bottom, where most data is.',
    labels: ['run'],
    read: ({ engine }) =>
      engine.runTables.slice(0, MAX_RUNS).map((tables, i): Sample => [{ run: String(i + 1) }, tables]),
  },
  torc_table_bytes: {
    help: 'Size of all live tables on the disk.',
    read: ({ engine }) => engine.tableBytes,
  },
  torc_log_written_bytes_total: {
    help: 'Bytes written to the commit log: client data, and little more. Write amplification is the sum of these, flushed and compacted bytes, divided by these.',
    read: ({ engine }) => engine.logBytes,
  },
  torc_flushed_bytes_total: {
    help: 'Bytes of the tables that memtables became.',
    read: ({ engine }) => engine.flushedBytes,
  },
  torc_compacted_bytes_total: {
    help: 'Bytes that compactions wrote.',
    read: ({ engine }) => engine.compactedOutBytes,
  },
  torc_compaction_steps_total: {
    help: 'Compactions that ended and took effect.',
    read: ({ engine }) => engine.compactionSteps,
  },
  torc_log_batches_total: {
    help: 'Batches written to the commit log. Commands over batches: how many writes share a sync.',
    read: ({ engine }) => engine.logBatches,
  },
  torc_log_sync_duration_seconds: {
    help: 'How long the disk took to make batches durable. Every write waits for one of these, unless --sync-every is set.',
    durations: ({ engine }) => [[{}, engine.syncs]],
  },
  torc_block_reads_total: {
    help: 'Blocks of tables that were read from the disk for commands.',
    read: ({ engine }) => engine.blockReads,
  },
  torc_block_read_bytes_total: {
    help: 'Bytes of those blocks, as stored on the disk.',
    read: ({ engine }) => engine.blockReadBytes,
  },
  torc_block_read_p99_seconds: {
    help: 'The 99th percentile of recent reads of the disk in the turn.',
    read: ({ engine }) => engine.readP99Ms / 1000,
  },
  torc_cache_hits_total: {
    help: 'Lookups that the cache answered: the record cache comes first, then the block cache.',
    labels: ['cache'],
    read: ({ engine }) => [
      [{ cache: 'record' }, engine.recordCacheHits],
      [{ cache: 'block' }, engine.blockCacheHits],
    ],
  },
  torc_cache_misses_total: {
    help: 'Lookups that the cache did not answer. Many of block, with reads that are slow: raise --memory.',
    labels: ['cache'],
    read: ({ engine }) => [
      [{ cache: 'record' }, engine.recordCacheMisses],
      [{ cache: 'block' }, engine.blockCacheMisses],
    ],
  },
  torc_cache_bytes: {
    help: 'Bytes in the cache now. Near its limit it evicts.',
    labels: ['cache'],
    read: ({ engine: { memory } }) => [
      [{ cache: 'record' }, memory.recordCacheBytes],
      [{ cache: 'block' }, memory.blockCacheBytes],
    ],
  },
  torc_cache_limit_bytes: {
    help: 'Capacity of the cache: its part of the budget, less when memtables or indexes need it.',
    labels: ['cache'],
    read: ({ engine: { memory } }) => [
      [{ cache: 'record' }, memory.recordCacheLimitBytes],
      [{ cache: 'block' }, memory.blockCacheLimitBytes],
    ],
  },
  torc_memory_budget_bytes: {
    help: '--memory: the budget of memtables, indexes, caches and the runtime.',
    read: ({ engine }) => engine.memoryBytes,
  },
  torc_memory_pinned_bytes: {
    help: 'Filters and indexes of tables, which always stay in memory. They grow with the data, and the caches shrink.',
    read: ({ engine: { memory } }) => memory.pinnedBytes,
  },
  torc_memory_over_budget_bytes: {
    help: 'By how much memtables, indexes and the smallest caches pass the budget. Anything but 0: raise --memory.',
    read: ({ engine: { memory } }) => memory.overBytes,
  },
});
