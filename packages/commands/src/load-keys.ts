/** Loads keys from disk, for a command that is then run again. */
import { FORMAT_VERSION_OF_RELEASE_0_4 } from '@torc/storage/commit-log/frame';
import type { EngineKey } from '@torc/storage/key';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { errorReplyOfException } from './errors.ts';

export function loadKeysFromDisk(
  { node }: Call,
  keys: readonly EngineKey[],
  keysAhead?: () => readonly EngineKey[],
): Promise<void> {
  return node.load(keys, keysAhead).catch(loadFailed);
}

/** Whether a command may find, once its keys are loaded, that it needs the pages of a string too. */
export function mayReadStringPages({ node }: Call, { group }: Command): boolean {
  const readsStrings = group === 'string' || group === 'bitmap' || group === 'hyperloglog';
  return readsStrings && node.engine.formatVersion >= FORMAT_VERSION_OF_RELEASE_0_4;
}

/**
 * Ignores an expected error that occurred while loading a command's keys from disk. The command is then run again, and
 * gets the same error when it reads the affected key.
 */
function loadFailed(error: unknown): void {
  if (errorReplyOfException(error) === undefined) throw error;
}
