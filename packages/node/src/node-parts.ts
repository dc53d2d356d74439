/** The local parts of a node, which exist with or without a ring. `compose.ts` builds them. */
import type { Advice } from '@torc/base/advice';
import type { Clock } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { Engine } from '@torc/storage/engine';
import type { Waiters } from './blocking/waiters.ts';
import type { ClientWaits } from './blocking/waits.ts';
import type { Bucket } from './bucket.ts';
import type { PageGarbageCollector } from './collector/collector.ts';
import type { FlushedRecordCollector } from './collector/flushed-record-collector.ts';
import type { MultiSlotUsageRecord } from './usage/multi-slot-usage-record.ts';
import type { ChangeFeeds } from './feed/change-feeds.ts';
import type { Evictor } from './eviction/evictor.ts';
import type { DefaultLevels } from './levels/default-levels.ts';
import type { IndexCatalog } from './search/index-catalog.ts';
import type { SearchIndexes } from './search/search-indexes.ts';
import type { ExpirySweep } from './expiry/expiry-sweep.ts';
import type { NodeLimits } from './limits.ts';
import type { WorkMemory } from './memory/work-memory.ts';
import type { BackgroundWorkPacer } from './pacing/background-work-pacer.ts';
import type { Broker } from './pubsub/broker.ts';
import type { BackgroundWriter } from './store/background-writer.ts';
import type { ExpiredValueTombstoneWriter } from './store/expired-value-tombstone-writer.ts';
import type { FlushMarkWriter } from './store/flush-mark-writer.ts';
import type { KeyLocks } from './store/key-locks.ts';
import type { CommandScheduler } from './scheduling/command-scheduler.ts';
import type { TurnBudget } from './scheduling/turn-budget.ts';
import type { Keyspace } from './store/keyspace.ts';
import type { RecordStore } from './store/record-store.ts';
import type { ExpiryClock } from './time/expiry-clock.ts';
import type { HybridTimestampSource } from './time/hybrid-timestamp-source.ts';
import type { KeyChanges } from './tracking/key-changes.ts';

/**
 * Receives the storage engine's events about commit log batches. Each event is delivered after the node itself has
 * handled it.
 */
export interface CommitLogBatchListener {
  durable(batch: number): void;
  refused(batch: number): void;
  stopped(error: Error): void;
  /**
   * Called when a ring member loses leadership. Unacknowledged writes in log batches numbered higher than `above` may
   * then be rolled back.
   */
  abandoned?(above: number): void;
}

export interface NodeIdentity {
  /**
   * The node's numeric id, assigned once and never reused. Together with a timestamp, it identifies each write of this
   * node.
   */
  readonly actor: number;
  readonly boot: number;
}

export interface NodeParts {
  readonly ports: {
    readonly clock: Clock;
    readonly disk: Pick<Disk, 'freeBytes'>;
    readonly probe: TestInstrumentationProbe;
  };
  readonly clock: ExpiryClock;
  readonly engine: Engine;
  readonly pacer: BackgroundWorkPacer;
  readonly recordStore: RecordStore;
  readonly expirer: ExpiredValueTombstoneWriter;
  readonly backgroundWriter: BackgroundWriter;
  readonly sweep: ExpirySweep;
  readonly collector: PageGarbageCollector;
  readonly flushMarkWriter: FlushMarkWriter;
  readonly flushCollector: FlushedRecordCollector;
  readonly feeds: ChangeFeeds;
  readonly evictor: Evictor;
  readonly levels: DefaultLevels;
  readonly indexes: IndexCatalog;
  readonly search: SearchIndexes;
  readonly broker: Broker;
  readonly keyChanges: KeyChanges;
  readonly stamps: HybridTimestampSource;
  readonly keyspace: Keyspace;
  readonly keyLocks: KeyLocks;
  readonly workMemory: WorkMemory;
  readonly turnBudget: TurnBudget;
  readonly scheduler: CommandScheduler;
  readonly waiters: Waiters;
  readonly waits: ClientWaits;
  readonly uses: MultiSlotUsageRecord;
  readonly identity: NodeIdentity;
  readonly limits: NodeLimits;
  readonly advice: Advice;
  readonly buckets: readonly Bucket[];
}
