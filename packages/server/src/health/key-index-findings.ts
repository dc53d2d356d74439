/** Reports a key index that cannot be written, and suggests one where it would help. */
import type { NodeStatus } from '../status.ts';

export function keyIndexWarnings(node: string, { engine }: NodeStatus): string[] {
  const { keyIndexes = [], unindexedScans = [] } = engine;
  const warnings = keyIndexes.flatMap(({ db, state, error }) => {
    const index = `the key index of database ${db}, so TORC.RANGE is slow`;
    if (state === 'disk-full') return `${node} has no disk space for ${index}: free some`;
    return error === undefined ? [] : `${node} cannot write ${index}: ${error}`;
  });
  if (unindexedScans.length === 0) return warnings;
  const databases = [...keyIndexes.map(({ db }) => db), ...unindexedScans].sort((a, b) => a - b);
  return [
    ...warnings,
    `${node} keeps reading all of database ${unindexedScans.join(', ')} for KEYS or SCAN with a prefix: with --key-index ${databases.join(',')} on every node, they read only the matching keys, at some cost to writes`,
  ];
}
