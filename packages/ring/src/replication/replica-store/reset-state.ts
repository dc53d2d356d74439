/**
 * Resets the persisted replication state of a directory that was restored from a backup, before the replication
 * protocol reads it.
 */
import { DiskError } from '@torc/base/errors';
import { compareReplicationStreamIds } from '@torc/cluster/replication/persisted-state';
import { partitionStateAfterBackupRestore } from '@torc/cluster/replication/restored-state';
import type { Engine } from '@torc/storage/engine';
import { EngineKey, TRANSACTION_BUCKETS_RANGE } from '@torc/storage/key';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { forEachRecordSync } from './record-scan.ts';
import {
  readStoredPartitionState,
  readStoredReplicationStreamState,
  writeStoredPartitionState,
} from './state-codec.ts';
import { ReplicationStateRecords, syncPendingCommitLogBatch, readUnlessDamaged } from './state-records.ts';

/**
 * Resets the persisted replication state, and drops intents and commit records, but keeps hints. It is durable on
 * return, and safe to repeat. Throws a `DiskError` if the disk is full.
 */
export function resetReplicationState(engine: Engine): void {
  dropTransactionRecords(engine);
  const records = new ReplicationStateRecords(engine, new LocalRecordOverwriter(engine));
  // Damaged replication state needs no reset: the node ignores all of it and is rebuilt
  // (`EngineReplicaStore.isStateLost`).
  const found = readUnlessDamaged(() => records.load()) ?? [];
  const streams = found.filter(({ kind }) => kind === 'stream');
  const streamMarks = streams.map(({ value }) => readStoredReplicationStreamState(value).mark);
  for (const { kind, key, value } of found) {
    // Skip records that do not describe a partition, and the empty records of dropped partitions.
    if (typeof kind !== 'object' || value.length === 0) continue;
    const { mark, stream: id, sinceBatch } = readStoredPartitionState(value);
    const stream =
      id && streamMarks.find(({ from, name }) => from === id.from && compareReplicationStreamIds(name, id.name) === 0);
    const restored = partitionStateAfterBackupRestore({ ...mark, copy: { ...mark.copy, stream } });
    records.put(key, (writer) => writeStoredPartitionState(writer, { mark: restored, stream: undefined, sinceBatch }));
  }
  // Remove the saved state of all replication streams. The leaders were restored from backups too, so they may reuse
  // old stream ids for new streams.
  for (const { key } of streams) records.remove(key, 'stream');
  if (!syncPendingCommitLogBatch(engine))
    throw new DiskError('full', '', 'cannot complete the restore because the disk is full: free some disk space');
}

/** The replicas were copied at different times, so an intent's values and pages may not fit the merged records. */
function dropTransactionRecords(engine: Engine): void {
  const keys: Uint8Array[] = [];
  // A replica with a damaged block is repaired from the others.
  readUnlessDamaged(() =>
    forEachRecordSync(engine, [TRANSACTION_BUCKETS_RANGE], ({ keyBytes, keyStart, keyEnd }) => {
      keys.push(new Uint8Array(keyBytes.subarray(keyStart, keyEnd)));
    }),
  );
  const overwriter = new LocalRecordOverwriter(engine);
  for (const key of keys) overwriter.putAbsent(new EngineKey().pointAtEncoded(key, 0, key.length));
}
