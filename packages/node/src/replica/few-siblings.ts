/** The limits on the siblings that a write with a context may leave. */
import { Refusal } from '@torc/base/errors';
import { distinctVersions } from '@torc/base/record/fate';
import type { TorcRecord } from '@torc/base/record/record';
import { PEER_LIMITS } from '@torc/wire/peer/limits';

/** Throws a `Refusal` when the record, so many bytes long, has more versions than `most`, or is larger than a message may be. */
export function requireFewSiblings(record: TorcRecord, recordBytes: number, most: number): void {
  if (distinctVersions(record.siblings).length > most) {
    throw new Refusal('too-many-siblings', `a key has at most ${most} siblings: read, merge, write back`);
  }
  if (recordBytes > PEER_LIMITS.recordBytes) {
    const text = `the siblings of a key have at most ${PEER_LIMITS.recordBytes} bytes together: read, merge, write back`;
    throw new Refusal('too-many-siblings', text);
  }
}
