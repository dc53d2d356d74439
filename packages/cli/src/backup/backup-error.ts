/** The expected failures of `torc backup`. Their messages are shown to the user. */

export class BackupError extends Error {
  override readonly name: string = 'BackupError';
}

/** A file of a backup is missing or damaged. */
export class DamagedBackup extends BackupError {
  override readonly name = 'DamagedBackup';
}

/** A retention rule of the target forbids deleting or replacing a file for now. */
export class LockedFile extends BackupError {
  override readonly name = 'LockedFile';
}

/** The target rejects writes, because a budget is full and nothing can be evicted. */
export class FullBudget extends BackupError {
  override readonly name = 'FullBudget';
}

/** A request failed for a reason that may pass, such as a failover. */
export class TransientBackupError extends BackupError {
  override readonly name: string = 'TransientBackupError';
}

/** A leader's partition is not the one that the plan named. */
export class PartitionChangedError extends TransientBackupError {
  override readonly name: string = 'PartitionChangedError';
}

/** The plan came from a member of release 0.6, but the ring's shares can no longer be copied one by one. */
export class NeedsJointSnapshot extends PartitionChangedError {
  override readonly name = 'NeedsJointSnapshot';
}

/** A change feed is off, or no longer has the changes after a cursor. */
export class LostFeed extends TransientBackupError {
  override readonly name = 'LostFeed';
}

/** The location belongs to another store. */
export class WrongStore extends BackupError {
  override readonly name = 'WrongStore';
}
