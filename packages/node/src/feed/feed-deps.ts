/** The parts of a node that its change feeds use. */
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { Random } from '@torc/base/ports/random';
import type { Engine } from '@torc/storage/engine';
import type { Waiters } from '../blocking/waiters.ts';
import type { ClientWaits } from '../blocking/waits.ts';
import type { BackgroundWorkPacer } from '../pacing/background-work-pacer.ts';
import type { BackgroundWriter } from '../store/background-writer.ts';
import type { KeyWriteSignal } from '../store/key-write-signal.ts';
import type { RunningCommand } from '../store/running-command.ts';

export interface FeedDeps {
  readonly ports: { readonly clock: Clock; readonly probe: TestInstrumentationProbe };
  readonly random: Random;
  readonly buckets: readonly { readonly db: number }[];
  /** The clock that decides expiry. */
  readonly clock: { wallMs(): number };
  readonly stamps: { readonly last: number };
  readonly engine: Engine;
  readonly pacer: BackgroundWorkPacer;
  readonly backgroundWriter: BackgroundWriter;
  readonly waiters: Waiters;
  readonly waits: ClientWaits;
  readonly recordStore: { readonly keyWrites: KeyWriteSignal; readonly running: RunningCommand };
}
