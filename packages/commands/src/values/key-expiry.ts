/**
 * The expiry that a client has set for a key. It equals the expiry of the key's record, except in a hash whose fields
 * all expire (`packages/collections/src/types/hash-lifetime.ts`).
 */
import { HASH } from '@torc/base/record/value-type';
import { wholeHashExpiresAtMs, setWholeHashExpiry } from '@torc/collections/types/hash-lifetime';
import type { KeyReadResultView } from '@torc/node/store/views';
import type { Call } from '../call.ts';
import { replaceValueKeepingType } from './rewrite.ts';

/** Returns 0 if the key has no expiry. It must have a value. */
export function keyExpiryOf({ type, bytes, valueStart, expiresAtMs }: KeyReadResultView): number {
  return type === HASH ? wholeHashExpiresAtMs(bytes, valueStart, expiresAtMs) : expiresAtMs;
}

/** Sets the expiry of the key in argument 1, whose value the caller must just have read. 0 removes the expiry. */
export function setKeyExpiry(call: Call, expiresAtMs: number): void {
  const { bytes, valueStart, valueEnd, type } = call.view;
  const value = bytes.slice(valueStart, valueEnd);
  replaceValueKeepingType(call, value, type === HASH ? setWholeHashExpiry(value, expiresAtMs) : expiresAtMs);
}
