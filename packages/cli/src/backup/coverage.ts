/** Checks that shares cover a part of the key space. A gap would lose keys, and an overlap would mix two snapshots. */
import type { BackupPartition } from '@torc/server/backup/backup-partition';

/** Whether each position of each database of `whole` is in exactly one of the pieces, and nothing else is. */
export function coversKeyRangeExactly(pieces: readonly BackupPartition[], whole: BackupPartition): boolean {
  if (pieces.some(({ databases }) => databases.some((db) => !whole.databases.includes(db)))) return false;
  const ascending = pieces.toSorted((a, b) => a.first - b.first);
  return whole.databases.every((db) => {
    let next = whole.first;
    for (const { databases, first, last } of ascending) {
      if (!databases.includes(db)) continue;
      if (first !== next) return false;
      next = last + 1;
    }
    return next === whole.last + 1;
  });
}
