/**
 * Limits the time that a member spends on forwarded commands and hints in one event-loop turn. A member is silent
 * during a turn, so a long one looks like a failure, which causes elections and further hints.
 *
 * All kinds of work share one budget. Each kind also has a minimum, so that the kind which comes first in a turn cannot
 * starve the others.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';

export type PeerWorkKind = 'forwarded' | 'merges' | 'leaderless';

/** The time budget per turn, shared by all kinds of work. */
const TURN_MS = 100;

/** The time guaranteed to each kind. Budgeted work thus takes about 180 ms at most, below the leader timeout. */
const MIN_KIND_MS = 40;

export class PeerWorkBudget {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #turnMs: number;
  readonly #spentMs: Record<PeerWorkKind, number> = { forwarded: 0, merges: 0, leaderless: 0 };

  constructor(clock: Pick<Clock, 'monotonicMs'>, probe: TestInstrumentationProbe) {
    this.#clock = clock;
    this.#turnMs = probe.planted('routed-requests-unlimited') ? Infinity : TURN_MS;
  }

  allows(kind: PeerWorkKind): boolean {
    const { forwarded, merges, leaderless } = this.#spentMs;
    return forwarded + merges + leaderless < this.#turnMs || this.#spentMs[kind] < MIN_KIND_MS;
  }

  /** Counts work that the caller has timed itself. */
  charge(kind: PeerWorkKind, elapsedMs: number): void {
    this.#spentMs[kind] += elapsedMs;
  }

  /** Runs and counts `work`, or returns false if it must wait for the next turn. */
  attempt(kind: PeerWorkKind, work: () => void): boolean {
    if (!this.allows(kind)) return false;
    const beganMs = this.#clock.monotonicMs();
    work();
    this.charge(kind, this.#clock.monotonicMs() - beganMs);
    return true;
  }

  /** Must be called at most once in a turn. */
  renew(): void {
    this.#spentMs.forwarded = 0;
    this.#spentMs.merges = 0;
    this.#spentMs.leaderless = 0;
  }
}
