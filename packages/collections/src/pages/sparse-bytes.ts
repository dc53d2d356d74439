/**
 * A byte array that is stored without its leading and trailing zeros. It lies at the end of a head or page, from the
 * offset `at` of that content on:
 *
 *     u16 index of the first stored byte | the stored bytes
 */
import type { ByteRange } from '@torc/base/byte-range';
import { copyBytes, copyBetweenDataViews } from '@torc/base/bytes';
import type { UncommittedPageDraft } from './draft.ts';
import type { ByteSpan } from './span.ts';

export const SPARSE_HEADER_BYTES = 2;

/** Returns the index that follows the last stored byte. */
export function sparseEnd({ words, start, end }: ByteRange, at: number): number {
  return words.getUint16(start + at, true) + end - (start + at + SPARSE_HEADER_BYTES);
}

export function sparseByteAt({ bytes, words, start, end }: ByteRange, at: number, index: number): number {
  const storedIndex = index - words.getUint16(start + at, true);
  const offset = start + at + SPARSE_HEADER_BYTES + storedIndex;
  return storedIndex < 0 || offset >= end ? 0 : (bytes[offset] as number);
}

/** Copies the stored bytes whose indexes are in `[from, to)`. The byte with index 0 would go to the offset `origin`. */
export function copySparseBytes(
  content: ByteRange,
  at: number,
  [from, to]: readonly [number, number],
  into: DataView,
  origin: number,
): void {
  const first = content.words.getUint16(content.start + at, true);
  const offset = content.start + at + SPARSE_HEADER_BYTES - first;
  const low = Math.max(from, first);
  const high = Math.min(to, content.end - offset);
  if (low < high) copyBetweenDataViews(content.words, offset + low, offset + high, into, origin + low);
}

/** Overwrites the bytes from `index` on. `content` is the current content of `draft`. */
export function writeSparseBytes(
  draft: Pick<UncommittedPageDraft, 'splice' | 'journal'>,
  content: ByteRange,
  at: number,
  index: number,
  { bytes, start, end }: ByteSpan,
): void {
  const storedBytes = content.length - at - SPARSE_HEADER_BYTES;
  const first = storedBytes === 0 ? index : content.words.getUint16(content.start + at, true);
  if (index < first || storedBytes === 0) {
    const headerAt = draft.splice(at, SPARSE_HEADER_BYTES, SPARSE_HEADER_BYTES);
    draft.journal.words.setUint16(headerAt, index, true);
  }
  // The splice covers the new bytes, and any gap between them and the stored ones.
  const low = Math.min(index, first + storedBytes);
  const high = Math.max(index + end - start, first);
  const firstRemoved = Math.max(low, first);
  const removedBytes = Math.min(high, first + storedBytes) - firstRemoved;
  const insertedAt = draft.splice(at + SPARSE_HEADER_BYTES + firstRemoved - first, removedBytes, high - low);
  if (high - low > end - start) draft.journal.bytes.fill(0, insertedAt, insertedAt + high - low);
  copyBytes(bytes, start, end, draft.journal.bytes, insertedAt + index - low);
}
