/** Compares the rows that a node stores with its documents, without the code that writes or reads them. */
import { latin1Text } from '@torc/base/bytes';
import { slotGroupOf } from '@torc/base/position';
import {
  winningSiblingIsTombstone,
  winningSiblingStamp,
  winningSiblingType,
  winningSiblingValueLength,
} from '@torc/base/record/encoded-record';
import { HASH, JSON_DOCUMENT, STRING, visibleTypeOf } from '@torc/base/record/value-type';
import type { TorcNode } from '@torc/node/node';
import { forEachRecordSync } from '@torc/ring/replication/replica-store/record-scan';
import type { Cursor } from '@torc/storage/cursor';
import { EngineKey, keyRangeOfBucket, rowBucketOf } from '@torc/storage/key';
import { indexPrefixOf, indexPrefixOfRow, ROW_NAME_AT } from '@torc/storage/term-index/row-key';

const TYPES: Readonly<Record<string, number>> = { HASH, JSON: JSON_DOCUMENT, JSONSTRING: STRING };

/**
 * Call when all background work should have ended. Every definition must begin with `ON source PREFIX 1 prefix`. A row
 * has the stamp of the write from which it derives, so a stale one has another stamp than its document.
 */
export function problemOfRows(node: TorcNode, db: number): string | undefined {
  const indexes = node.indexes.of(db);
  const due = new Map<string, number>();
  forEachValue(node, db, (key, { recordBytes, recordStart }) => {
    const name = latin1Text(key.bytes, key.start, key.end);
    for (const { name: index, args } of indexes) {
      const isOfType = visibleTypeOf(winningSiblingType(recordBytes, recordStart)) === TYPES[args[1] as string];
      if (isOfType && name.startsWith(args[4] as string))
        due.set(`${name} in ${index}`, winningSiblingStamp(recordBytes, recordStart));
    }
  });
  let problem: string | undefined;
  forEachValue(node, rowBucketOf(db), (key, { keyBytes, keyStart, keyEnd, recordBytes, recordStart }) => {
    if (keyEnd - keyStart < ROW_NAME_AT) {
      if (indexes.length === 0) problem ??= `slot group ${slotGroupOf(key.position)} still has a build record`;
      return;
    }
    const index = indexes.find(({ id }) => indexPrefixOf(id) === indexPrefixOfRow(keyBytes, keyStart));
    const row = `${latin1Text(keyBytes, keyStart + ROW_NAME_AT, keyEnd)} in ${index?.name ?? 'a dropped index'}`;
    if (!due.has(row)) problem ??= `there is a surplus row of ${row}`;
    else if (winningSiblingValueLength(recordBytes, recordStart) === 0) problem ??= `the row of ${row} is pending`;
    else if (winningSiblingStamp(recordBytes, recordStart) !== due.get(row)) problem ??= `the row of ${row} is stale`;
    due.delete(row);
  });
  const [missing] = due.keys();
  return problem ?? (missing && `the row of ${missing} is missing`);
}

/** Visits the values in the partitions of which the node has a replica, unless a flush has hidden them. */
function forEachValue(node: TorcNode, bucket: number, visit: (key: EngineKey, at: Cursor) => void): void {
  const { engine, identity, backgroundWriter } = node;
  const { partitions } = backgroundWriter.scope;
  const key = new EngineKey();
  forEachRecordSync(engine, [keyRangeOfBucket(bucket)], (at) => {
    key.pointAtEncoded(at.keyBytes, at.keyStart, at.keyEnd);
    const isHeld = partitions.replicasOf(partitions.at(bucket, key.position) ?? -1).includes(identity.actor);
    if (!isHeld || winningSiblingIsTombstone(at.recordBytes, at.recordStart)) return;
    if (!engine.flushMarks.hides(key, at.recordBytes, at.recordStart)) visit(key, at);
  });
}
