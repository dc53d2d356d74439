/** Rewrites the marks of a directory that was restored from a backup, before the protocol reads them. */
import { DamageError, DiskError } from '@torc/base/errors';
import { compareStreams } from '@torc/cluster/replication/marks';
import { restoredMark } from '@torc/cluster/replication/restored-mark';
import type { Engine } from '@torc/storage/engine';
import { RecordPutter } from '../../store/record-putter.ts';
import { readPartition, readStream, writePartition } from './mark-codec.ts';
import { type FoundRecord, MarkRecords } from './mark-records.ts';

/** Durable when it returns, and safe to repeat. Hints are kept. Throws a `DiskError` if the disk is full. */
export function resetMarks(engine: Engine): void {
  const records = new MarkRecords(engine, new RecordPutter(engine));
  const found = readableMarks(records);
  const streams = found.filter(({ kind }) => kind === 'stream');
  const streamMarks = streams.map(({ value }) => readStream(value).mark);
  for (const { kind, key, value } of found) {
    // An empty value marks a partition that was dropped.
    if (typeof kind !== 'object' || value.length === 0) continue;
    const { mark, stream: id, sinceBatch } = readPartition(value);
    const stream = id && streamMarks.find(({ from, name }) => from === id.from && compareStreams(name, id.name) === 0);
    const restored = restoredMark({ ...mark, copy: { ...mark.copy, stream } });
    records.put(key, (writer) => writePartition(writer, { mark: restored, stream: undefined, sinceBatch }));
  }
  // Their senders have gone back in time too, and may use these names again.
  for (const { key } of streams) records.remove(key, 'stream');
  const batch = engine.openBytes > 0 ? engine.openBatch : 0;
  engine.settleNow();
  if (engine.durableBatch < batch) throw new DiskError('full', '', 'there is no room to record the restore');
}

/** A node whose marks are damaged trusts none of them, and is rebuilt (`EngineCopies.areMarksLost`). */
function readableMarks(records: MarkRecords): readonly FoundRecord[] {
  try {
    return records.load();
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    return [];
  }
}
