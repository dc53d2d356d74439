/** The services of the fault injector that faults with several steps use. */
import type { ClusterWorld } from '../cluster-world.ts';
import type { Fault } from '../fault-plan.ts';
import type { SimMember } from '../sim-member.ts';

export interface EpisodeHost {
  readonly world: ClusterWorld;
  /** Adds a fault to the run's totals. Call it only once the fault has had its effect. */
  count(fault: Fault): void;
  /** Keeps a fault active for its duration or until the run heals, and then calls `end`. */
  hold(fault: Fault, end: () => void): void;
  isHealed(): boolean;
  /** Whether no fault is being held. */
  isQuiet(): boolean;
  /** Whether this held fault is the only one, and no other has begun or ended after the time `sinceMs`. */
  isAloneSince(fault: Fault, sinceMs: number): boolean;
  /** Gives the ring time to reconnect before its availability is checked again. */
  unsettle(): void;
  /** Runs further clients until `isOver`, or until the run heals. Most of their requests go to `targets`. */
  runClients(targets: readonly SimMember[], isOver: () => boolean): void;
  reportViolation(what: string): void;
}

/** Runs further clients for a fixed time. */
export function runClientsFor(host: EpisodeHost, targets: readonly SimMember[], durationMs: number): void {
  const { scheduler } = host.world;
  const untilMs = scheduler.nowMs() + durationMs;
  host.runClients(targets, () => scheduler.nowMs() >= untilMs);
}
