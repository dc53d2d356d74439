/** Reports a key index that cannot serve, and suggests one where it would help. */
import type { NodeStatus } from '../status.ts';

export function keyIndexWarnings(node: string, { engine }: NodeStatus): string[] {
  const { keyIndexes = [], unindexedScans = [] } = engine;
  const warnings = keyIndexes
    .filter(({ state }) => state === 'disk-full')
    .map(({ db }) => `${node} has no disk space for the key index of database ${db}, so TORC.RANGE fails: free some`);
  if (unindexedScans.length === 0) return warnings;
  const databases = [...keyIndexes.map(({ db }) => db), ...unindexedScans].sort((a, b) => a - b);
  return [
    ...warnings,
    `${node} keeps reading all of database ${unindexedScans.join(', ')} for KEYS or SCAN with a prefix: with --key-index ${databases.join(',')} on every node, they read only the matching keys, at some cost to writes`,
  ];
}
