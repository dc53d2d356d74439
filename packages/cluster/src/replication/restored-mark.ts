/**
 * The mark of a replica that was restored from a backup.
 *
 * Log positions identify records only while no replica goes back in time. Backups of different members are taken at
 * different moments, so a majority may have forgotten commits and promises that another backup still has. Therefore:
 *
 * 1. A restored copy has no position. It is an old copy: compared by digest, and merged by record rules where it differs
 *    (`old-copies.ts`).
 * 2. Its terms skip ahead, so that no term, and with it no frame number, from before the restore is used again.
 */
import { type CopyState, horizonOf, type PartitionMark } from './marks.ts';
import { OLD_COPY } from './replica.ts';

/** Far more elections than one partition has while the backups of a ring are taken. */
const SKIPPED_TERMS = 2 ** 20;

/** A damaged copy votes by its position, so without one it has no vote. */
const RESTORED_STATE: Readonly<Record<CopyState, CopyState>> = {
  whole: 'old',
  old: 'old',
  behind: 'behind',
  damaged: 'empty',
  empty: 'empty',
};

export function restoredMark({ promised, copy }: PartitionMark): PartitionMark {
  // Rounding gives all replicas the same count, so one that starts late does not depose the leader.
  const count = (Math.floor(promised.count / SKIPPED_TERMS) + 2) * SKIPPED_TERMS;
  return {
    promised: { ...promised, count },
    copy: { ...OLD_COPY, state: RESTORED_STATE[copy.state], horizon: horizonOf(copy) },
  };
}
