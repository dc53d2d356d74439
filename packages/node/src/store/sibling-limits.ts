/** The limits on the concurrent versions (siblings) of one key. */
import { Refusal } from '@torc/base/errors';
import { dedupeSiblingsByOperationId } from '@torc/base/record/visibility';
import type { TorcRecord } from '@torc/base/record/record';
import { PEER_LIMITS } from '@torc/wire/peer/limits';

/** Throws a `Refusal` if the record has more than `maxSiblings` versions, or does not fit into a peer message. */
export function requireWithinSiblingLimits(record: TorcRecord, recordBytes: number, maxSiblings: number): void {
  // Deduplication takes quadratic time, so it runs only if it can make a difference.
  if (record.siblings.length > maxSiblings && dedupeSiblingsByOperationId(record.siblings).length > maxSiblings) {
    throw new Refusal(
      'too-many-siblings',
      `the key would exceed the limit of ${maxSiblings} siblings: read and merge them, then write with the context`,
    );
  }
  if (recordBytes > PEER_LIMITS.recordBytes) {
    const text = `the key's siblings would exceed the limit of ${PEER_LIMITS.recordBytes} bytes: read and merge them, then write with the context`;
    throw new Refusal('too-many-siblings', text);
  }
}
