/** LMOVE and RPOPLPUSH, and their blocking forms. */
import { LIST } from '@torc/base/record/value-type';
import { ELEMENTS_TREE, LIST_SHAPE, type ListEnd, pushElement } from '@torc/collections/types/list';
import { blocksOnSource } from '../blocking-specs/standard-forms.ts';
import { timeoutAt } from '../blocking-specs/timeout.ts';
import type { Call } from '../call.ts';
import { argSpan, notifyChange, openCollection, openOrCreate, replySpan } from '../collection-access.ts';
import type { Row } from '../table/row.ts';
import { listEndAt } from './list-args.ts';
import { finishPop } from './pop.ts';

const [SOURCE, DESTINATION] = [1, 2];

function move(call: Call, from: ListEnd, to: ListEnd): void {
  const source = openCollection(call, SOURCE, LIST_SHAPE);
  if (source === undefined) return call.reply.null();
  const isRotation = argSpan(call, SOURCE).equals(argSpan(call, DESTINATION));
  const destination = isRotation ? source : openOrCreate(call, DESTINATION, LIST_SHAPE);
  const elements = source.tree(ELEMENTS_TREE);
  const cursor = elements.cursor();
  cursor.seekRank(from === 'left' ? 0 : elements.count - 1);
  const element = cursor.value();
  replySpan(call.reply, element);
  pushElement(destination, to, isRotation ? element.copy() : element);
  notifyChange(call, to === 'left' ? 'lpush' : 'rpush', DESTINATION, destination);
  finishPop(call, SOURCE, source, from, 1);
}

const MOVES = {
  complexity: 'O(log N)',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'access', 'delete'] }, { flags: ['RW', 'insert'], first: DESTINATION }],
} satisfies Partial<Row>;

const WAITS = {
  ...MOVES,
  flags: ['denyoom', 'noscript', 'blocking'],
  blocking: blocksOnSource(LIST),
} satisfies Partial<Row>;

const lmove: Row = {
  ...MOVES,
  name: 'lmove',
  since: '6.2.0',
  summary: 'Moves an element from an end of one list to an end of another, and returns it.',
  syntax: 'source:key destination:key <LEFT | RIGHT> <LEFT | RIGHT>',
  run: (call) => move(call, listEndAt(call, 3), listEndAt(call, 4)),
};

const rpoplpush: Row = {
  ...MOVES,
  name: 'rpoplpush',
  since: '1.2.0',
  summary: 'Moves the rightmost element of one list to the left end of another, and returns it.',
  syntax: 'source:key destination:key',
  run: (call) => move(call, 'right', 'left'),
};

const blmove: Row = {
  ...WAITS,
  name: 'blmove',
  since: '6.2.0',
  summary: 'Like LMOVE, but waits until the source has an element.',
  syntax: 'source:key destination:key <LEFT | RIGHT> <LEFT | RIGHT> timeout:double',
  run(call): void {
    const [from, to] = [listEndAt(call, 3), listEndAt(call, 4)];
    timeoutAt(call.args, 5);
    move(call, from, to);
  },
};

const brpoplpush: Row = {
  ...WAITS,
  name: 'brpoplpush',
  since: '2.2.0',
  summary: 'Like RPOPLPUSH, but waits until the source has an element.',
  syntax: 'source:key destination:key timeout:double',
  run(call): void {
    timeoutAt(call.args, 3);
    move(call, 'right', 'left');
  },
};

export const MOVE_ROWS: readonly Row[] = [lmove, rpoplpush, blmove, brpoplpush];
