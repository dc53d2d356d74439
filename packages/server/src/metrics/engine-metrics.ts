/** Metrics of the storage engine: what it holds, what it writes, how far behind it is, what is wrong with it. */
import type { Metric, Sample } from './metric.ts';

/** Runs that have a line of their own; there are more only where compactions are hopelessly behind. */
const MOST_RUNS = 40;

export const ENGINE_METRICS: readonly Metric[] = [
  {
    name: 'torc_keys',
    type: 'gauge',
    help: 'Keys that have a value, by database; expired ones count until they are forgotten.',
    labels: ['db'],
    read: ({ keysByDb }) => [...keysByDb].map(([db, keys]) => [{ db: String(db) }, keys]),
  },
  {
    name: 'torc_disk_full',
    type: 'gauge',
    help: '1 while the disk is full: writes are answered DISKFULL, reads and deletes go on, and it ends by itself once there is room. With hardly any room it comes and goes within seconds.',
    read: ({ engine }) => Number(engine.diskFull),
  },
  {
    name: 'torc_damaged_ranges',
    type: 'gauge',
    help: 'Ranges of tables that a compaction or the scrub found damaged. Keys in them are answered DAMAGED; in a ring the other replicas bring them back.',
    read: ({ engine }) => engine.damagedRanges,
  },
  {
    name: 'torc_write_pressure_ratio',
    type: 'gauge',
    help: 'How hard writers are slowed because flushes or compactions are behind: 0 not at all, 1 as hard as it gets.',
    read: ({ engine }) => engine.pressure,
  },
  {
    name: 'torc_memtable_used_bytes',
    type: 'gauge',
    help: 'Writes that are in no table yet.',
    read: ({ engine }) => engine.memtableUsedBytes,
  },
  {
    name: 'torc_memtables_frozen',
    type: 'gauge',
    help: 'Full memtables that wait to become tables. More than two: flushes do not keep up.',
    read: ({ engine }) => engine.frozenMemtables,
  },
  {
    name: 'torc_runs',
    type: 'gauge',
    help: 'Runs of tables that a read may have to ask. Above 16 compactions do not keep up, and writers are slowed.',
    read: ({ engine }) => engine.runs,
  },
  {
    name: 'torc_tables',
    type: 'gauge',
    help: 'Tables by run: 1 is the newest, the highest number the bottom, where most data is.',
    labels: ['run'],
    read: ({ engine }) =>
      engine.runTables.slice(0, MOST_RUNS).map((tables, i): Sample => [{ run: String(i + 1) }, tables]),
  },
  {
    name: 'torc_table_bytes',
    type: 'gauge',
    help: 'Size of all live tables on the disk.',
    read: ({ engine }) => engine.tableBytes,
  },
  {
    name: 'torc_log_written_bytes_total',
    type: 'counter',
    help: 'Bytes written to the commit log: client data, and little more. Write amplification is the sum of these, flushed and compacted bytes, divided by these.',
    read: ({ engine }) => engine.logBytes,
  },
  {
    name: 'torc_flushed_bytes_total',
    type: 'counter',
    help: 'Bytes of the tables that memtables became.',
    read: ({ engine }) => engine.flushedBytes,
  },
  {
    name: 'torc_compacted_bytes_total',
    type: 'counter',
    help: 'Bytes that compactions wrote.',
    read: ({ engine }) => engine.compactedOutBytes,
  },
  {
    name: 'torc_compaction_steps_total',
    type: 'counter',
    help: 'Compactions that ended and took effect.',
    read: ({ engine }) => engine.compactionSteps,
  },
  {
    name: 'torc_log_batches_total',
    type: 'counter',
    help: 'Batches written to the commit log. Commands over batches: how many writes share a sync.',
    read: ({ engine }) => engine.logBatches,
  },
  {
    name: 'torc_log_sync_duration_seconds',
    type: 'histogram',
    help: 'How long the disk took to make batches durable. Every write waits for one of these, unless --sync-every is set.',
    read: ({ engine }) => [[{}, engine.syncs]],
  },
  {
    name: 'torc_block_reads_total',
    type: 'counter',
    help: 'Blocks of tables that were read from the disk for commands.',
    read: ({ engine }) => engine.blockReads,
  },
  {
    name: 'torc_block_read_bytes_total',
    type: 'counter',
    help: 'Bytes of those blocks, as they stand on the disk.',
    read: ({ engine }) => engine.blockReadBytes,
  },
  {
    name: 'torc_block_read_p99_seconds',
    type: 'gauge',
    help: 'The 99th percentile of recent reads of the disk in the turn.',
    read: ({ engine }) => engine.readP99Ms / 1000,
  },
  {
    name: 'torc_cache_hits_total',
    type: 'counter',
    help: 'Lookups that the cache answered: record is asked first, block for what is left.',
    labels: ['cache'],
    read: ({ engine }) => [
      [{ cache: 'record' }, engine.recordCacheHits],
      [{ cache: 'block' }, engine.blockCacheHits],
    ],
  },
  {
    name: 'torc_cache_misses_total',
    type: 'counter',
    help: 'Lookups that the cache did not answer. Many of block, with reads that are slow: raise --memory.',
    labels: ['cache'],
    read: ({ engine }) => [
      [{ cache: 'record' }, engine.recordCacheMisses],
      [{ cache: 'block' }, engine.blockCacheMisses],
    ],
  },
  {
    name: 'torc_cache_bytes',
    type: 'gauge',
    help: 'Bytes in the cache now. Near its limit it evicts.',
    labels: ['cache'],
    read: ({ engine: { memory } }) => [
      [{ cache: 'record' }, memory.recordCacheBytes],
      [{ cache: 'block' }, memory.blockCacheBytes],
    ],
  },
  {
    name: 'torc_cache_limit_bytes',
    type: 'gauge',
    help: 'Capacity of the cache: its part of the budget, less when memtables or indexes need it.',
    labels: ['cache'],
    read: ({ engine: { memory } }) => [
      [{ cache: 'record' }, memory.recordCacheLimitBytes],
      [{ cache: 'block' }, memory.blockCacheLimitBytes],
    ],
  },
  {
    name: 'torc_memory_budget_bytes',
    type: 'gauge',
    help: '--memory: what memtables, indexes and caches share, and what the runtime needs beside them.',
    read: ({ engine }) => engine.memoryBytes,
  },
  {
    name: 'torc_memory_pinned_bytes',
    type: 'gauge',
    help: 'Filters and indexes of tables, which always stay in memory. They grow with the data, and the caches shrink.',
    read: ({ engine: { memory } }) => memory.pinnedBytes,
  },
  {
    name: 'torc_memory_over_budget_bytes',
    type: 'gauge',
    help: 'By how much memtables, indexes and the smallest caches pass the budget. Anything but 0: raise --memory.',
    read: ({ engine: { memory } }) => memory.overBytes,
  },
];
