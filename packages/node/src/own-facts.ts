/** The facts that a member gossips about itself. */
import type { Disk } from '@torc/base/ports/disk';
import type { Facts } from '@torc/cluster/gossip/messages';
import { freeBytesOf } from './free-bytes.ts';
import type { HorizonKeeper } from './replication/horizon-keeper.ts';
import type { LeaderRing } from './replication/leader-ring.ts';
import type { Router } from './routing/router.ts';
import type { Needs } from './shared-parts.ts';

/** Interval between measurements of load and free space. */
const MEASURE_MS = 5000;

export interface OwnFactsParts extends Needs<'clock' | 'ring'> {
  readonly disk: Disk;
  readonly leaders: LeaderRing;
  readonly router: Router;
  readonly horizon: HorizonKeeper;
  readonly formatNumber: number;
  readonly release: string | undefined;
}

export class OwnFacts {
  readonly #parts: OwnFactsParts;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #commands = 0;
  #commandsPerSecond = 0;
  #freeMiB = 0;

  constructor(parts: OwnFactsParts) {
    this.#parts = parts;
  }

  read(): Facts {
    const { clock, formatNumber, leaders, release = '', ring } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#measuredMs >= MEASURE_MS) this.#measure(nowMs);
    return {
      epoch: ring.epoch,
      formatNumber,
      release,
      commandsPerSecond: this.#commandsPerSecond,
      freeMiB: this.#freeMiB,
      hints: leaders.hintCount,
      ...this.#parts.horizon.facts(),
    };
  }

  #measure(nowMs: number): void {
    const { read, write } = this.#parts.router.counts.routes;
    const commands = [...Object.values(read), ...Object.values(write)].reduce((sum, count) => sum + count, 0);
    this.#commandsPerSecond = Math.round((1000 * (commands - this.#commands)) / (nowMs - this.#measuredMs));
    this.#commands = commands;
    this.#measuredMs = nowMs;
    const freeBytes = freeBytesOf(this.#parts.disk);
    if (freeBytes !== undefined) this.#freeMiB = Math.floor(freeBytes / 2 ** 20);
  }
}
