/**
 * Encodes scores so that their bytes sort as the numbers do: a big-endian double whose sign bit is inverted, and whose
 * other bits are also inverted if it is negative. -0 is stored as 0, because both must sort as equal.
 */
import { readU32BigEndian } from '@torc/base/bytes';
import { CompositeTreeKeyBuffer } from '../tree-key-buffer.ts';
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import { EMPTY_SPAN, type ByteSpan } from '../pages/span.ts';

export const SCORE_BYTES = 8;

const SIGN = 0x80000000 | 0;
const DOUBLE = new DataView(new ArrayBuffer(SCORE_BYTES));
const KEYS = new CompositeTreeKeyBuffer();

/** Returns the score followed by the member. The result is valid until the next call of a function that makes a key. */
export function encodeScoreMemberKey(score: number, member: ByteSpan): ByteSpan {
  const key = KEYS.keyOf(SCORE_BYTES, member);
  const words = key.words as DataView;
  DOUBLE.setFloat64(0, score === 0 ? 0 : score);
  const high = DOUBLE.getInt32(0);
  const mask = high >> 31;
  words.setInt32(0, high ^ (mask | SIGN));
  words.setInt32(4, DOUBLE.getInt32(4) ^ mask);
  return key;
}

/** Returns the lowest key that is greater than all keys with this score. */
export function firstKeyAboveScore(score: number): ByteSpan {
  const key = encodeScoreMemberKey(score, EMPTY_SPAN);
  const words = key.words as DataView;
  const low = (words.getInt32(4) + 1) | 0;
  words.setInt32(4, low);
  if (low === 0) words.setInt32(0, words.getInt32(0) + 1);
  return key;
}

/** Decodes the score at the start of a span. */
export function readScore({ bytes, start, end }: ByteSpan): number {
  if (end - start < SCORE_BYTES) throw new DamagedCollectionError('a score is truncated');
  const high = readU32BigEndian(bytes, start) | 0;
  const mask = ~high >> 31;
  DOUBLE.setInt32(0, high ^ (mask | SIGN));
  DOUBLE.setInt32(4, readU32BigEndian(bytes, start + 4) ^ mask);
  return DOUBLE.getFloat64(0);
}
