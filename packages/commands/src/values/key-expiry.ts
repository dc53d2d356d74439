/**
 * The expiry that a client has set for a key. It equals the expiry of the key's record, except in a hash whose fields
 * all expire (`packages/collections/src/types/hash-lifetime.ts`).
 */
import { HASH, STRING } from '@torc/base/record/value-type';
import { wholeHashExpiresAtMs, setWholeHashExpiry } from '@torc/collections/types/hash-lifetime';
import type { KeyReadResultView } from '@torc/node/store/views';
import type { Call } from '../call.ts';
import { writeKey } from '../key-access.ts';
import { runTimeSlicedSteps, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { hasBufferedWrite, inWriteSet, moveIntoPages, shouldEditInPages } from './paged-string-edits.ts';
import {
  copyOfViewedValue,
  isLargeString,
  MAX_REUSED_COPY_BYTES,
  replaceValueKeepingType,
  reuseViewedValue,
} from './rewrite.ts';

/** Returns 0 if the key has no expiry. It must have a value. */
export function keyExpiryOf({ type, bytes, valueStart, expiresAtMs }: KeyReadResultView): number {
  return type === HASH ? wholeHashExpiresAtMs(bytes, valueStart, expiresAtMs) : expiresAtMs;
}

/**
 * Sets the expiry of the key in argument 1, whose value the caller must just have read. 0 removes the expiry. A large
 * string moves into pages, which may continue in slices, so the caller must not access the key afterwards.
 */
export function setKeyExpiry(call: Call, expiresAtMs: number): void {
  const { valueStart, valueEnd, type } = call.view;
  const length = valueEnd - valueStart;
  // Pages repay their cost only when the expiry changes again, which is unlikely after its removal.
  const minPagedBytes = expiresAtMs === 0 ? MAX_REUSED_COPY_BYTES : call.node.treeSizes.pagedStringBytes;
  // A string that the transaction has written is stored only once anyway.
  if (type === STRING && length >= minPagedBytes && !hasBufferedWrite(call) && shouldEditInPages(call, length, 0))
    return moveWithExpiry(call, length, expiresAtMs);
  // A refreshed expiry is logged whole, because recovery would otherwise copy the value for each of many small entries.
  if (expiresAtMs === 0 && isLargeString(call.view)) return persistLargeString(call);
  const value = copyOfViewedValue(call);
  replaceValueKeepingType(call, value, type === HASH ? setWholeHashExpiry(value, expiresAtMs) : expiresAtMs);
}

function persistLargeString(call: Call): void {
  inWriteSet(call, () => {
    reuseViewedValue(call, 1, call.db, 0);
    writeKey(call, 1);
  });
}

function moveWithExpiry(call: Call, length: number, expiresAtMs: number): void {
  inWriteSet(call, () => runTimeSlicedSteps(call, moveWithoutResult(call, length, expiresAtMs)));
}

function* moveWithoutResult(call: Call, length: number, expiresAtMs: number): TimeSlicedSteps {
  yield* moveIntoPages(call, length, expiresAtMs);
}
