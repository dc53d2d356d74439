/** The answer to TORC.HOT. The names of the fields are published. */
import { positionOf } from '@torc/base/position';
import { partitionHeat } from '@torc/node/balancing/heat-meter';
import type { AdminCall } from '../server-info.ts';
import { shownKey } from './sampled-keys.ts';

/** Of the commands that clients have sent to one node in the last seconds. All figures are a second. */
export interface HeatReport {
  readonly commands: number;
  /** The hottest first. Empty on a lone node. */
  readonly partitions: readonly {
    readonly partition: number;
    readonly writes: number;
    /** Through the leader, and from any copy. */
    readonly reads: number;
    readonly copyReads: number;
    /** The node that is to lead it because of its heat. */
    readonly steeredTo?: string | undefined;
  }[];
  /** The hottest first, of those that the user may read. */
  readonly keys: readonly {
    readonly db: number;
    readonly hex: string;
    readonly partition?: number | undefined;
    readonly accesses: number;
  }[];
}

export function heatReport(call: AdminCall): HeatReport {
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
      const shown = shownKey(name, call);
      if (shown === undefined) return [];
      const { db, key } = shown;
      const partition = host?.leaders.partitionAt(db, positionOf(key, 0, key.length));
      return [{ db, hex: key.toString('hex'), partition, accesses: tenths(perSecond) }];
    }),
  };
}

function tenths(value: number): number {
  return Math.round(10 * value) / 10;
}
