/** Supports replies whose length is known only after their elements have been written. */
import type { Call } from '../call.ts';

/** Moves the bytes that `writeHeader` appends to the offset `at`. Default: the front of the command's reply. */
export function prependReplyHeader(
  { reply, replyBegin }: Call,
  writeHeader: () => void,
  at: number = replyBegin,
): void {
  const bodyEnd = reply.end;
  writeHeader();
  const header = reply.bytes.slice(bodyEnd, reply.end);
  reply.bytes.copyWithin(at + header.length, at, bodyEnd);
  reply.bytes.set(header, at);
}
