/** Placements as Redis Cluster clients understand them: ranges of slots, and who holds each. */
import { SLOT_COUNT } from '@torc/base/position';
import { classOf, type Topology } from '@torc/cluster/topology/topology';

export interface SlotRange {
  readonly from: number;
  /** The last one of the range. */
  readonly to: number;
  /** The actors of its counted replicas. The first takes what clients send to a master. */
  readonly replicas: readonly number[];
}

/**
 * All slots of a bucket, neighbours with the same replicas taken together. Replicas that are down stand behind the
 * others.
 */
export function slotRanges(topology: Topology, db: number, isDown: (actor: number) => boolean): readonly SlotRange[] {
  const bucket = topology.buckets.find((one) => one.db === db);
  if (bucket === undefined) return [];
  const { placements } = classOf(topology, bucket.placementClass);
  const perPartition = SLOT_COUNT / placements.length;
  const ranges: SlotRange[] = [];
  for (const [partition, placement] of placements.entries()) {
    const actors = placement.replicas.filter(({ counted }) => counted).map(({ actor }) => actor);
    const replicas = [...actors.filter((actor) => !isDown(actor)), ...actors.filter(isDown)];
    const from = partition * perPartition;
    const to = from + perPartition - 1;
    const last = ranges.at(-1);
    if (last !== undefined && last.replicas.join() === replicas.join()) ranges[ranges.length - 1] = { ...last, to };
    else ranges.push({ from, to, replicas });
  }
  return ranges;
}
