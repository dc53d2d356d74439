/** The dependencies that many components of a ring member have in common. `compose.ts` supplies them. */
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { Random } from '@torc/base/ports/random';
import type { Engine } from '@torc/storage/engine';
import type { Deadlines } from '@torc/node/time/deadlines';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { RingView } from './membership/ring-view.ts';
import type { Peers } from './peers/peers.ts';
import type { RecoveryStatus } from './membership/recovery-status.ts';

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
