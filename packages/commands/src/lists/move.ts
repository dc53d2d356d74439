/** LMOVE and RPOPLPUSH, and their blocking forms. */
import { LIST } from '@torc/base/record/value-type';
import { ELEMENTS_TREE_INDEX, EMPTY_LIST_TEMPLATE, type ListEnd, pushElement } from '@torc/collections/types/list';
import { SYNTAX_ERROR } from '../args.ts';
import { blockingSpecOnSourceKey } from '../blocking-specs/standard-forms.ts';
import { parseTimeoutArg } from '../blocking-specs/timeout.ts';
import type { Call } from '../call.ts';
import {
  argBytes,
  notifyCollectionChange,
  openCollection,
  openOrCreateCollection,
  replyWithBulkString,
} from '../collection-access.ts';
import { abortCommand } from '../errors.ts';
import type { CommandTableRow } from '../table/row.ts';
import { removePoppedElements } from './pop.ts';

const [SOURCE, DESTINATION] = [1, 2];

function move(call: Call, from: ListEnd, to: ListEnd): void {
  const source = openCollection(call, SOURCE, EMPTY_LIST_TEMPLATE);
  if (source === undefined) return call.reply.null();
  const isRotation = argBytes(call, SOURCE).equals(argBytes(call, DESTINATION));
  const destination = isRotation ? source : openOrCreateCollection(call, DESTINATION, EMPTY_LIST_TEMPLATE);
  const elements = source.tree(ELEMENTS_TREE_INDEX);
  const cursor = elements.cursor();
  cursor.seekRank(from === 'left' ? 0 : elements.count - 1);
  const element = cursor.value();
  replyWithBulkString(call.reply, element);
  pushElement(destination, to, isRotation ? element.copy() : element);
  notifyCollectionChange(call, to === 'left' ? 'lpush' : 'rpush', DESTINATION, destination);
  removePoppedElements(call, SOURCE, source, from, 1);
}

function parseListEndArg(call: Call, arg: number): ListEnd {
  if (call.isWord(arg, 'left')) return 'left';
  return call.isWord(arg, 'right') ? 'right' : abortCommand(SYNTAX_ERROR);
}

const MOVES = {
  complexity: 'O(log N)',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'access', 'delete'] }, { flags: ['RW', 'insert'], first: DESTINATION }],
} satisfies Partial<CommandTableRow>;

const WAITS = {
  ...MOVES,
  flags: ['denyoom', 'blocking'],
  blocking: blockingSpecOnSourceKey(LIST),
} satisfies Partial<CommandTableRow>;

const lmove: CommandTableRow = {
  ...MOVES,
  name: 'lmove',
  since: '6.2.0',
  summary: 'Moves an element from an end of one list to an end of another, and returns it.',
  syntax: 'source:key destination:key <LEFT | RIGHT> <LEFT | RIGHT>',
  run: (call) => move(call, parseListEndArg(call, 3), parseListEndArg(call, 4)),
};

const rpoplpush: CommandTableRow = {
  ...MOVES,
  name: 'rpoplpush',
  since: '1.2.0',
  summary: 'Moves the rightmost element of one list to the left end of another, and returns it.',
  syntax: 'source:key destination:key',
  run: (call) => move(call, 'right', 'left'),
};

const blmove: CommandTableRow = {
  ...WAITS,
  name: 'blmove',
  since: '6.2.0',
  summary: 'Like LMOVE, but waits until the source has an element.',
  syntax: 'source:key destination:key <LEFT | RIGHT> <LEFT | RIGHT> timeout:double',
  run(call): void {
    const [from, to] = [parseListEndArg(call, 3), parseListEndArg(call, 4)];
    parseTimeoutArg(call.args, 5);
    move(call, from, to);
  },
};

const brpoplpush: CommandTableRow = {
  ...WAITS,
  name: 'brpoplpush',
  since: '2.2.0',
  summary: 'Like RPOPLPUSH, but waits until the source has an element.',
  syntax: 'source:key destination:key timeout:double',
  run(call): void {
    parseTimeoutArg(call.args, 3);
    move(call, 'right', 'left');
  },
};

export const LIST_MOVE_COMMANDS: readonly CommandTableRow[] = [lmove, rpoplpush, blmove, brpoplpush];
