/**
 * `cp -R save-N backup` puts the copy inside `backup` if that directory exists. Restored, such a backup would start with
 * the older data around the copy, or with none, and nothing would show it.
 */
import { MembershipError } from '@torc/node/membership/enrol';
import { isCheckpoint } from '@torc/storage/care/checkpoint';
import type { FilePorts } from '@torc/storage/commit-log/log-file';
import { manifestNumbers } from '@torc/storage/commit-log/names';
import { SAVE_NAME } from './saves.ts';

/** Throws a `MembershipError` for a directory with a nested copy, unless a node has already run in it. */
export function requireNoNestedSave(ports: FilePorts): void {
  const names = ports.disk.list('');
  const nested = names.findLast((name) => SAVE_NAME.test(name));
  if (nested === undefined || (manifestNumbers(names).length > 0 && !isCheckpoint(ports))) return;
  throw new MembershipError(
    `it contains another backup, ${nested}, which was copied into an existing directory: restore from ${nested} instead (a member also needs identity and cluster), or move it away to start without it`,
  );
}
