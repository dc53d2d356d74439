/** Supports replies whose length is known only after their elements have been written. */
import { assert } from '@torc/base/assert';
import { copyBytes } from '@torc/base/bytes';
import type { Call } from '../call.ts';

const HEADER = new Uint8Array(256);

/**
 * Inserts a header before elements that have already been written. `writeHeader` may write at most 256 bytes, which are
 * then moved to the offset `at`, by default the start of the command's reply.
 */
export function prependReplyHeader(
  { reply, replyBegin }: Call,
  writeHeader: () => void,
  at: number = replyBegin,
): void {
  const bodyEnd = reply.end;
  writeHeader();
  const { bytes, end } = reply;
  assert(end - bodyEnd <= HEADER.length, 'a prepended header must be short');
  copyBytes(bytes, bodyEnd, end, HEADER, 0);
  bytes.copyWithin(at + end - bodyEnd, at, bodyEnd);
  copyBytes(HEADER, 0, end - bodyEnd, bytes, at);
}
