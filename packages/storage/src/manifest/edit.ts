/**
 * A version edit is the change that one flush, compaction step or range drop makes to the set of live tables. Each edit
 * is one frame of the manifest, and so is applied atomically.
 */
import type { CleanShutdownMarker } from '../commit-log/clean-shutdown-marker.ts';
import type { KeyRange } from '../key.ts';
import type { TableMeta } from '../sstable/table-meta.ts';

/**
 * A table and its place in the LSM tree. The tables of one rank form a run, which is sorted and has no overlaps. A
 * higher rank is newer, and rank 0 is the bottom run.
 */
export interface ManifestTable {
  readonly rank: number;
  readonly meta: TableMeta;
  /**
   * Key ranges in which this table's entries are ignored, sorted and disjoint. The entries in these ranges have either
   * been dropped, or been copied to the bottom level by a compaction.
   */
  readonly holes: readonly KeyRange[];
  /** Key ranges found to be damaged, sorted and disjoint. Reads in them fail instead of reporting an absent key. */
  readonly damaged: readonly KeyRange[];
}

export interface VersionEdit {
  /**
   * Tables to add. An entry replaces an existing table with the same number. This is how a table is moved to another
   * sorted run, or how key ranges in it are marked as ignored.
   */
  readonly put?: readonly ManifestTable[];
  /** Numbers of the tables to remove. */
  readonly removed?: readonly number[];
  /** Log segments below this number are no longer needed. */
  readonly logFloor?: number;
  /**
   * The values that the engine's state variables had when log segment `logFloor` began. They replace all state
   * variables of earlier edits.
   */
  readonly state?: ReadonlyMap<number, number>;
  /**
   * The position where the commit log ended at a clean shutdown. This field is ignored unless the edit also has
   * `state`. An edit that has `state` but omits this field clears the stored position.
   */
  readonly cleanEnd?: CleanShutdownMarker;
  /**
   * The number of keys that each database (bucket) had when log segment `logFloor` began. These counts replace all
   * counts from earlier edits.
   */
  readonly counts?: ReadonlyMap<number, number>;
  /** Amounts to add to each database's key count, to account for values that a compaction or a range drop removed. */
  readonly countChanges?: ReadonlyMap<number, number>;
  /** Table numbers below this are never assigned again. */
  readonly nextTable?: number;
}

/** The state that results from applying all edits of a manifest in order. */
export interface ManifestContents {
  /**
   * `hashKey0` and `hashKey1` are the two 32-bit halves of the secret seed for hashing keys (`key-hash.ts`). They are
   * chosen at random when the data directory is created.
   */
  readonly hashKey0: number;
  readonly hashKey1: number;
  readonly tables: ReadonlyMap<number, ManifestTable>;
  readonly logFloor: number;
  readonly state: ReadonlyMap<number, number>;
  /** The end of the log. Present only between a clean shutdown and the next startup. */
  readonly cleanEnd?: CleanShutdownMarker;
  readonly counts: ReadonlyMap<number, number>;
  readonly nextTable: number;
}
