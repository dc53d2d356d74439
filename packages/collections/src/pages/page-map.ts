/**
 * The page map of a head whose pages are found by number, and not through a tree. It tells a page that was never
 * written from one that is lost. The map is a sparse array (`sparse-bytes.ts`), in which bit n % 8 of byte n / 8 is set
 * if page n + 1 exists.
 */
import { ByteRange } from '@torc/base/byte-range';
import type { CollectionHeadRecord } from './head.ts';
import { ByteSpan } from './span.ts';
import { sparseByteAt, sparseEnd, writeSparseBytes } from './sparse-bytes.ts';

const NEW_BYTE = ByteSpan.of(new Uint8Array(1));

export function isPageInMap(head: CollectionHeadRecord, number: number): boolean {
  return isSet(head.content(), head.pageMapAt, number - 1);
}

export function addPageToMap(head: CollectionHeadRecord, number: number): void {
  const content = head.content();
  const index = (number - 1) >>> 3;
  NEW_BYTE.bytes[0] = sparseByteAt(content, head.pageMapAt, index) | (1 << ((number - 1) & 7));
  writeSparseBytes(head, content, head.pageMapAt, index, NEW_BYTE);
}

/** Yields the numbers of the pages in ascending order. */
export function* pagesInMap(head: CollectionHeadRecord): Generator<number> {
  const map = ByteRange.of(new Uint8Array(head.content().view().subarray(head.pageMapAt)));
  for (let bit = 0, end = 8 * sparseEnd(map, 0); bit < end; bit += 1) if (isSet(map, 0, bit)) yield bit + 1;
}

function isSet(content: ByteRange, at: number, bit: number): boolean {
  return ((sparseByteAt(content, at, bit >>> 3) >>> (bit & 7)) & 1) === 1;
}
