/** Why a client's request on a ring was rejected. A rejected request has written nothing. */
import type { RefusalCode } from '@torc/base/errors';

export type RejectionCode =
  | RefusalCode
  /** Too few replicas are reachable for the consistency level. */
  | 'unavailable'
  /** The consistency level cannot be met even if all replicas are up. */
  | 'level-impossible'
  /** The deadline passed before the request started to run, or the request is a read that did not finish in time. */
  | 'timed-out'
  /** The request was queued for longer than its latency budget. */
  | 'overloaded'
  | 'no-bucket'
  /** A stored block of this key is damaged, and no other replica could answer for it. */
  | 'damaged'
  /** The scan cursor is invalid. */
  | 'bad-cursor'
  /** A batch request has too many keys or too many bytes. */
  | 'batch-too-large';

export interface RejectedOutcome {
  readonly outcome: 'rejected';
  readonly code: RejectionCode;
  readonly text: string;
}

export function rejectedOutcome(code: RejectionCode, text: string): RejectedOutcome {
  return { outcome: 'rejected', code, text };
}

export function unknownBucketRejection(db: number): RejectedOutcome {
  return rejectedOutcome('no-bucket', `there is no bucket ${db}`);
}
