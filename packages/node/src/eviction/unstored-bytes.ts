/** The zeros of a paged string take no space on disk. They still count against a budget, as compressed bytes do. */
import {
  winningSiblingType,
  winningSiblingValueLength,
  winningSiblingValueOffset,
} from '@torc/base/record/encoded-record';
import { PAGED_STRING } from '@torc/base/record/value-type';
import { unstoredZeroBytes } from '@torc/collections/types/paged-string';

/** Returns the bytes that the record at `at` counts in addition to its own size. */
export function unstoredBytesOf(bytes: Uint8Array, at: number): number {
  if (winningSiblingType(bytes, at) !== PAGED_STRING) return 0;
  const valueAt = winningSiblingValueOffset(bytes, at);
  return unstoredZeroBytes(bytes, valueAt, valueAt + winningSiblingValueLength(bytes, at));
}
