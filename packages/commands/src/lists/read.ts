/** LLEN, LINDEX and LRANGE. */
import type { Collection } from '@torc/collections/collection';
import type { Cursor } from '@torc/collections/tree/cursor';
import { ELEMENTS_TREE_INDEX, EMPTY_LIST_TEMPLATE } from '@torc/collections/types/list';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Call } from '../call.ts';
import { lookUpCollection, replyWithBulkString } from '../collection-access.ts';
import { type TimeSlicedSteps, timeSlicedCommandHandler } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import type { CommandTableRow } from '../table/row.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';

/** Returns a cursor at an element, or `undefined` if there is none. A negative index counts from the right end. */
export function cursorAtIndex(list: Collection, index: number): Cursor | undefined {
  const elements = list.tree(ELEMENTS_TREE_INDEX);
  const rank = index < 0 ? elements.count + index : index;
  if (rank < 0 || rank >= elements.count) return undefined;
  const cursor = elements.cursor();
  cursor.seekRank(rank);
  return cursor;
}

/** Converts the inclusive indexes of LRANGE and LTRIM into ranks. */
export function resolveIndexRange(length: number, start: number, stop: number): { first: number; count: number } {
  const first = Math.min(length, start < 0 ? Math.max(0, length + start) : start);
  const last = stop < 0 ? length + stop : Math.min(stop, length - 1);
  return { first, count: Math.max(0, last - first + 1) };
}

/** Replies with an array of `count` elements, starting at rank `first`. */
export function* replyElements(
  call: Call,
  list: Collection,
  first: number,
  count: number,
  isForward: boolean,
): TimeSlicedSteps {
  call.reply.array(count);
  const cursor = list.tree(ELEMENTS_TREE_INDEX).cursor();
  if (count > 0) cursor.seekRank(first);
  for (let left = count; left > 0; left -= ENTRIES_PER_YIELD) {
    if (left < count) yield;
    replyStep(call.reply, cursor, left, isForward);
  }
}

/** Does not move beyond the last of the `left` elements, because that could read another page. */
function replyStep(reply: ReplyBuffer, cursor: Cursor, left: number, isForward: boolean): void {
  for (let done = 1; done <= ENTRIES_PER_YIELD; done += 1) {
    replyWithBulkString(reply, cursor.value());
    if (done === left) return;
    if (isForward) cursor.next();
    else cursor.previous();
  }
}

const llen: CommandTableRow = {
  name: 'llen',
  since: '1.0.0',
  summary: 'Returns the length of a list.',
  syntax: 'key',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO'] }],
  run: (call) =>
    call.reply.integer(lookUpCollection(call, 1, EMPTY_LIST_TEMPLATE)?.tree(ELEMENTS_TREE_INDEX).count ?? 0),
};

const lindex: CommandTableRow = {
  name: 'lindex',
  since: '1.0.0',
  summary: 'Returns the element at an index of a list.',
  complexity: 'O(log N)',
  syntax: 'key index:integer',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  run(call): void {
    const list = lookUpCollection(call, 1, EMPTY_LIST_TEMPLATE);
    const cursor = list && cursorAtIndex(list, parseSafeIntegerArg(call.args, 2));
    if (cursor === undefined) call.reply.null();
    else replyWithBulkString(call.reply, cursor.value());
  },
};

const lrange: CommandTableRow = {
  name: 'lrange',
  since: '1.0.0',
  summary: 'Returns the elements of a list between two indexes.',
  complexity: 'O(log N + M) for M elements',
  syntax: 'key start:integer stop:integer',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  ...timeSlicedCommandHandler(function* (call) {
    const start = parseSafeIntegerArg(call.args, 2);
    const stop = parseSafeIntegerArg(call.args, 3);
    const list = lookUpCollection(call, 1, EMPTY_LIST_TEMPLATE);
    if (list === undefined) return call.reply.array(0);
    const { first, count } = resolveIndexRange(list.tree(ELEMENTS_TREE_INDEX).count, start, stop);
    yield* replyElements(call, list, first, count, true);
  }),
};

export const LIST_READ_COMMANDS: readonly CommandTableRow[] = [llen, lindex, lrange];
