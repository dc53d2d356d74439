/**
 * Decides whether compaction may drop a record. The caller must also ensure that no older table has the key, because
 * dropping the record would resurrect the older version.
 */
import { CodecError, DamageError } from '@torc/base/errors';
import { decodeRecord, RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import { isLive } from '@torc/base/record/visibility';
import type { TorcRecord } from '@torc/base/record/record';
import { siblingCount, winningSiblingIsLive, winningSiblingStamp } from '@torc/base/record/encoded-record';
import { databaseOfBucket } from '../key.ts';

/**
 * Says which records a compaction may drop. A record may be dropped if every version in it meets both of these
 * conditions:
 * - The version is a tombstone, or has expired by the time `wallMs`.
 * - The version's timestamp is at most `horizon`.
 */
export interface TombstonePurgeRule {
  /** A tombstone or expired value may be dropped only if its hybrid logical clock timestamp is at most this. */
  readonly horizon: number;
  /** The time for expiry checks, in ms since 1970. */
  readonly wallMs: number;
  /** Higher horizons for the keys and pages of some databases, by database number. */
  readonly databaseHorizons?: Readonly<Record<number, number>> | undefined;
}

/** Returns the rule for the records of one bucket. */
export function purgeRuleOfBucket(rule: TombstonePurgeRule, bucket: number): TombstonePurgeRule {
  const horizon = rule.databaseHorizons?.[databaseOfBucket(bucket)] ?? 0;
  return horizon > rule.horizon ? { horizon, wallMs: rule.wallMs } : rule;
}

/**
 * Whether the rule allows a record to be dropped. The record is fully decoded only if it has concurrent versions and
 * the winning version may be dropped. Throws a `DamageError` if the record is invalid.
 */
export function isPurgeable(recordBytes: Uint8Array, start: number, end: number, rule: TombstonePurgeRule): boolean {
  if (end - start < RECORD_HEADER_BYTES) throw new DamageError('a stored record', start, 'it is too short');
  if (winningSiblingIsLive(recordBytes, start, rule.wallMs) || winningSiblingStamp(recordBytes, start) > rule.horizon)
    return false;
  if (siblingCount(recordBytes, start) === 1) return true;
  const { siblings } = decodeStored(recordBytes, start, end);
  return siblings.every((sibling) => !isLive(sibling, rule.wallMs) && sibling.dot.stamp <= rule.horizon);
}

export function raiseStamp(stampsByBucket: Map<number, number>, bucket: number, stamp: number): void {
  if (stamp > (stampsByBucket.get(bucket) ?? 0)) stampsByBucket.set(bucket, stamp);
}

/** Decodes a stored record, reporting a decoding error as damage. */
function decodeStored(bytes: Uint8Array, start: number, end: number): TorcRecord {
  try {
    return decodeRecord(bytes, start, end);
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    throw new DamageError('a stored record', start, error.message);
  }
}
