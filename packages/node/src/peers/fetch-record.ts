/** The record that this node holds of a key, committed or not: `TORC.EXPLAIN` shows that of each replica. */
import { DamageError, DiskError } from '@torc/base/errors';
import { encodeRecord } from '@torc/base/record/codec';
import { EngineKey } from '@torc/storage/key';
import type { TorcNode } from '../node.ts';
import { refused, type Answer } from './peer-request.ts';

export async function fetchRecord(node: TorcNode, bucket: number, key: Uint8Array): Promise<Answer> {
  if (!node.buckets.some(({ db }) => db === bucket)) return refused('placement-unknown', 'there is no such bucket');
  try {
    await node.load([new EngineKey().aim(bucket, key, 0, key.length)]);
    const record = node.withLoaded(() => node.keyspace.record(bucket, key, 0, key.length));
    return record === undefined ? { kind: 'fetched' } : { kind: 'fetched', record: encodeRecord(record) };
  } catch (error) {
    if (error instanceof DamageError) return refused('damaged', error.message);
    if (error instanceof DiskError) return refused('stopped', error.message);
    throw error;
  }
}
