/** The request for one page of a scan, and its reply. */
import { assert } from '@torc/base/assert';
import type { MessageForm } from './form.ts';
import { PEER_LIMITS, tooLong } from './limits.ts';
import type { ListedKeys, ListKeys, PositionRange } from './messages.ts';
import { blobBytes, REPLY_BYTES, REQUEST_BYTES } from './writer.ts';

const FROM_COPY = 1;

const OUT_OF_ORDER = 'ranges of positions are missing or out of order';

export const listKeysForm: MessageForm<ListKeys> = {
  number: 20,
  bodyBytes: ({ ranges }) => REQUEST_BYTES + 11 + 8 * ranges.length,
  write(message, writer) {
    assert(areInOrder(message.ranges), OUT_OF_ORDER);
    writer.request(message);
    writer.u16(message.bucket);
    writer.u8(message.fromCopy ? FROM_COPY : 0);
    writer.u32(message.place);
    writer.u16(checkedCount(message.limit));
    writer.u16(checkedCount(message.ranges.length));
    for (const { from, to } of message.ranges) {
      writer.u32(from);
      writer.u32(to);
    }
  },
  read(stamp, reader) {
    const [id, remainingMs, bucket] = [reader.u32(), reader.u32(), reader.u16()];
    const [fromCopy, place, limit] = [reader.flags(FROM_COPY) !== 0, reader.u32(), checkedCount(reader.u16())];
    const ranges = Array.from({ length: checkedCount(reader.u16()) }, () => ({ from: reader.u32(), to: reader.u32() }));
    if (!areInOrder(ranges)) throw reader.error(OUT_OF_ORDER);
    return { kind: 'list-keys', stamp, id, remainingMs, bucket, fromCopy, place, limit, ranges };
  },
};

export const listedKeysForm: MessageForm<ListedKeys> = {
  number: 21,
  bodyBytes: ({ keys }) => keys.reduce((bytes, key) => bytes + blobBytes(key), REPLY_BYTES + 10),
  write(message, writer) {
    writer.reply(message);
    writer.u53(message.next);
    writer.u16(checkedCount(message.keys.length));
    for (const key of message.keys) writer.blob(key, 'keyBytes');
  },
  read: (stamp, reader) => ({
    kind: 'listed-keys',
    stamp,
    id: reader.u32(),
    next: reader.u53(),
    keys: Array.from({ length: checkedCount(reader.u16()) }, () => reader.blob('keyBytes')),
  }),
};

function checkedCount(count: number): number {
  if (count > PEER_LIMITS.pageEntries) throw tooLong(count, 'pageEntries');
  return count;
}

function areInOrder(ranges: readonly PositionRange[]): boolean {
  return ranges.length > 0 && ranges.every(({ from, to }, at) => from <= to && from > (ranges[at - 1]?.to ?? -1));
}
