/** A member's answer to the node that moves replicas: its room, and the partitions that it serves as their leader. */
import { DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { reserveBytes } from '@torc/cluster/moves/change-plan';
import type { Room } from '@torc/cluster/moves/next-steps';
import type { Engine } from '@torc/storage/engine';
import type { LeaderRing } from '../replication/leader-ring.ts';
import { type Answer, refused } from '../peers/peer-request.ts';

export interface SurveyParts {
  readonly disk: Pick<Disk, 'freeBytes'>;
  readonly engine: Engine;
  readonly leaders: Pick<LeaderRing, 'hintCount' | 'trusted'>;
}

export function answerSurvey(parts: SurveyParts, partitions: readonly number[]): Answer {
  const maintenance = parts.leaders.trusted?.maintenance;
  if (maintenance === undefined) return refused('rebuilding', 'this node does not trust its disk yet');
  const served = partitions.flatMap((partition) => {
    const report = maintenance.servedOf(partition);
    return report === undefined ? [] : [{ partition, ...report }];
  });
  return { kind: 'surveyed', room: roomOf(parts), hasOldCopies: maintenance.hasOldCopies, served };
}

function roomOf({ disk, engine }: SurveyParts): Room {
  if (engine.isFull) return 'none';
  try {
    return disk.freeBytes() >= reserveBytes(engine.parts.shelf.liveBytes) ? 'enough' : 'little';
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return 'little';
  }
}
