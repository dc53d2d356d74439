/**
 * Adds the deletion of the hash fields that a command across slots has found expired to its writes. Only the primary's
 * clock says that they have expired, so they would otherwise return at a leader whose clock is behind.
 */
import { HASH } from '@torc/base/record/value-type';
import { Hash } from '@torc/collections/types/hash';
import { messagesForKeyspaceEvent } from '@torc/node/pubsub/keyspace-events';
import { ExpiredHashFields } from '@torc/node/store/expired-hash-fields';
import type { KeyLock } from '@torc/node/store/key-lock';
import type { Call } from '../call.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';

const FIELDS_PER_STEP = 32;

export function* deleteExpiredFields({ node, session, view }: Call, { expired, keyspace }: KeyLock): TimeSlicedSteps {
  for (const found of expired.filter((key) => key instanceof ExpiredHashFields)) {
    const { bucket, bytes, start, end } = found;
    const collection = keyspace.openCollection(bucket, bytes, start, end, view);
    if (collection === undefined || view.type !== HASH) continue;
    const hash = new Hash(collection, found.cutoffMs);
    while (found.deleteFrom(hash, FIELDS_PER_STEP) === FIELDS_PER_STEP) yield;
    if (!collection.isChanged) continue;
    const events = messagesForKeyspaceEvent(node.broker.eventClasses, 'hexpired', bucket, bytes.subarray(start, end));
    for (const event of events) session.outbox.notify(event);
  }
}
