/** The parts of a node that eviction uses. Each of its classes selects those that it needs. */
import type { Advice } from '@torc/base/advice';
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { Random } from '@torc/base/ports/random';
import type { Engine } from '@torc/storage/engine';
import type { Bucket } from '../bucket.ts';
import type { BackgroundWorkPacer } from '../pacing/background-work-pacer.ts';
import type { BackgroundWriter } from '../store/background-writer.ts';
import type { ExpiredValueTombstoneWriter } from '../store/expired-value-tombstone-writer.ts';
import type { RecordStore } from '../store/record-store.ts';
import type { ExpiryClock } from '../time/expiry-clock.ts';

export interface EvictionParts {
  readonly ports: { readonly clock: Clock; readonly probe: TestInstrumentationProbe };
  readonly random: Random;
  readonly actor: number;
  readonly buckets: readonly Bucket[];
  readonly advice: Advice;
  readonly clock: ExpiryClock;
  readonly engine: Engine;
  readonly pacer: BackgroundWorkPacer;
  readonly recordStore: RecordStore;
  readonly expirer: ExpiredValueTombstoneWriter;
  readonly backgroundWriter: BackgroundWriter;
  readonly collector: { readonly isIdle: boolean };
}
