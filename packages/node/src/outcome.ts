/** Why a client's request on a ring was rejected. A rejected request has written nothing. */
import type { RefusalCode } from '@torc/base/errors';

export type RejectionCode =
  | RefusalCode
  /** Too few replicas can be reached for the level. */
  | 'unavailable'
  /** The replicas can never satisfy the level. */
  | 'level-impossible'
  /** The deadline passed before anything was begun, or while reading. */
  | 'timed-out'
  | 'no-bucket'
  /** A stored block of this key is damaged, and no other replica could answer for it. */
  | 'damaged'
  /** A cursor that no scan returned. */
  | 'bad-cursor'
  /** More keys or bytes in one call than a batch may have. */
  | 'batch-too-large';

export interface Rejected {
  readonly outcome: 'rejected';
  readonly code: RejectionCode;
  readonly text: string;
}

export function rejected(code: RejectionCode, text: string): Rejected {
  return { outcome: 'rejected', code, text };
}

export function noBucket(db: number): Rejected {
  return rejected('no-bucket', `there is no bucket ${db}`);
}
