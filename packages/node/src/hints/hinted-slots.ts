/** Lists the slots in which this node has undelivered hints, so that a command across slots cannot overtake them. */
import { SLOT_COUNT } from '@torc/base/position';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { SlotRanges } from '../request.ts';

const ALL_SLOTS: SlotRanges = [[0, 2 ** 32 - 1]];

/** Considers the hints up to this serial number. All slots count as hinted while the hints cannot be examined. */
export function hintedSlotsOf({ leadership, partitions, hintCount }: ReplicationHost, serial: number): SlotRanges {
  if (leadership === undefined) return hintCount === 0 ? [] : ALL_SLOTS;
  const { hints } = leadership;
  const waiting = [...hints.partitions].filter((one) => !hints.areDelivered(one, serial)).sort((a, b) => a - b);
  const ranges: [number, number][] = [];
  for (const db of waiting.length === 0 ? [] : partitions.databases) {
    for (const partition of waiting.filter((one) => partitions.spans(one, db))) {
      const [first, last] = partitions.slotsOf(partition).map((slot) => db * SLOT_COUNT + slot) as [number, number];
      const previous = ranges.at(-1);
      if (previous?.[1] === first - 1) previous[1] = last;
      else ranges.push([first, last]);
    }
  }
  return ranges;
}
