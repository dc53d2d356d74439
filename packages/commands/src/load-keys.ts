/** Loads keys from disk, for a command that is then run again. */
import type { EngineKey } from '@torc/storage/key';
import type { Call } from './call.ts';
import type { CommandPreparationResult } from './command.ts';
import { errorReplyOfException } from './errors.ts';

export function loadKeysFromDisk(
  { node }: Call,
  keys: readonly EngineKey[],
  keysAhead?: () => readonly EngineKey[],
): Promise<CommandPreparationResult> {
  return node.load(keys, keysAhead).then(loaded, loadFailed);
}

function loaded(): CommandPreparationResult {
  return {};
}

/**
 * Ignores an expected error that occurred while loading a command's keys from disk. The command is then run again, and
 * gets the same error when it reads the affected key.
 */
function loadFailed(error: unknown): CommandPreparationResult {
  if (errorReplyOfException(error) === undefined) throw error;
  return {};
}
