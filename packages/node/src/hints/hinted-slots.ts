/** Lists the slots in which this node has undelivered hints, so that a command across slots cannot overtake them. */
import { SLOT_COUNT } from '@torc/base/position';
import type { HintedHandoff } from '@torc/cluster/hints/hinted-handoff';
import type { Partitions } from '../replication/partitions.ts';
import type { SlotRanges } from '../request.ts';

export const ALL_SLOTS: SlotRanges = [[0, 2 ** 32 - 1]];

/** Considers the hints up to this serial number. */
export function hintedSlotsOf(
  hints: Pick<HintedHandoff, 'partitions' | 'areDelivered'>,
  partitions: Partitions,
  serial: number,
): SlotRanges {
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
