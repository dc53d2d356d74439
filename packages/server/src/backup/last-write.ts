/** Identifies the last write of a key, for a dry run of a restore and for an undo. */
import { readU53 } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { ABSENT_RECORD_VERSION_DOT } from '@torc/storage/absent-record';
import type { Call } from '@torc/commands/call';
import { CommandAborted } from '@torc/commands/errors';
import { holdReplyUntilReadValueCommits } from '@torc/commands/key-access';
import type { BackupEntry } from './entry.ts';

/**
 * Returns the stamp by which points and undos know a record, from the highest in its version vector. That rises with
 * every write and delete, and is the same on all replicas. The collector's rewrites do not count, while the leader
 * knows them, and neither does the record that it leaves of a flushed key.
 */
export function writeStampOf(node: Call['node'], highest: number): number {
  return highest <= ABSENT_RECORD_VERSION_DOT.stamp ? 0 : node.clientStampOf(highest);
}

/**
 * The stamp is 0 if the key has no record. `changed` differs from it only after a delete of a missing key, and is then
 * the stamp of the last write that changed the key. `feed` is 0 if the key exists, and otherwise that of `feedOf`.
 */
export function lastWriteOf(
  call: Call,
  { db, key }: BackupEntry,
): [stamp: number, exists: 0 | 1, changed: number, feed: number] {
  const { keyspace, node, view } = call;
  const exists = keyspace.readMetadata(db, key, 0, key.length, view);
  holdReplyUntilReadValueCommits(call);
  const { vector = [], siblings = [] } = keyspace.record(db, key, 0, key.length) ?? {};
  const stamp = writeStampOf(node, Math.max(0, ...vector.map(({ upto }) => upto)));
  const isTombstone = stamp !== 0 && !exists && siblings.length === 1;
  const changed = isTombstone ? writeStampOf(node, keyspace.stampOf(db, key, 0, key.length)) : stamp;
  return exists ? [stamp, 1, changed, 0] : [stamp, 0, changed, feedOf(call, db, key)];
}

/**
 * A standalone node or a database with siblings records the delete of a missing key only while its feed runs. The
 * result identifies that run of the feed. It is 0 if the feed is off, or if such deletes are always recorded.
 */
function feedOf({ node, ringHost }: Call, db: number, key: Uint8Array): number {
  if (ringHost !== undefined && !node.keepsSiblings(db)) return 0;
  return (node.feeds.runningLogIdAt(db, ringPositionOf(key, 0, key.length)) ?? -1) + 1;
}

/**
 * Whether the key of an undo's mark is still as the undo's plan found it. The mark has the stamp of that time. If the
 * key had no value, the mark's value is two u53: a stamp up to which the plan has accounted for all deletes, and the
 * key's `feed`. Such a key may have lost its tombstone since, but only if no flush and no purged tombstone of its
 * database is later than that stamp. Aborts the command if a delete may have gone unrecorded.
 */
export function isUnchangedSincePlan(call: Call, mark: BackupEntry): boolean {
  const { db, key, number, value } = mark;
  const [stamp, exists, , feed] = lastWriteOf(call, mark);
  const wasAbsent = value.length === 16;
  if (wasAbsent && exists === 0 && feed !== readU53(value, 8)) {
    throw new CommandAborted(
      `ERR the change feed of database ${db} has been stopped or restarted during the undo, so keys may have been deleted again`,
    );
  }
  if (stamp !== 0 && (number !== 0 || exists === 1)) return stamp === number;
  // The collector may have given a flushed key a tombstone with the stamp of the flush.
  return wasAbsent && (stamp || call.keyspace.stampOf(db, key, 0, key.length)) <= readU53(value, 0);
}
