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

/** The planned shares no longer exist, because a database has changed its layout. */
export class LayoutChanged extends BackupError {
  override readonly name = 'LayoutChanged';
}

/** The ring has begun to run commands across slots, so its shares can no longer be copied one by one. */
export class NeedsJointSnapshot extends BackupError {
  override readonly name = 'NeedsJointSnapshot';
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
  override readonly name = 'PartitionChangedError';
}
