/** The engine's settings. `docs/operating/install.md` has advice on tuning them. */
export interface EngineOptions {
  /**
   * Target size of a commit log segment. Batches are not split, so the last batch of a segment may extend beyond this
   * size.
   */
  readonly segmentBytes: number;
  /** Log space to preallocate with zeros ahead of small frames, which makes syncs cheaper. 0 disables it. */
  readonly aheadBytes: number;
  /** A log batch of this size is written in parts, over several event-loop turns. Default: 8 MiB. */
  readonly largeBatchBytes?: number;
  /**
   * If 0, every batch is synced before it is acknowledged. Otherwise it is acknowledged once written, and synced at
   * most this many ms later, so a power failure can lose acknowledged writes.
   */
  readonly syncEveryMs: number;
  /** Disk space held in reserve, so that deletes and compactions still work when the disk is full. */
  readonly reserveBytes: number;
  /**
   * If set, the reserve starts at this size, and grows with the data in steps of this size until it reaches
   * `reserveBytes`. By default the whole reserve is created at once.
   */
  readonly reserveStepBytes?: number;
  /** Total memory budget for memtables, pinned indexes, the record cache and the block cache. */
  readonly memoryBytes: number;
  /**
   * Size at which a memtable is frozen and flushed. `memoryBytes` includes room for two frozen memtables in addition to
   * the active one.
   */
  readonly memtableBytes: number;
  /**
   * A memtable is frozen and flushed once its writes take up this many bytes of the commit log, even if it is smaller
   * than `memtableBytes`. This limits how much log is replayed on startup.
   */
  readonly logBytes: number;
  /** Target size of a data block, before compression. */
  readonly blockBytes: number;
  /** Bloom filter bits per key, or 0 for no filters. 10 gives a false positive rate of about 1 %. */
  readonly filterBitsPerKey: number;
  /** Compression of the upper sorted runs (`codec`) and of the bottom run (`bottomCodec`): 0 none, 1 LZ4, 2 deflate. */
  readonly codec: 0 | 1 | 2;
  readonly bottomCodec: 0 | 1 | 2;
  /** Target size of the tables that a compaction writes. */
  readonly tableBytes: number;
  /** Number of sorted runs of similar size and adjacent age that a size-tiered compaction merges into one. */
  readonly tierRuns: number;
  /**
   * The threshold for a full compaction, which merges all sorted runs into the oldest (bottom) one. A full compaction
   * starts when the disk space that it would free reaches this fraction of the bottom sorted run's size.
   */
  readonly upperShare: number;
  /** Total rate limit of merges while there are few sorted runs (`background/job-rate-limits.ts`), or 0 for none. */
  readonly compactionBytesPerSecond: number;
  /**
   * Number of the executor's threads that run only merges. A large merge is divided among them. With 0, merges share
   * the thread of all other jobs.
   */
  readonly compactionThreads: number;
  /** Scrub rate limit. 0 disables automatic scrubbing. */
  readonly scrubBytesPerSecond: number;
  /**
   * The databases that always have a key index. Others get one when it is first needed, unless this is `none`.
   * Default: `auto`, which names none.
   */
  readonly keyIndex?: KeyIndexSetting;
  /** Open despite damage in the log or the manifest, skipping the unreadable parts and reporting each of them. */
  readonly salvage: boolean;
}

export type KeyIndexSetting = 'auto' | 'none' | readonly number[];

const MIB = 1024 * 1024;

export const DEFAULT_ENGINE_OPTIONS: EngineOptions = {
  segmentBytes: 32 * MIB,
  aheadBytes: 512 * 1024,
  syncEveryMs: 0,
  reserveBytes: 64 * MIB,
  memoryBytes: 512 * MIB,
  memtableBytes: 64 * MIB,
  logBytes: 512 * MIB,
  blockBytes: 4096,
  filterBitsPerKey: 10,
  codec: 1,
  bottomCodec: 1,
  tableBytes: 64 * MIB,
  tierRuns: 4,
  upperShare: 0.25,
  compactionBytesPerSecond: 64 * MIB,
  compactionThreads: 0,
  scrubBytesPerSecond: 1 * MIB,
  keyIndex: 'auto',
  salvage: false,
};
