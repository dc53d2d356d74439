/** The facts that a member gossips about itself. */
import type { Disk } from '@torc/base/ports/disk';
import type { PublishedStatus } from '@torc/cluster/gossip/messages';
import { freeBytesOf } from './free-bytes.ts';
import type { TombstoneHorizon } from './replication/tombstone-horizon.ts';
import type { ReplicationHost } from './replication/replication-host.ts';
import type { Router } from './routing/router.ts';
import type { Dependencies } from './shared-parts.ts';

/** Interval between measurements of load and free space. */
const MEASURE_MS = 5000;

export interface PublishedStatusSourceParts extends Dependencies<'clock' | 'ring'> {
  readonly disk: Disk;
  readonly leaders: ReplicationHost;
  readonly router: Router;
  readonly horizon: TombstoneHorizon;
  readonly formatNumber: number;
  readonly release: string | undefined;
}

export class PublishedStatusSource {
  readonly #parts: PublishedStatusSourceParts;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #commands = 0;
  #commandsPerSecond = 0;
  #freeMiB = 0;

  constructor(parts: PublishedStatusSourceParts) {
    this.#parts = parts;
  }

  read(): PublishedStatus {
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
