/** Detects a checkpoint that was restored to the wrong place. */
import { MembershipError } from '@torc/ring/membership/enrol';
import { isCheckpoint } from '@torc/storage/maintenance/checkpoint';
import type { LogFilePorts } from '@torc/storage/commit-log/log-file';
import { manifestNumbers } from '@torc/storage/commit-log/names';
import { SAVED_CHECKPOINT_NAME_PATTERN } from './checkpoint-saver.ts';

/**
 * If the directory `backup` already exists, `cp -R save-N backup` creates `backup/save-N`. A node started on `backup`
 * would then silently use older data, or none.
 *
 * Throws a `MembershipError` if the data directory contains such a nested backup, and no node has run in the directory
 * yet.
 */
export function requireNoCheckpointInSubdirectory(ports: LogFilePorts): void {
  const names = ports.disk.list('');
  const nested = names.findLast((name) => SAVED_CHECKPOINT_NAME_PATTERN.test(name));
  if (nested === undefined || (manifestNumbers(names).length > 0 && !isCheckpoint(ports))) return;
  throw new MembershipError(
    `the directory contains another backup, ${nested}, which was copied into an existing directory: restore from ${nested} instead (a ring member also needs the identity file and the cluster directory), or move it away to start without it`,
  );
}
