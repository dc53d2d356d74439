/** The engine components and callbacks that flushes, compactions and the scrubber use. */
import { DamageError, DiskError, ExecutorError, Refusal } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { PendingKeyCountChange } from '../compaction/key-count-changes.ts';
import type { CompactionPlan } from '../compaction/planner.ts';
import type { TombstonePurgeRule } from '../compaction/purge-rule.ts';
import type { KeyRange } from '../key.ts';
import type { Manifest } from '../manifest/manifest.ts';
import type { MemtableSet } from '../memtable/memtable-set.ts';
import type { EngineOptions } from '../options.ts';
import type { TableMeta, TableSettings } from '../sstable/table-meta.ts';
import type { VersionSet } from '../version/version-set.ts';
import type { BackgroundJobControl } from './job-control.ts';

export interface BackgroundContext {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly probe: TestInstrumentationProbe;
  readonly options: EngineOptions;
  readonly manifest: Manifest;
  readonly memtables: MemtableSet;
  readonly versionSet: VersionSet;
  readonly control: BackgroundJobControl;
  readonly isClosed: () => boolean;
  readonly isFull: () => boolean;
  /** Returns the rule for dropping tombstones and expired values. Called at the start of each compaction step. */
  readonly purgeRule: () => TombstonePurgeRule | Promise<TombstonePurgeRule>;
  readonly changed: () => void;
  /**
   * Called after a compaction has dropped the expired values of `keys`. Updates each database's count of live keys, and
   * returns the changes. A key is not subtracted if it has a version newer than the compaction's inputs.
   */
  readonly dropped: (keys: readonly Uint8Array[], plan: CompactionPlan) => PendingKeyCountChange;
  /** Writes the name files of new tables, for the databases that have a key index. */
  readonly indexTables: (metas: readonly TableMeta[], pace: 'flush' | 'compaction') => Promise<void>;
  /** The size of all name files. */
  readonly indexBytes: () => number;
  /** Returns the key range of a table's block, or `undefined` if the table has no block at that offset. */
  readonly damagedRange: (table: number, offset: number) => KeyRange | undefined;
  /** Tracks a promise that is not awaited, so that an unexpected rejection is rethrown instead of being lost. */
  readonly inBackground: (work: Promise<void>) => void;
  readonly logSegment: () => number;
  /**
   * Lets other readers of the commit log, such as replication, copy the entries that they need from the segments
   * numbered below `floor`.
   */
  readonly archiveLog: (floor: number) => Promise<void>;
  /**
   * Returns the number of the oldest log segment to keep. The engine needs only the segments from `floor` on, but other
   * log readers, such as replication, may need older ones.
   */
  readonly firstKept: (floor: number) => number;
  /** Called when the log segments below `floor` are no longer needed. */
  readonly logFreed: (floor: number) => void;
  /** Called when a job ran out of disk space. */
  readonly full: (error: DiskError) => void;
  /** Called when a job failed, whether temporarily or permanently. */
  readonly failed: (error: Error) => void;
}

/** Whether background work failed because of the disk, the worker or a stopped engine, and not because of a bug. */
export function isStorageFailure(error: unknown): error is DiskError | DamageError | ExecutorError | Refusal {
  return [DiskError, DamageError, ExecutorError, Refusal].some((kind) => error instanceof kind);
}

export function tableSettingsOf({ options, manifest }: BackgroundContext, atBottom: boolean): TableSettings {
  const { hashKey0, hashKey1 } = manifest.contents;
  const { blockBytes, filterBitsPerKey } = options;
  return { blockBytes, filterBitsPerKey, codec: atBottom ? options.bottomCodec : options.codec, hashKey0, hashKey1 };
}
