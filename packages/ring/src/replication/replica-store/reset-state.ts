/**
 * Resets the persisted replication state of a directory that was restored from a backup, before the replication
 * protocol reads it.
 */
import { noteLostWritesForFeeds } from '@torc/node/feed/lost-writes';
import { DiskError } from '@torc/base/errors';
import { compareReplicationStreamIds, tombstonePurgeHorizonOf } from '@torc/cluster/replication/persisted-state';
import { partitionStateAfterBackupRestore } from '@torc/cluster/replication/restored-state';
import type { Topology } from '@torc/cluster/topology/topology';
import type { Engine } from '@torc/storage/engine';
import { EngineKey, TRANSACTION_BUCKETS_RANGE } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { recordRestore } from '../../membership/restore-record.ts';
import { forEachRecordSync } from './record-scan.ts';
import {
  readStoredPartitionState,
  readStoredReplicationStreamState,
  writeStoredPartitionState,
} from './state-codec.ts';
import { ReplicationStateRecords, syncPendingCommitLogBatch, readUnlessDamaged } from './state-records.ts';

/**
 * Resets the persisted replication state, but keeps hints, and records the restore. `topology` is that of the copy. It
 * is durable on return, and safe to repeat. Throws a `DiskError` if the disk is full.
 */
export function resetReplicationState(
  { engine, ports }: Pick<NodeParts, 'engine' | 'ports'>,
  topology: Topology,
): void {
  if (ports.probe.planted('restore-drops-intents')) dropTransactionRecords(engine);
  let horizon = 0;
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
    horizon = Math.max(horizon, tombstonePurgeHorizonOf(restored.copy));
    records.put(key, (writer) => writeStoredPartitionState(writer, { mark: restored, stream: undefined, sinceBatch }));
  }
  // Remove the saved state of all replication streams. The leaders were restored from backups too, so they may reuse
  // old stream ids for new streams.
  for (const { key } of streams) records.remove(key, 'stream');
  noteLostWritesForFeeds(engine);
  if (!syncPendingCommitLogBatch(engine) || !recordRestore(engine, topology, horizon, ports.clock.wallMs()))
    throw new DiskError('full', '', 'cannot complete the restore because the disk is full: free some disk space');
}

function dropTransactionRecords(engine: Engine): void {
  const keys: Uint8Array[] = [];
  readUnlessDamaged(() =>
    forEachRecordSync(engine, [TRANSACTION_BUCKETS_RANGE], ({ keyBytes, keyStart, keyEnd }) => {
      keys.push(new Uint8Array(keyBytes.subarray(keyStart, keyEnd)));
    }),
  );
  const overwriter = new LocalRecordOverwriter(engine);
  for (const key of keys) overwriter.putAbsent(new EngineKey().pointAtEncoded(key, 0, key.length));
}
