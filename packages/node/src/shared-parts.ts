/** The dependencies that many components of a ring member have in common. `ring-compose.ts` supplies them. */
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { Random } from '@torc/base/ports/random';
import type { Engine } from '@torc/storage/engine';
import type { RingView } from './membership/ring-view.ts';
import type { Peers } from './peers/peers.ts';
import type { RecoveryStatus } from './store/recovery-status.ts';
import type { Deadlines } from './time/deadlines.ts';
import type { HybridTimestampSource } from './time/hybrid-timestamp-source.ts';

interface SharedParts {
  readonly clock: Clock;
  readonly probe: TestInstrumentationProbe;
  readonly random: Random;
  readonly engine: Engine;
  readonly stamps: HybridTimestampSource;
  readonly deadlines: Deadlines;
  readonly recoveryStatus: RecoveryStatus;
  readonly ring: RingView;
  readonly peers: Peers;
}

/** Selects the dependencies that a component uses, so that its tests need not supply the others. */
export type PickNodeDependencies<Name extends keyof SharedParts> = Pick<SharedParts, Name>;
