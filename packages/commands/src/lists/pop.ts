/** LPOP, RPOP and LMPOP, and their blocking forms. */
import { LIST } from '@torc/base/record/value-type';
import type { Collection } from '@torc/collections/collection';
import { ELEMENTS_TREE_INDEX, EMPTY_LIST_TEMPLATE, type ListEnd, removeElements } from '@torc/collections/types/list';
import type { Call } from '../call.ts';
import { deleteIfEmpty, openCollection, replyWithBulkString } from '../collection-access.ts';
import { wrongArity } from '../errors.ts';
import { blockingPopTraits, multiPopTraits, POPPED_KEY_FLAGS, type PopSpec } from '../multi-key-pops.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { type TimeSlicedSteps, timeSlicedCommandHandler } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { parseCountArg } from '../values/number-args.ts';
import { replyElements } from './read.ts';

/** Removes elements that the command has already read, and deletes the key if none remain. */
export function removePoppedElements(call: Call, arg: number, list: Collection, end: ListEnd, count: number): void {
  removeElements(list, end, count);
  notifyKeyspaceEvent(call, end === 'left' ? 'lpop' : 'rpop', arg);
  deleteIfEmpty(call, arg, list);
}

function popOne(call: Call, arg: number, list: Collection, end: ListEnd): void {
  const elements = list.tree(ELEMENTS_TREE_INDEX);
  const cursor = elements.cursor();
  cursor.seekRank(end === 'left' ? 0 : elements.count - 1);
  replyWithBulkString(call.reply, cursor.value());
  removePoppedElements(call, arg, list, end, 1);
}

function* popMany(call: Call, arg: number, list: Collection, end: ListEnd, maxCount: number): TimeSlicedSteps {
  const length = list.tree(ELEMENTS_TREE_INDEX).count;
  const count = Math.min(maxCount, length);
  yield* replyElements(call, list, end === 'left' ? 0 : length - 1, count, end === 'left');
  if (count > 0) removePoppedElements(call, arg, list, end, count);
}

function popRow(name: string, end: ListEnd): CommandTableRow {
  return {
    name,
    since: '1.0.0',
    summary: `Removes and returns elements from the ${end} end of a list.`,
    complexity: 'O(log N + M) for M elements',
    syntax: 'key [count:integer]',
    writes: true,
    flags: ['fast'],
    keySpecs: [{ flags: POPPED_KEY_FLAGS }],
    ...timeSlicedCommandHandler(function* (call) {
      const { args, reply } = call;
      if (args.count > 3) return reply.error(wrongArity({ name }));
      const count =
        args.count === 3 ? parseCountArg(call, 2, 0, 'ERR value is out of range, must be positive') : undefined;
      const list = openCollection(call, 1, EMPTY_LIST_TEMPLATE);
      if (list === undefined) return count === undefined ? reply.null() : reply.nullArray();
      if (count === undefined) popOne(call, 1, list, end);
      else yield* popMany(call, 1, list, end, count);
    }),
  };
}

const LIST_POPS: PopSpec<Collection, ListEnd> = {
  type: LIST,
  ends: ['left', 'right'],
  width: 1,
  open: (call, arg) => openCollection(call, arg, EMPTY_LIST_TEMPLATE),
  popOne,
  popMany,
};

function blockingPopRow(name: string, end: ListEnd): CommandTableRow {
  return {
    name,
    since: '2.0.0',
    summary: `Removes and returns the ${end}most element of the first list that has one, or waits for one.`,
    flags: ['blocking'],
    ...blockingPopTraits(LIST_POPS, end),
  };
}

const lmpop: CommandTableRow = {
  name: 'lmpop',
  since: '7.0.0',
  summary: 'Removes and returns elements from the first list that has any.',
  complexity: 'O(K + log N + M) for K keys and M elements',
  ...multiPopTraits(LIST_POPS, false),
};

const blmpop: CommandTableRow = {
  ...lmpop,
  name: 'blmpop',
  summary: 'Removes and returns elements from the first list that has any, or waits for some.',
  ...multiPopTraits(LIST_POPS, true),
};

export const POP_COMMANDS: readonly CommandTableRow[] = [
  popRow('lpop', 'left'),
  popRow('rpop', 'right'),
  blockingPopRow('blpop', 'left'),
  blockingPopRow('brpop', 'right'),
  lmpop,
  blmpop,
];
