/** The facts that a member gossips about itself. */
import type { Disk } from '@torc/base/ports/disk';
import type { GossipedMemberStatus } from '@torc/cluster/gossip/messages';
import { freeDiskBytesOf } from '@torc/node/free-bytes';
import type { BackgroundWorkPacer } from '@torc/node/pacing/background-work-pacer';
import type { SlowMembers } from './membership/slow-members.ts';
import type { TombstoneHorizon } from './replication/tombstone-horizon.ts';
import type { ReplicationHost } from './replication/replication-host.ts';
import type { Router } from './routing/router.ts';
import type { PickNodeDependencies } from './shared-parts.ts';

/** Interval between measurements of load and free space. */
const MEASURE_MS = 5000;

export interface GossipedNodeStatusSourceDeps extends PickNodeDependencies<'clock' | 'ring'> {
  readonly disk: Disk;
  readonly leaders: ReplicationHost;
  readonly router: Router;
  readonly pacer: Pick<BackgroundWorkPacer, 'moveAllowance'>;
  readonly horizon: TombstoneHorizon;
  readonly slowMembers: Pick<SlowMembers, 'round'>;
  readonly formatNumber: number;
  readonly release: string | undefined;
}

export class GossipedNodeStatusSource {
  readonly #deps: GossipedNodeStatusSourceDeps;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #commands = 0;
  #commandsPerSecond = 0;
  #freeMiB = 0;

  constructor(deps: GossipedNodeStatusSourceDeps) {
    this.#deps = deps;
  }

  read(): GossipedMemberStatus {
    const { clock, formatNumber, leaders, pacer, release = '', ring } = this.#deps;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#measuredMs >= MEASURE_MS) this.#measure(nowMs);
    const slowness = this.#deps.slowMembers.round();
    return {
      epoch: ring.epoch,
      formatNumber,
      release,
      commandsPerSecond: this.#commandsPerSecond,
      freeMiB: this.#freeMiB,
      hints: leaders.hintCount,
      throttlePercent: Math.round(100 * (1 - pacer.moveAllowance)),
      ...this.#deps.horizon.facts(),
      ...(slowness && { slowness }),
    };
  }

  #measure(nowMs: number): void {
    const { read, write } = this.#deps.router.counts.routes;
    const commands = [...Object.values(read), ...Object.values(write)].reduce((sum, count) => sum + count, 0);
    this.#commandsPerSecond = Math.round((1000 * (commands - this.#commands)) / (nowMs - this.#measuredMs));
    this.#commands = commands;
    this.#measuredMs = nowMs;
    const freeBytes = freeDiskBytesOf(this.#deps.disk);
    if (freeBytes !== undefined) this.#freeMiB = Math.floor(freeBytes / 2 ** 20);
  }
}
