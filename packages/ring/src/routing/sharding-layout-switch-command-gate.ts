/**
 * Delays new commands while a database is about to switch its layout, because they would be routed by the old one. It
 * covers every database that shares partitions with that one, so that these partitions become idle.
 *
 * The pause only spares clients an error. A command that is routed by an outdated layout is rejected by its leader.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import { abandonedAfterMs } from '@torc/cluster/layout/attempt-timing';
import type { Partitions } from '../replication/partitions.ts';

/**
 * The time that the voters have to end an abandoned attempt. Commands then proceed, and are treated as in any partition
 * without a leader.
 */
const ABORT_MS = 1000;

interface Pause {
  readonly ended: Promise<undefined>;
  readonly timer: Timer;
  end(nothing: undefined): void;
}

export class ShardingLayoutSwitchCommandGate {
  /** The partitions at the last `update`. The gate needs no update while they are in use. */
  partitions: Partitions | undefined = undefined;
  readonly #clock: Clock;
  #pause: Pause | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts or ends the pause according to the partitions that are in use. */
  update(partitions: Partitions): void {
    if (partitions === this.partitions) return;
    const isSameAttempt = partitions.attempt?.epoch === this.partitions?.attempt?.epoch;
    this.partitions = partitions;
    if (isSameAttempt) return;
    this.#end();
    if (partitions.attempt === undefined) return;
    const { promise: ended, resolve: end } = Promise.withResolvers<undefined>();
    const maxPauseMs = abandonedAfterMs(partitions.attempt.timeoutMs) + ABORT_MS;
    this.#pause = { ended, end, timer: this.#clock.setTimer(maxPauseMs, () => this.#end()) };
  }

  /** Returns a promise for the end of the pause, if the database is paused. */
  of(db: number): Promise<undefined> | undefined {
    if (this.#pause === undefined) return undefined;
    const partition = this.partitions?.at(db, 0);
    return partition !== undefined && this.partitions?.isSwitching(partition) === true ? this.#pause.ended : undefined;
  }

  #end(): void {
    this.#pause?.timer.cancel();
    this.#pause?.end(undefined);
    this.#pause = undefined;
  }
}
