/** Loads keys from disk, for a command that is then run again. */
import type { EngineKey } from '@torc/storage/key';
import type { Call } from './call.ts';
import type { AsyncPreparationResult } from './command.ts';
import { failureText } from './errors.ts';

export function loadKeys(
  { node }: Call,
  keys: readonly EngineKey[],
  keysAhead?: () => readonly EngineKey[],
): Promise<AsyncPreparationResult> {
  return node.load(keys, keysAhead).then(loaded, loadFailed);
}

function loaded(): AsyncPreparationResult {
  return {};
}

/**
 * Ignores an expected error that occurred while loading a command's keys from disk. The command is then run again, and
 * gets the same error when it reads the affected key.
 */
function loadFailed(error: unknown): AsyncPreparationResult {
  if (failureText(error) === undefined) throw error;
  return {};
}
