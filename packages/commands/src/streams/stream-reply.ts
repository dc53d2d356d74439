/** Writes IDs and entries as replies. */
import type { ByteSpan } from '@torc/collections/pages/span';
import { entryIdAt, type Stream } from '@torc/collections/types/stream';
import { EntryReader } from '@torc/collections/types/stream-entry';
import type { StreamId } from '@torc/collections/types/stream-id';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';

/** Room for two safe integers and a dash. */
const ID_TEXT = new Uint8Array(33);

export function replyId(reply: ReplyBuffer, id: StreamId): void {
  const { ms, sequence } = id;
  if (typeof ms !== 'number' || typeof sequence !== 'number') return reply.byteString(id.toString());
  const dash = writeDigitsBefore(ID_TEXT.length, sequence) - 1;
  ID_TEXT[dash] = 0x2d;
  reply.bulk(ID_TEXT, writeDigitsBefore(dash, ms), ID_TEXT.length);
}

/** Returns the offset of the first digit. */
function writeDigitsBefore(end: number, value: number): number {
  let at = end;
  let rest = value;
  do {
    const tenth = Math.floor(rest / 10);
    at -= 1;
    ID_TEXT[at] = 0x30 + (rest - tenth * 10);
    rest = tenth;
  } while (rest > 0);
  return at;
}

/** Writes an ID with its fields and values, or with a null if the entry has been deleted. */
export function replyEntry(reply: ReplyBuffer, id: StreamId, entry: ByteSpan | undefined): void {
  reply.array(2);
  replyId(reply, id);
  if (entry === undefined) return reply.nullArray();
  const reader = new EntryReader(entry);
  reply.array(reader.count);
  for (let left = reader.count; left > 0; left -= 1) {
    reader.next();
    reply.bulk(entry.bytes, reader.start, reader.end, entry.words);
  }
}

/** Writes an array of `count` entries, starting at rank `first`. */
export function* replyEntries(
  reply: ReplyBuffer,
  stream: Stream,
  first: number,
  count: number,
  isReversed = false,
): TimeSlicedSteps {
  reply.array(count);
  if (count === 0) return;
  const cursor = stream.cursorAt(first);
  const pace = new YieldPacer();
  for (let written = 1; ; written += 1) {
    const entry = cursor.value();
    replyEntry(reply, entryIdAt(cursor), entry);
    if (written === count) return;
    if (isReversed) cursor.previous();
    else cursor.next();
    if (pace.shouldYield(entry.length)) yield;
  }
}
