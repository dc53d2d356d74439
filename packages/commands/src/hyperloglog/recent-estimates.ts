/**
 * Remembers the estimates of recently counted dense values. Redis caches an estimate in the value itself, which here
 * would turn PFCOUNT into a write. An entry is found by the whole value, so nothing has to invalidate it.
 */
import { copyBetweenDataViews, dataViewOf } from '@torc/base/bytes';
import { DENSE_BYTES, histogramOfValue } from './encoding.ts';
import { estimateCardinality } from './registers.ts';

/** All entries together take 384 KiB. */
const SLOTS = 32;

const entries: ({ readonly words: DataView; estimate: number } | undefined)[] = [];

/** `keyHash` only chooses the slot. */
export function estimateOfDense(value: Uint8Array, keyHash: number): number {
  const words = dataViewOf(value);
  let entry = entries[keyHash % SLOTS];
  if (entry !== undefined && isSameValue(entry.words, words)) return entry.estimate;
  entry = entries[keyHash % SLOTS] ??= { words: new DataView(new ArrayBuffer(DENSE_BYTES)), estimate: 0 };
  copyBetweenDataViews(words, 0, DENSE_BYTES, entry.words, 0);
  return (entry.estimate = estimateCardinality(histogramOfValue(value)));
}

function isSameValue(a: DataView, b: DataView): boolean {
  for (let at = 0; at < DENSE_BYTES; at += 8) {
    if (a.getInt32(at, true) !== b.getInt32(at, true) || a.getInt32(at + 4, true) !== b.getInt32(at + 4, true))
      return false;
  }
  return true;
}
