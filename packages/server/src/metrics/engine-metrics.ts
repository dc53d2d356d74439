/** Storage engine metrics: data size, write volume, backlog and faults. */
import { memberOf } from '@torc/control/member';
import { dataLossOf } from '@torc/ring/membership/data-loss';
import { type Metric, defineMetrics, type Sample } from './metric.ts';

/**
 * The metrics report at most this many of the LSM tree's sorted runs individually. The tree has more runs than this
 * only if compaction is very far behind.
 */
const MAX_RUNS = 64;

export const ENGINE_METRICS: readonly Metric[] = defineMetrics({
  torc_keys: {
    help: 'Number of keys, by database. An expired key is counted until the background sweep deletes it.',
    labels: ['db'],
    read: ({ keysByDb }) => [...keysByDb].map(([db, keys]) => [{ db: String(db) }, keys]),
  },
  torc_expired_keys_total: {
    help: "Expired keys deleted by this node. In a ring, an expired key is counted only by its partition's leader.",
    read: ({ expiredKeys }) => expiredKeys,
  },
  torc_evicted_keys_total: {
    help: "Keys that this node has evicted. In a ring, an evicted key is counted only by its partition's leader.",
    read: ({ eviction }) => eviction.evictedKeys,
  },
  torc_budget_bytes: {
    help: 'The limit of each size budget, or 0 for none. The label is maxmemory, or a database that has its own budget.',
    labels: ['budget'],
    read: ({ eviction }) =>
      eviction.budgets.map(({ db, maxBytes }) => [{ budget: String(db ?? 'maxmemory') }, maxBytes]),
  },
  torc_budget_used_bytes: {
    help: 'The uncompressed live data on this node that counts against each budget. It is 0 for a budget that has neither a limit nor a policy.',
    labels: ['budget'],
    read: ({ eviction }) =>
      eviction.budgets.map(({ db, liveBytes }) => [{ budget: String(db ?? 'maxmemory') }, liveBytes ?? 0]),
  },
  torc_budget_limited_by_disk: {
    help: "1 while keys are evicted early, because this node's disk is too small for the budgets.",
    read: ({ cacheDiskLimitBytes }) => Number(cacheDiskLimitBytes !== undefined),
  },
  torc_collector_freed_pages_total: {
    help: 'Pages of deleted or trimmed collections that this node has freed in the background. In a ring, only leaders count them.',
    read: ({ collector }) => collector.freedPages,
  },
  torc_collector_queued_collections: {
    help: 'Collections that wait to be checked for pages to free.',
    read: ({ collector }) => collector.queuedCollections,
  },
  torc_feed_bytes: {
    help: 'Uncompressed size of the change feed in the partitions that this node leads. It is renewed every 30 s.',
    labels: ['db'],
    read: ({ feeds }) => [...feeds].map(([db, { sizeBytes }]): Sample => [{ db: String(db) }, sizeBytes]),
  },
  torc_feed_age_seconds: {
    help: 'Age of the oldest entry of the change feed in the partitions that this node leads, or 0.',
    labels: ['db'],
    read: ({ feeds }) => [...feeds].map(([db, { ageSeconds }]): Sample => [{ db: String(db) }, ageSeconds ?? 0]),
  },
  torc_feed_reader_lag_seconds: {
    help: 'How far the slowest reader of the change feed was behind in the last minute, in the partitions that this node leads.',
    labels: ['db'],
    read: ({ feeds }) => [...feeds].map(([db, { lagSeconds }]): Sample => [{ db: String(db) }, lagSeconds]),
  },
  torc_feed_shortened_bytes_total: {
    help: 'Uncompressed size of the entries of change feeds that were deleted early because this node was short of disk space.',
    labels: ['db'],
    read: ({ feeds, feedCuts }) =>
      [...new Set([...feeds.keys(), ...feedCuts.map(({ db }) => db)])].map(
        (db): Sample => [{ db: String(db) }, feedCuts.find((cut) => cut.db === db)?.totalBytes ?? 0],
      ),
  },
  torc_flush_pending_databases: {
    help: 'Databases in which this node still stores records that FLUSHDB or FLUSHALL has deleted.',
    read: ({ flush }) => flush.pendingDatabases,
  },
  torc_flush_freed_records_total: {
    help: 'Keys and pages of flushed databases that this node has freed in the background. In a ring, only leaders count them.',
    read: ({ flush }) => flush.freedRecords,
  },
  torc_disk_full: {
    help: '1 while the disk is full. Writes fail with DISKFULL until space is freed; reads and deletes still work. On a nearly full disk the value can change every few seconds.',
    read: ({ engine }) => Number(engine.diskFull),
  },
  torc_disk_used_bytes: {
    help: 'Disk space of the data directory, by kind: data, log, reserve, garbage, tombstones, hints, checkpoints, snapshots, temporary, salvaged, redis or foreign. It is measured at most every ten seconds.',
    labels: ['kind'],
    read: ({ info }) => info.diskSpace.recent().bytes,
  },
  torc_disk_free_bytes: {
    help: 'Free space on the file system of the data directory.',
    read: ({ info }) => info.diskSpace.recent().freeBytes ?? 0,
  },
  torc_save_failed: {
    help: '1 if the last SAVE or BGSAVE failed, or was refused because a backup job could copy a stale file of Redis.',
    read: ({ info }) => Number(!info.saves.lastSucceeded),
  },
  torc_lost_partitions: {
    help: 'Partitions whose only replica was on a disk that this member has lost. torc recover --accept-loss resets it.',
    read: ({ info }) => dataLossOf(info.node.engine)?.partitions ?? 0,
  },
  torc_lost_keys: {
    help: 'Keys whose acknowledged writes the ring has lost, and this member has saved. torc recover --accept-loss resets it.',
    read: ({ info }) => memberOf(info.node)?.lostWrites.saved?.keys ?? 0,
  },
  torc_damaged_ranges: {
    help: 'Damaged key ranges found in tables by compaction or scrubbing. Commands on these keys fail with DAMAGED. In a ring, the keys are restored from other replicas.',
    read: ({ engine }) => engine.damagedRanges,
  },
  torc_write_pressure_ratio: {
    help: 'Write throttling caused by a flush or compaction backlog, from 0 (none) to 1 (maximum).',
    read: ({ engine }) => engine.pressure,
  },
  torc_write_throttled_seconds_total: {
    help: 'Time by which commit log batches were delayed because flushes or compactions were behind.',
    read: ({ engine }) => engine.throttledMs / 1000,
  },
  torc_memtable_used_bytes: {
    help: 'Bytes in memtables that have not been flushed to tables yet.',
    read: ({ engine }) => engine.memtableUsedBytes,
  },
  torc_memtables_frozen: {
    help: 'Full memtables waiting to be flushed. More than two means that flushes are falling behind.',
    read: ({ engine }) => engine.frozenMemtables,
  },
  torc_runs: {
    help: 'Sorted runs of tables that a read may have to search. Up to 11 runs of each size are normal. Writes are throttled above 24 of one size.',
    read: ({ engine }) => engine.runs,
  },
  torc_run_searches_total: {
    help: 'Sorted runs that reads and writes have searched for a key. Each search queries the Bloom filter of one table. If new keys cause more than one search each, long after a start, raise --memory.',
    read: ({ engine }) => engine.runSearches,
  },
  torc_lookup_disk_reads_total: {
    help: 'Table blocks read from disk to find single keys, for reads and writes. Scans are not counted. Fewer than two per key are normal, also right after a start.',
    read: ({ engine }) => engine.lookupDiskReads,
  },
  torc_table_summaries_bytes: {
    help: 'Memory of the Bloom filters and block positions with which a lookup finds its block without further disk reads.',
    read: ({ engine }) => engine.summaryBytes,
  },
  torc_table_summaries_needed_bytes: {
    help: 'The value that torc_table_summaries_bytes has if it covers all tables. If it stays higher than that metric, raise --memory.',
    read: ({ engine }) => engine.neededSummaryBytes,
  },
  torc_key_index_bytes: {
    help: 'Disk space of the key index of each database that has one.',
    labels: ['db'],
    read: ({ engine }) => engine.keyIndexes.map(({ db, sizeBytes }): Sample => [{ db: String(db) }, sizeBytes]),
  },
  torc_key_index_built_ratio: {
    help: 'The part of each key index that has been built, with its state: complete, building, disk-full or damaged.',
    labels: ['db', 'state'],
    read: ({ engine }) =>
      engine.keyIndexes.map(({ db, state, progress }): Sample => [{ db: String(db), state }, progress]),
  },
  torc_tables: {
    help: 'Tables in each sorted run. Run 1 is the newest; the highest number is the oldest and holds most data.',
    labels: ['run'],
    read: ({ engine }) =>
      engine.runTables.slice(0, MAX_RUNS).map((tables, i): Sample => [{ run: String(i + 1) }, tables]),
  },
  torc_table_bytes: {
    help: 'Total size of all live tables on disk.',
    read: ({ engine }) => engine.tableBytes,
  },
  torc_log_written_bytes_total: {
    help: 'Bytes written to the commit log: client data plus a small overhead. Write amplification is (log + flushed + compacted bytes) / log bytes.',
    read: ({ engine }) => engine.logBytes,
  },
  torc_flushed_bytes_total: {
    help: 'Bytes written to tables by memtable flushes.',
    read: ({ engine }) => engine.flushedBytes,
  },
  torc_compacted_bytes_total: {
    help: 'Bytes written to tables by compactions.',
    read: ({ engine }) => engine.compactedOutBytes,
  },
  torc_compaction_steps_total: {
    help: 'Compactions that completed successfully.',
    read: ({ engine }) => engine.compactionSteps,
  },
  torc_log_batches_total: {
    help: 'Batches written to the commit log. The writes in a batch share one sync.',
    read: ({ engine }) => engine.logBatches,
  },
  torc_log_sync_duration_seconds: {
    help: 'Duration of commit log syncs. Every write waits for a sync unless --sync-every is set.',
    durations: ({ engine }) => [[{}, engine.syncs]],
  },
  torc_log_sync_pending_seconds: {
    help: 'Age of the unfinished commit log sync, or 0. The histogram counts a sync only once it has ended.',
    read: ({ engine }) => engine.pendingSyncMs / 1000,
  },
  torc_block_reads_total: {
    help: 'Table blocks read from disk to serve commands.',
    read: ({ engine }) => engine.blockReads,
  },
  torc_block_read_bytes_total: {
    help: 'Size on disk of the table blocks read to serve commands.',
    read: ({ engine }) => engine.blockReadBytes,
  },
  torc_block_read_p99_seconds: {
    help: '99th percentile duration of recent synchronous disk reads on the event loop.',
    read: ({ engine }) => engine.readP99Ms / 1000,
  },
  torc_cache_hits_total: {
    help: 'Cache hits. A read checks the record cache first, then the block cache.',
    labels: ['cache'],
    read: ({ engine }) => ({ record: engine.recordCacheHits, block: engine.blockCacheHits }),
  },
  torc_cache_misses_total: {
    help: 'Cache misses. If block cache misses are frequent and reads are slow, raise --memory.',
    labels: ['cache'],
    read: ({ engine }) => ({ record: engine.recordCacheMisses, block: engine.blockCacheMisses }),
  },
  torc_cache_bytes: {
    help: 'Current size of each cache. A cache evicts entries when it nears its limit.',
    labels: ['cache'],
    read: ({ engine: { memory } }) => ({ record: memory.recordCacheBytes, block: memory.blockCacheBytes }),
  },
  torc_cache_limit_bytes: {
    help: 'Capacity of each cache. It shrinks when memtables or indexes need more of the memory budget.',
    labels: ['cache'],
    read: ({ engine: { memory } }) => ({ record: memory.recordCacheLimitBytes, block: memory.blockCacheLimitBytes }),
  },
  torc_memory_budget_bytes: {
    help: 'Memory budget (--memory) for memtables, indexes, caches and the runtime.',
    read: ({ engine }) => engine.memoryBytes,
  },
  torc_memory_pinned_bytes: {
    help: 'Size of table filters and indexes, which always stay in memory. They grow with the data, at the expense of the caches.',
    read: ({ engine: { memory } }) => memory.pinnedBytes,
  },
  torc_memory_over_budget_bytes: {
    help: 'Bytes by which memtables, indexes and minimum-size caches exceed the budget. If not 0, raise --memory.',
    read: ({ engine: { memory } }) => memory.overBytes,
  },
});
