/** LSET and LTRIM. */
import { ELEMENTS_TREE_INDEX, EMPTY_LIST_TEMPLATE, removeElements } from '@torc/collections/types/list';
import { deleteIfEmpty, argBytesWithinValueSizeLimit, openCollection } from '../collection-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { OK_REPLY, type CommandTableRow } from '../table/row.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';
import { cursorAtIndex, resolveIndexRange } from './read.ts';

const lset: CommandTableRow = {
  name: 'lset',
  since: '1.0.0',
  summary: 'Replaces the element at an index of a list.',
  complexity: 'O(log N)',
  syntax: 'key index:integer element',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  replyIfChanged: OK_REPLY,
  run(call): void {
    const list = openCollection(call, 1, EMPTY_LIST_TEMPLATE);
    if (list === undefined) return call.reply.error('ERR no such key');
    const cursor = cursorAtIndex(list, parseSafeIntegerArg(call.args, 2));
    if (cursor === undefined) return call.reply.error('ERR index out of range');
    cursor.replace(argBytesWithinValueSizeLimit(call, 3));
    notifyKeyspaceEvent(call, 'lset', 1);
    call.reply.ok();
  },
};

const ltrim: CommandTableRow = {
  name: 'ltrim',
  since: '1.0.0',
  summary: 'Removes the elements of a list that are not between two indexes.',
  complexity: 'O(log N)',
  syntax: 'key start:integer stop:integer',
  writes: true,
  keySpecs: [{ flags: ['RW', 'delete'] }],
  replyIfChanged: OK_REPLY,
  run(call): void {
    const start = parseSafeIntegerArg(call.args, 2);
    const stop = parseSafeIntegerArg(call.args, 3);
    const list = openCollection(call, 1, EMPTY_LIST_TEMPLATE);
    if (list === undefined) return call.reply.ok();
    const length = list.tree(ELEMENTS_TREE_INDEX).count;
    const { first, count } = resolveIndexRange(length, start, stop);
    removeElements(list, 'right', length - first - count);
    removeElements(list, 'left', first);
    notifyKeyspaceEvent(call, 'ltrim', 1);
    deleteIfEmpty(call, 1, list);
    call.reply.ok();
  },
};

export const LIST_EDIT_COMMANDS: readonly CommandTableRow[] = [lset, ltrim];
