/**
 * Updates the per-database key counts when a compaction drops expired values. Only a key's newest version is counted.
 * Dropping a version therefore lowers the count only if no memtable or newer sorted run has the key.
 */
import { EngineKey } from '../key.ts';
import { engineKeyHash } from '../key-hash.ts';
import type { Manifest } from '../manifest/manifest.ts';
import type { MemtableSet, RefCountedMemtable } from '../memtable/memtable-set.ts';
import type { BlockStore } from '../read/block-store.ts';
import { CURSOR_NEEDS_DISK_READ, KEY_NOT_IN_TABLE, TableLookup } from '../sstable/table-lookup.ts';
import type { LiveKeyCounts } from '../live-key-counts.ts';
import type { SlotKeyCounts } from '../slot-key-counts.ts';
import type { VersionSet } from '../version/version-set.ts';
import { isKeyInRanges, findTableForKey, type SortedRun } from '../version/version.ts';
import type { RecordCache } from '../cache/record-cache.ts';
import type { WriteBarrierDuringKeyRemoval } from './write-barrier-during-key-removal.ts';
import type { CompactionPlan } from './planner.ts';

export interface KeyCountChangeDeps {
  readonly memtables: MemtableSet;
  readonly versionSet: VersionSet;
  readonly blocks: BlockStore;
  readonly counts: LiveKeyCounts;
  readonly slotCounts: SlotKeyCounts;
  readonly records: RecordCache;
  readonly dropping: WriteBarrierDuringKeyRemoval;
  readonly manifest: Manifest;
}

/**
 * A provisional change to the per-database key counts, for the expired values that a compaction dropped. It becomes
 * final when the compaction's manifest edit is durable.
 */
export interface PendingKeyCountChange {
  /** Maps each database (bucket) to the change in its number of keys. */
  readonly changes: ReadonlyMap<number, number>;
  /**
   * Call when the compaction's manifest edit has been made durable and applied, or has definitely failed. Writes to the
   * dropped keys are blocked until this call.
   */
  end(isDurable: boolean): void;
  /**
   * Reports that it is unknown whether the compaction's manifest edit is durable. In that case, call this method
   * instead of `end`.
   */
  fail(): void;
}

/**
 * Subtracts the expired values that a compaction dropped from the per-database key counts. The commit log must have no
 * uncommitted batch of writes at the time of the call, because such a batch could still be rolled back.
 */
export function subtractExpiredKeysFromCounts(
  keys: readonly Uint8Array[],
  plan: CompactionPlan,
  deps: KeyCountChangeDeps,
): PendingKeyCountChange {
  const changes = new Map<number, number>();
  const oldest = plan.inputs[0]?.rank ?? 0;
  const newer = deps.versionSet.current.runs.filter(({ rank }) => rank > oldest);
  for (const bytes of keys) {
    const key = keyOf(bytes, deps);
    if (!isInNewerData(key, newer, deps)) changes.set(key.bucket, (changes.get(key.bucket) ?? 0) - 1);
  }
  adjustKeyCounts(changes, 1, deps);
  deps.dropping.begin(keys);
  return {
    changes,
    end: (isDurable) => {
      if (!isDurable) adjustKeyCounts(changes, -1, deps);
      // Evict the dropped values from the record cache. Otherwise a later write would find one there, and count as an
      // overwrite instead of an insert.
      for (const bytes of isDurable ? keys : []) {
        const key = keyOf(bytes, deps);
        deps.records.remove(key, key.hash);
        deps.slotCounts.forgetKey(bytes);
      }
      deps.dropping.end();
    },
    fail: () => deps.dropping.fail(),
  };
}

/**
 * Adjusts the per-database key counts by `changes` multiplied by `times`. Both the current counts and the copies saved
 * with each frozen memtable are adjusted.
 */
export function adjustKeyCounts(
  changes: ReadonlyMap<number, number>,
  times: number,
  { counts, memtables }: KeyCountChangeDeps,
): void {
  for (const [bucket, by] of changes) {
    counts.add(bucket, times * by);
    for (const { frozenAt } of memtables.frozen) {
      frozenAt?.counts.set(bucket, (frozenAt.counts.get(bucket) ?? 0) + times * by);
    }
  }
}

function keyOf(bytes: Uint8Array, { manifest }: KeyCountChangeDeps): EngineKey {
  const key = new EngineKey().pointAtEncoded(bytes, 0, bytes.length);
  key.hash = engineKeyHash(bytes, 0, bytes.length, manifest.contents);
  return key;
}

/** Whether the key is in a memtable, or in a sorted run newer than the run numbered `rank`. Higher ranks are newer. */
export function hasNewerVersion(bytes: Uint8Array, deps: KeyCountChangeDeps, rank: number): boolean {
  const newer = deps.versionSet.current.runs.filter((run) => run.rank > rank);
  return isInNewerData(keyOf(bytes, deps), newer, deps);
}

export function isInMemtables(
  bytes: Uint8Array,
  held: readonly RefCountedMemtable[],
  deps: KeyCountChangeDeps,
): boolean {
  const key = keyOf(bytes, deps);
  return held.some(({ memtable }) => memtable.find(key) !== 0);
}

function isInNewerData(key: EngineKey, newer: readonly SortedRun[], deps: KeyCountChangeDeps): boolean {
  const { memtables } = deps;
  if (memtables.active.memtable.find(key) !== 0) return true;
  if (memtables.frozen.some(({ memtable }) => memtable.find(key) !== 0)) return true;
  return newer.some((run) => isInRun(run, key.bytes, key.hash, deps.blocks));
}

/**
 * Whether a sorted run contains the key. It may block on disk reads, which are normally of the run's Bloom filter
 * blocks only.
 */
function isInRun(run: SortedRun, bytes: Uint8Array, hash: number, blocks: BlockStore): boolean {
  const live = findTableForKey(run, bytes, 0, bytes.length);
  if (live === undefined || isKeyInRanges(live.placed.holes, bytes, 0, bytes.length)) return false;
  const lookup = new TableLookup().pointAt(bytes, 0, bytes.length, hash);
  const find = (): number => live.table.find(lookup, blocks);
  const code = find();
  return (code === CURSOR_NEEDS_DISK_READ ? blocks.loadUntilAnswered(lookup, find) : code) !== KEY_NOT_IN_TABLE;
}
