/**
 * The expiry that a client has set for a key. It equals the expiry of the key's record, except in a hash whose fields
 * all expire (`packages/collections/src/types/hash-lifetime.ts`).
 */
import { HASH, STRING } from '@torc/base/record/value-type';
import { copyToSlab } from '@torc/base/slab';
import { wholeHashExpiresAtMs, setWholeHashExpiry } from '@torc/collections/types/hash-lifetime';
import type { KeyReadResultView } from '@torc/node/store/views';
import type { Call } from '../call.ts';
import { runTimeSlicedSteps, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { hasBufferedWrite, inWriteSet, moveIntoPages, shouldEditInPages } from './paged-string-edits.ts';
import { replaceValueKeepingType } from './rewrite.ts';

/** Returns 0 if the key has no expiry. It must have a value. */
export function keyExpiryOf({ type, bytes, valueStart, expiresAtMs }: KeyReadResultView): number {
  return type === HASH ? wholeHashExpiresAtMs(bytes, valueStart, expiresAtMs) : expiresAtMs;
}

/**
 * Sets the expiry of the key in argument 1, whose value the caller must just have read. 0 removes the expiry. A large
 * string moves into pages, which may continue in slices, so the caller must not access the key afterwards.
 */
export function setKeyExpiry(call: Call, expiresAtMs: number): void {
  const { bytes, valueStart, valueEnd, type } = call.view;
  const isLargeString = type === STRING && valueEnd - valueStart >= call.node.treeSizes.pagedStringBytes;
  // A string that the transaction has written is stored only once anyway.
  if (isLargeString && !hasBufferedWrite(call) && shouldEditInPages(call, valueEnd - valueStart, 0)) {
    return moveWithExpiry(call, valueEnd - valueStart, expiresAtMs);
  }
  const value = copyToSlab(bytes, valueStart, valueEnd);
  replaceValueKeepingType(call, value, type === HASH ? setWholeHashExpiry(value, expiresAtMs) : expiresAtMs);
}

function moveWithExpiry(call: Call, length: number, expiresAtMs: number): void {
  function* steps(): TimeSlicedSteps {
    yield* moveIntoPages(call, length, expiresAtMs);
  }
  inWriteSet(call, () => runTimeSlicedSteps(call, steps()));
}
