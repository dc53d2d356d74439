/** Identifies the last write of a key, for a dry run of a restore and for an undo. */
import type { Call } from '@torc/commands/call';
import { holdReplyUntilReadValueCommits } from '@torc/commands/key-access';
import type { BackupEntry } from './entry.ts';

/**
 * The stamp is the highest in the record's version vector, so it rises with every write and delete, and is the same on
 * all replicas. It is 0 if the key has no record.
 */
export function lastWriteOf(call: Call, { db, key }: BackupEntry): [stamp: number, exists: 0 | 1] {
  const { keyspace, view } = call;
  const exists = keyspace.readMetadata(db, key, 0, key.length, view);
  holdReplyUntilReadValueCommits(call);
  const vector = keyspace.record(db, key, 0, key.length)?.vector ?? [];
  return [Math.max(0, ...vector.map(({ upto }) => upto)), exists ? 1 : 0];
}
