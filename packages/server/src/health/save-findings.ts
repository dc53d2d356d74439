/** Reports backups that may not be what they seem: failed saves, and files of Redis that a backup job may copy. */
import { basename } from 'node:path';
import { quotedText } from '@torc/base/json-text';
import { STALE_FILES_REMEDY } from '../directory/checkpoint-saver.ts';
import type { NodeStatus } from '../status.ts';

/** A refused save shows that a backup job exists. It may ignore the error, as `redis-cli` does without `-e`. */
export function saveProblems(node: string, { saves }: NodeStatus): string[] {
  if (!saves.wasRefused || saves.redisFiles.length === 0) return [];
  return [
    `${node} refused a SAVE or BGSAVE, and the backup job may be copying the stale ${saves.redisFiles.join(', ')}: ${STALE_FILES_REMEDY}`,
  ];
}

export function saveWarnings(node: string, { saves, space }: NodeStatus): string[] {
  if (saves.wasRefused && saves.redisFiles.length > 0) return [];
  const known = saves.redisFiles.map((path) => basename(path));
  const others = space.largest.filter(({ kind, name }) => kind === 'redis' && !known.includes(name));
  const files = [...saves.redisFiles, ...others.map(({ name }) => quotedText(name))];
  return [
    ...(files.length === 0
      ? []
      : [`${node} never updates ${files.join(', ')}, so a backup job would copy stale data: ${STALE_FILES_REMEDY}`]),
    ...(saves.lastError === null || saves.wasRefused
      ? []
      : [`the last SAVE or BGSAVE of ${node} failed (${saves.lastError}): remove the cause, and save again`]),
  ];
}
