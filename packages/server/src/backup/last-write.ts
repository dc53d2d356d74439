/** Identifies the last write of a key, for a dry run of a restore and for an undo. */
import { readU53 } from '@torc/base/bytes';
import type { Call } from '@torc/commands/call';
import { holdReplyUntilReadValueCommits } from '@torc/commands/key-access';
import type { BackupEntry } from './entry.ts';

/**
 * The stamp is the highest in the record's version vector, so it rises with every write and delete, and is the same on
 * all replicas. It is 0 if the key has no record. The collector's rewrites do not count, while the leader knows them.
 */
export function lastWriteOf(call: Call, { db, key }: BackupEntry): [stamp: number, exists: 0 | 1] {
  const { keyspace, view } = call;
  const exists = keyspace.readMetadata(db, key, 0, key.length, view);
  holdReplyUntilReadValueCommits(call);
  const vector = keyspace.record(db, key, 0, key.length)?.vector ?? [];
  return [call.node.clientStampOf(Math.max(0, ...vector.map(({ upto }) => upto))), exists ? 1 : 0];
}

/**
 * Whether the key of an undo's mark is still as the undo's plan found it. The mark has the stamp of that time. If the
 * key had no value, the mark's value is a stamp (u53) up to which the plan has accounted for all deletes. Such a key
 * may have lost its tombstone since, but only if no flush and no purged tombstone of its database is later than that.
 */
export function isUnchangedSincePlan(call: Call, mark: BackupEntry): boolean {
  const { db, key, number, value } = mark;
  const [stamp] = lastWriteOf(call, mark);
  if (stamp !== 0) return stamp === number;
  return value.length === 8 && call.keyspace.stampOf(db, key, 0, key.length) <= readU53(value, 0);
}
