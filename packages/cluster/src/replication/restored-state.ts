/**
 * Computes the persisted replication state of a replica that was restored from a backup.
 *
 * Normally a log position identifies a replica's contents. That no longer holds after a restore, because members are
 * backed up at different moments. One backup may contain commits and votes that a majority of the restored replicas has
 * forgotten. Therefore:
 *
 * 1. A restored replica has no log position. Its state is `old`, and its records are merged with those of the other
 *    replicas where they differ (`restored-replica-merger.ts`).
 * 2. Its Raft term is advanced by a large amount, so that no log position from before the restore is used again.
 */
import { type ReplicaDataStatus, tombstonePurgeHorizonOf, type PersistedPartitionState } from './persisted-state.ts';
import { RESTORED_REPLICA_STATE } from './replica.ts';

/**
 * The number of Raft terms that a replica skips after it is restored from a backup. It is far more than the number of
 * elections that a partition can have between the backups of its different members.
 */
const SKIPPED_TERMS = 2 ** 20;

/**
 * Maps a replica's state in a backup to its state after the restore. A `damaged` replica can vote only by comparing log
 * positions, and a restore discards those. It therefore becomes `empty`, a state in which it does not vote.
 */
const RESTORED_STATE: Readonly<Record<ReplicaDataStatus, ReplicaDataStatus>> = {
  whole: 'old',
  old: 'old',
  behind: 'behind',
  damaged: 'empty',
  empty: 'empty',
};

export function partitionStateAfterBackupRestore({ promised, copy }: PersistedPartitionState): PersistedPartitionState {
  // Advance the term's election count to a multiple of `SKIPPED_TERMS`, so that all restored replicas get the same
  // term. Otherwise a replica that starts late could have a higher term and depose the leader.
  const count = (Math.floor(promised.count / SKIPPED_TERMS) + 2) * SKIPPED_TERMS;
  return {
    promised: { ...promised, count },
    copy: { ...RESTORED_REPLICA_STATE, state: RESTORED_STATE[copy.state], horizon: tombstonePurgeHorizonOf(copy) },
  };
}
