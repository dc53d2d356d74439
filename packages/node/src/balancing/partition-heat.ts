/** The heat of slots, added up by partition. */
import { SLOT_COUNT } from '@torc/base/position';
import type { LeaderApi } from '../request.ts';
import type { Heat, SlotHeat } from './heat-meter.ts';

export interface PartitionHeat extends Heat {
  readonly partition: number;
}

/** The hottest first. */
export function partitionHeat(slots: Iterable<SlotHeat>, leaders: Pick<LeaderApi, 'partitionAt'>): PartitionHeat[] {
  const sums = new Map<number, PartitionHeat>();
  for (const { db, slot, write, read, copy } of slots) {
    const partition = leaders.partitionAt(db, slot * (2 ** 32 / SLOT_COUNT));
    if (partition === undefined) continue;
    let sum = sums.get(partition);
    if (sum === undefined) sums.set(partition, (sum = { partition, write: 0, read: 0, copy: 0 }));
    sum.write += write;
    sum.read += read;
    sum.copy += copy;
  }
  const total = ({ write, read, copy }: Heat): number => write + read + copy;
  return [...sums.values()].sort((a, b) => total(b) - total(a) || a.partition - b.partition);
}
