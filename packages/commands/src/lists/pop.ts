/** LPOP, RPOP and LMPOP, and their blocking forms. */
import { LIST } from '@torc/base/record/value-type';
import type { Collection } from '@torc/collections/collection';
import { ELEMENTS_TREE_INDEX, EMPTY_LIST_TEMPLATE, type ListEnd, removeElements } from '@torc/collections/types/list';
import { SYNTAX_ERROR } from '../args.ts';
import { numKeysBlockingSpec, keyListBlockingSpec } from '../blocking-specs/standard-forms.ts';
import { parseTimeoutArg } from '../blocking-specs/timeout.ts';
import type { Call } from '../call.ts';
import { argBytes, deleteIfEmpty, openCollection, replyWithBulkString } from '../collection-access.ts';
import { CommandAborted, wrongArity } from '../errors.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { type TimeSlicedSteps, timeSlicedCommandHandler } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { parseCountArg, parseListEndArg } from './list-args.ts';
import { replyElements } from './read.ts';

const TAKES = ['RW', 'access', 'delete'];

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
    keySpecs: [{ flags: TAKES }],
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

function blockingPopRow(name: string, end: ListEnd): CommandTableRow {
  return {
    name,
    since: '2.0.0',
    summary: `Removes and returns the ${end}most element of the first list that has one, or waits for one.`,
    complexity: 'O(K + log N) for K keys',
    syntax: 'key ... timeout:double',
    writes: true,
    flags: ['blocking'],
    keySpecs: [{ flags: TAKES, last: -2 }],
    blocking: keyListBlockingSpec(LIST),
    ...timeSlicedCommandHandler(function* (call) {
      const { args, reply } = call;
      parseTimeoutArg(args, args.count - 1);
      const pace = new YieldPacer();
      for (let arg = 1; arg < args.count - 1; arg += 1) {
        if (pace.shouldYield(0)) yield;
        const list = openCollection(call, arg, EMPTY_LIST_TEMPLATE);
        if (list === undefined) continue;
        reply.array(2);
        replyWithBulkString(reply, argBytes(call, arg));
        return popOne(call, arg, list, end);
      }
      reply.nullArray();
    }),
  };
}

/** Runs LMPOP or BLMPOP. `numkeysAt` is the index of the argument that counts the keys. */
function* popFromFirst(call: Call, numkeysAt: number, timeoutArg?: number): TimeSlicedSteps {
  const { args, reply } = call;
  const endArg = numkeysAt + 1 + parseCountArg(call, numkeysAt, 1, 'ERR numkeys should be greater than 0');
  if (endArg >= args.count) throw new CommandAborted(SYNTAX_ERROR);
  const end = parseListEndArg(call, endArg);
  const hasCount = endArg + 2 < args.count && call.isWord(endArg + 1, 'count');
  const count = hasCount ? parseCountArg(call, endArg + 2, 1, 'ERR count should be greater than 0') : 1;
  if (args.count !== endArg + (hasCount ? 3 : 1)) throw new CommandAborted(SYNTAX_ERROR);
  if (timeoutArg !== undefined) parseTimeoutArg(args, timeoutArg);
  const pace = new YieldPacer();
  for (let arg = numkeysAt + 1; arg < endArg; arg += 1) {
    if (pace.shouldYield(0)) yield;
    const list = openCollection(call, arg, EMPTY_LIST_TEMPLATE);
    if (list === undefined) continue;
    reply.array(2);
    replyWithBulkString(reply, argBytes(call, arg));
    return yield* popMany(call, arg, list, end, count);
  }
  reply.nullArray();
}

const lmpop: CommandTableRow = {
  name: 'lmpop',
  since: '7.0.0',
  summary: 'Removes and returns elements from the first list that has any.',
  complexity: 'O(K + log N + M) for K keys and M elements',
  syntax: 'numkeys:integer key ... <LEFT | RIGHT> [COUNT count:integer]',
  writes: true,
  keySpecs: [{ flags: TAKES, countAt: 1 }],
  ...timeSlicedCommandHandler((call) => popFromFirst(call, 1)),
};

const blmpop: CommandTableRow = {
  name: 'blmpop',
  since: '7.0.0',
  summary: 'Removes and returns elements from the first list that has any, or waits for some.',
  complexity: 'O(K + log N + M) for K keys and M elements',
  syntax: 'timeout:double numkeys:integer key ... <LEFT | RIGHT> [COUNT count:integer]',
  writes: true,
  flags: ['blocking'],
  keySpecs: [{ flags: TAKES, countAt: 2 }],
  blocking: numKeysBlockingSpec(LIST),
  ...timeSlicedCommandHandler((call) => popFromFirst(call, 2, 1)),
};

export const POP_COMMANDS: readonly CommandTableRow[] = [
  popRow('lpop', 'left'),
  popRow('rpop', 'right'),
  blockingPopRow('blpop', 'left'),
  blockingPopRow('brpop', 'right'),
  lmpop,
  blmpop,
];
