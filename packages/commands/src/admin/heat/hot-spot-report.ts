/** The reply of TORC.HOT. Field names are public API. */
import { ringPositionOf } from '@torc/base/position';
import { partitionHeat } from '@torc/control/balancing/heat-meter';
import type { AdminCall } from '../admin-server.ts';
import { parseHotKeyIfUserMayReadIt } from './sampled-keys.ts';

/** The load from one node's clients in the last few seconds. All rates are per second. */
export interface HotSpotReport {
  readonly commands: number;
  /** The partitions with the most load, hottest first. Empty on a standalone node. */
  readonly partitions: readonly {
    readonly partition: number;
    readonly writes: number;
    /**
     * `reads` is the rate of reads served by the partition leader. `copyReads` is the rate of reads that any replica is
     * allowed to serve.
     */
    readonly reads: number;
    readonly copyReads: number;
    /** The node that load balancing has chosen as this partition's leader, if any. */
    readonly steeredTo?: string | undefined;
  }[];
  /** Hottest first. Only keys that the user may read are included. */
  readonly keys: readonly {
    readonly db: number;
    readonly hex: string;
    readonly partition?: number | undefined;
    readonly accesses: number;
  }[];
}

export function hotSpotReport(call: AdminCall): HotSpotReport {
  const { ringHost: host, server } = call;
  const { clock, meter } = server.stats.sampler;
  const nowMs = clock.monotonicMs();
  const partitions = host === undefined ? [] : partitionHeat(meter.slots(nowMs), host.leaders);
  return {
    commands: tenths(meter.commandsPerSecond(nowMs)),
    partitions: partitions.map(({ partition, write, read, copy }) => ({
      partition,
      writes: tenths(write),
      reads: tenths(read),
      copyReads: tenths(copy),
      steeredTo: host?.ring.steeredTo(partition),
    })),
    keys: meter.keys(nowMs).flatMap(({ name, perSecond }) => {
      const shown = parseHotKeyIfUserMayReadIt(name, call);
      if (shown === undefined) return [];
      const { db, key } = shown;
      const partition = host?.leaders.partitionAt(db, ringPositionOf(key, 0, key.length));
      return [{ db, hex: key.toHex(), partition, accesses: tenths(perSecond) }];
    }),
  };
}

function tenths(value: number): number {
  return Math.round(10 * value) / 10;
}
