/** The parts of a node that its search indexes use. */
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { Engine } from '@torc/storage/engine';
import type { NodeLimits } from '../limits.ts';
import type { BackgroundWorkPacer } from '../pacing/background-work-pacer.ts';
import type { CommandScheduler } from '../scheduling/command-scheduler.ts';
import type { BackgroundWriter } from '../store/background-writer.ts';
import type { RecordStore } from '../store/record-store.ts';
import type { IndexCatalog } from './index-catalog.ts';

export interface IndexDeps {
  readonly ports: { readonly clock: Clock; readonly probe: TestInstrumentationProbe };
  readonly actor: number;
  readonly buckets: readonly { readonly db: number }[];
  readonly limits: NodeLimits;
  /** The clock that decides expiry. */
  readonly clock: { wallMs(): number };
  readonly engine: Engine;
  readonly pacer: BackgroundWorkPacer;
  readonly scheduler: CommandScheduler;
  readonly backgroundWriter: BackgroundWriter;
  readonly recordStore: RecordStore;
  readonly indexes: IndexCatalog;
}
