/** The count argument and the reply that HRANDFIELD, SRANDMEMBER and ZRANDMEMBER share. */
import { MAX_REPLY_BYTES, ReplyTooLong } from '@torc/wire/resp/reply-buffer';
import { NOT_AN_INTEGER } from '../args.ts';
import type { Call } from '../call.ts';
import { CommandAborted, abortCommand } from '../errors.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { type Int64, INT64_MAX, INT64_MIN } from '../values/int64.ts';
import type { RankIndexedEntries, UnexpiredEntries } from './unexpired-entries.ts';

/** The size of an empty bulk string. */
const MIN_VALUE_BYTES = 6;

/** Throws `ReplyTooLong` if `count` values cannot fit into a reply, however short they are. */
export function requireCountWithinReplyLimit(count: number): void {
  if (count * MIN_VALUE_BYTES > MAX_REPLY_BYTES) throw new ReplyTooLong(MAX_REPLY_BYTES);
}

export function parseRandomCountArg(call: Call, arg: number): Int64 {
  const count = call.int64(arg) ?? abortCommand(NOT_AN_INTEGER);
  if (count !== INT64_MIN) return count;
  throw new CommandAborted(`ERR value is out of range, value must between ${-INT64_MAX} and ${INT64_MAX}`);
}

/**
 * Replies with an array of up to `count` distinct entries. A negative count asks for exactly that many, which may
 * repeat. `write` adds the entry at the map's cursor to the reply, as `width` elements of the array.
 */
export function* replyRandomEntries(
  call: Call,
  entries: UnexpiredEntries<RankIndexedEntries>,
  count: number,
  width: number,
  write: () => void,
): TimeSlicedSteps {
  const picks = count < 0 ? -count : Math.min(count, entries.count);
  if (entries.count === 0) return call.reply.array(0);
  requireCountWithinReplyLimit(picks * width);
  call.reply.array(picks * width);
  const random = () => call.server.random();
  yield* count < 0 ? entries.pickRepeated(random, picks, write) : entries.pickDistinct(random, picks, write);
}

/** Replies with one entry, or with a null if there is none. */
export function* replyRandomEntry(
  call: Call,
  entries: UnexpiredEntries<RankIndexedEntries>,
  write: () => void,
): TimeSlicedSteps {
  if (entries.count === 0) return call.reply.null();
  yield* entries.pickRepeated(() => call.server.random(), 1, write);
}
