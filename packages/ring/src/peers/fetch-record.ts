/** Serves this node's record of a key, committed or not, for `TORC.EXPLAIN`. */
import { DamageError, DiskError } from '@torc/base/errors';
import { encodeRecord } from '@torc/base/record/codec';
import { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import type { PeerHandlers } from './peer-handlers.ts';
import { refusalReply, type ReplyBody } from './peer-request.ts';

/** The parts of `TorcNode` that are needed to look up a key's record for a peer. */
interface FetchedNode extends Pick<NodeParts, 'buckets' | 'engine' | 'keyspace'> {
  load(keys: readonly EngineKey[]): Promise<void>;
}

export function registerFetchRecordHandler(handlers: PeerHandlers, node: FetchedNode): void {
  handlers.onRequest('fetch', (_from, { bucket, key }) => fetchRecord(node, bucket, key));
}

export async function fetchRecord(node: FetchedNode, bucket: number, key: Uint8Array): Promise<ReplyBody> {
  if (!node.buckets.some(({ db }) => db === bucket))
    return refusalReply('placement-unknown', 'there is no such bucket (database)');
  try {
    await node.load([new EngineKey().pointAt(bucket, key, 0, key.length)]);
    const record = node.engine.withLoaded(() => node.keyspace.record(bucket, key, 0, key.length));
    return record === undefined ? { kind: 'fetched' } : { kind: 'fetched', record: encodeRecord(record) };
  } catch (error) {
    if (error instanceof DamageError) return refusalReply('damaged', error.message);
    if (error instanceof DiskError) return refusalReply('stopped', error.message);
    throw error;
  }
}
