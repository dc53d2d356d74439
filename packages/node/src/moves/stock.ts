/** A member's answer before and during a change of members: its bytes, and whether it may go. */
import { DiskError } from '@torc/base/errors';
import { leaverOf, openChanges } from '@torc/cluster/moves/open-changes';
import type { Stock } from '@torc/wire/peer/move-messages';
import type { RingView } from '../membership/ring-view.ts';
import { type Answer, refused } from '../peers/peer-request.ts';
import type { SurveyParts } from './survey.ts';

export type StockAnswer = Omit<Stock, 'id' | 'stamp'>;

export interface StockParts extends SurveyParts {
  readonly ring: RingView;
}

/** `hasDrained`: it has been draining for long enough. */
export function answerStock(parts: StockParts, partitions: readonly number[], hasDrained: boolean): Answer {
  const { engine, leaders } = parts;
  const maintenance = leaders.trusted?.maintenance;
  if (maintenance === undefined) return refused('rebuilding', 'this node does not trust its disk yet');
  const reached = partitions.flatMap((partition) => {
    const report = maintenance.reportOf(partition);
    return report?.state === 'whole' ? [{ partition, placement: report.position.term.placement }] : [];
  });
  const storedBytes = engine.parts.shelf.liveBytes + engine.parts.memtables.usedBytes;
  const drainedFor = hasDrained && leaders.hintCount === 0 ? leavingChange(parts.ring) : 0;
  return { kind: 'stock', storedBytes, freeBytes: freeBytesOf(parts), drainedFor, reached };
}

/** The change names the promise: after a cancel the member takes hints again, and a late answer must not remove it. */
function leavingChange(ring: RingView): number {
  return openChanges(ring.topology).find((change) => leaverOf(ring.topology, change)?.actor === ring.actor)?.id ?? 0;
}

function freeBytesOf({ disk, engine }: StockParts): number {
  try {
    return engine.isFull ? 0 : Math.floor(Math.min(Math.max(disk.freeBytes(), 0), Number.MAX_SAFE_INTEGER));
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return 0;
  }
}
