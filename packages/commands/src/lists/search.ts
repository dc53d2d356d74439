/** LPOS, LINSERT and LREM, which search a list for an element. The last two write only the leaves that change. */
import type { Collection } from '@torc/collections/collection';
import { EMPTY_SPAN, type ByteSpan } from '@torc/collections/pages/span';
import { ELEMENTS_TREE_INDEX, EMPTY_LIST_TEMPLATE } from '@torc/collections/types/list';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import {
  argBytes,
  deleteIfEmpty,
  argBytesWithinValueSizeLimit,
  lookUpCollection,
  openCollection,
} from '../collection-access.ts';
import { CommandAborted } from '../errors.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { type TimeSlicedSteps, timeSlicedCommandHandler } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { parseSafeIntegerArg, parseCountArg } from '../values/number-args.ts';

const ZERO_RANK =
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list";

/** The size of the shortest integer in a reply. */
const MIN_INTEGER_BYTES = 4;

/** Walks a list from one end, and finds the elements that equal a given one. */
class Search {
  /** The rank of the element that `next` has found. */
  rank: number;
  readonly #list: Collection;
  readonly #element: ByteSpan;
  readonly #direction: 1 | -1;
  /** The number of elements that may still be compared. */
  #left: number;
  readonly #pace = new YieldPacer();
  #mustYield = false;

  constructor(list: Collection, element: ByteSpan, isForward: boolean, maxLength = Infinity) {
    const length = list.tree(ELEMENTS_TREE_INDEX).count;
    this.#list = list;
    this.#element = element;
    this.#direction = isForward ? 1 : -1;
    this.#left = Math.min(length, maxLength);
    this.rank = isForward ? -1 : length;
  }

  /** Moves to the next match, and returns whether there is one. */
  *next(): TimeSlicedSteps<boolean> {
    while (this.#left > 0) {
      if (this.#mustYield) yield;
      if (this.#step()) return true;
    }
    return false;
  }

  removeMatch(): void {
    this.#list.tree(ELEMENTS_TREE_INDEX).removeRange(this.rank, 1);
    if (this.#direction === 1) this.rank -= 1;
  }

  #step(): boolean {
    const cursor = this.#list.tree(ELEMENTS_TREE_INDEX).cursor();
    cursor.seekRank(this.rank + this.#direction);
    for (;;) {
      this.rank += this.#direction;
      this.#left -= 1;
      const element = cursor.value();
      this.#mustYield = this.#pace.shouldYield(element.length);
      if (element.equals(this.#element)) return true;
      if (this.#left === 0 || this.#mustYield) return false;
      if (this.#direction === 1) cursor.next();
      else cursor.previous();
    }
  }
}

interface PositionOptions {
  rank: number;
  count: number | undefined;
  maxLength: number;
}

function positionOptions(call: Call): PositionOptions {
  const options: PositionOptions = { rank: 1, count: undefined, maxLength: 0 };
  for (let arg = 3; arg < call.args.count; arg += 2) {
    if (arg + 1 === call.args.count) throw new CommandAborted(SYNTAX_ERROR);
    if (call.isWord(arg, 'rank')) options.rank = parseSafeIntegerArg(call.args, arg + 1);
    else if (call.isWord(arg, 'count')) options.count = parseCountArg(call, arg + 1, 0, "ERR COUNT can't be negative");
    else if (call.isWord(arg, 'maxlen'))
      options.maxLength = parseCountArg(call, arg + 1, 0, "ERR MAXLEN can't be negative");
    else throw new CommandAborted(SYNTAX_ERROR);
    if (options.rank === 0) throw new CommandAborted(ZERO_RANK);
  }
  return options;
}

const lpos: CommandTableRow = {
  name: 'lpos',
  since: '6.0.6',
  summary: 'Returns the indexes at which a list has an element.',
  complexity: 'O(N)',
  syntax: 'key element [RANK rank:integer] [COUNT num-matches:integer] [MAXLEN len:integer]',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  ...timeSlicedCommandHandler(function* (call) {
    const { reply } = call;
    const { rank, count, maxLength } = positionOptions(call);
    const list = lookUpCollection(call, 1, EMPTY_LIST_TEMPLATE);
    const search = list && new Search(list, argBytes(call, 2), rank > 0, maxLength || Infinity);
    const wanted = count === 0 ? Infinity : (count ?? 1);
    const found: number[] = [];
    for (let matches = 1; search !== undefined && found.length < wanted && (yield* search.next()); matches += 1) {
      if (matches < Math.abs(rank)) continue;
      found.push(search.rank);
      // The limit on replies also bounds this array.
      reply.reserveValues(found.length * MIN_INTEGER_BYTES);
    }
    if (count === undefined) return reply.value(found[0] ?? null);
    reply.array(found.length);
    const pace = new YieldPacer();
    for (const index of found) {
      reply.integer(index);
      if (pace.shouldYield(0)) yield;
    }
  }),
};

const linsert: CommandTableRow = {
  name: 'linsert',
  since: '2.2.0',
  summary: 'Inserts an element before or after the first occurrence of another.',
  complexity: 'O(N)',
  syntax: 'key <BEFORE | AFTER> pivot element',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['RW', 'insert'] }],
  ...timeSlicedCommandHandler(function* (call) {
    const isAfter = call.isWord(2, 'after');
    if (!isAfter && !call.isWord(2, 'before')) return call.reply.error(SYNTAX_ERROR);
    const list = openCollection(call, 1, EMPTY_LIST_TEMPLATE);
    if (list === undefined) return call.reply.integer(0);
    const search = new Search(list, argBytes(call, 3), true);
    if (!(yield* search.next())) return call.reply.integer(-1);
    const elements = list.tree(ELEMENTS_TREE_INDEX);
    elements.insertAt(search.rank + Number(isAfter), EMPTY_SPAN, argBytesWithinValueSizeLimit(call, 4));
    notifyKeyspaceEvent(call, 'linsert', 1);
    call.reply.integer(elements.count);
  }),
};

const lrem: CommandTableRow = {
  name: 'lrem',
  since: '1.0.0',
  summary: 'Removes occurrences of an element from a list.',
  complexity: 'O(N + M log N) for M removals',
  syntax: 'key count:integer element',
  writes: true,
  keySpecs: [{ flags: ['RW', 'delete'] }],
  ...timeSlicedCommandHandler(function* (call) {
    const count = parseSafeIntegerArg(call.args, 2);
    const list = openCollection(call, 1, EMPTY_LIST_TEMPLATE);
    if (list === undefined) return call.reply.integer(0);
    const search = new Search(list, argBytes(call, 3), count >= 0);
    const wanted = Math.abs(count) || Infinity;
    let removed = 0;
    for (; removed < wanted && (yield* search.next()); removed += 1) search.removeMatch();
    if (removed > 0) {
      notifyKeyspaceEvent(call, 'lrem', 1);
      deleteIfEmpty(call, 1, list);
    }
    call.reply.integer(removed);
  }),
};

export const LIST_SEARCH_COMMANDS: readonly CommandTableRow[] = [lpos, linsert, lrem];
