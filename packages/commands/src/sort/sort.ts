/** SORT and SORT_RO. */
import { latin1Bytes } from '@torc/base/bytes';
import { ByteSpan } from '@torc/collections/pages/span';
import { EMPTY_LIST_TEMPLATE, pushElement } from '@torc/collections/types/list';
import type { CommandArgs } from '../args.ts';
import type { Call } from '../call.ts';
import { newCollection } from '../collection-access.ts';
import { deleteKey, readKey } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { YieldPacer, ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { SortOptions } from './sort-options.ts';
import { openSortSource } from './sort-source.ts';
import { Sorter } from './sorter.ts';

type Values = readonly (string | undefined)[];

const READ_KEYS = [
  { flags: ['RO', 'access'] },
  { flags: ['RO', 'access'], notes: 'The keys of BY and GET depend on the elements.', find: () => [] },
];

const SYNTAX =
  'key [BY pattern:pattern] [LIMIT {offset:integer count:integer}] [GET pattern:pattern] ... [ASC | DESC] [ALPHA]';

function sharedTraits(mayStore: boolean): Omit<CommandTableRow, 'name' | 'since' | 'summary'> {
  return {
    categories: ['set', 'sortedset', 'list', 'dangerous'],
    complexity: 'O(N log N)',
    opensCollections: true,
    // A pipeline orders commands by their declared keys, which do not include those of patterns.
    comesAfterAll: (args) => new SortOptions(args, mayStore).patternOption !== undefined,
    patternRefusal(args) {
      const option = new SortOptions(args, mayStore).patternOption;
      return option && `ERR ${option} option of SORT denied due to insufficient ACL permissions.`;
    },
    ...timeSlicedCommandHandler((call) => runSort(call, new SortOptions(call.args, mayStore))),
  };
}

const sort: CommandTableRow = {
  ...sharedTraits(true),
  name: 'sort',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [...READ_KEYS, { flags: ['OW', 'update'], notes: 'The key after STORE.', find: destinationArgs }],
  since: '1.0.0',
  summary: 'Sorts the elements of a list, set or sorted set, and returns or stores them.',
  syntax: `${SYNTAX} [STORE destination:key]`,
};

const sortRo: CommandTableRow = {
  ...sharedTraits(false),
  name: 'sort_ro',
  flags: ['readonly'],
  keySpecs: READ_KEYS,
  since: '7.0.0',
  summary: 'Returns the sorted elements of a list, set or sorted set.',
  syntax: SYNTAX,
};

function destinationArgs(args: CommandArgs): number[] {
  const { storeArg } = new SortOptions(args, true);
  return storeArg === undefined ? [] : [storeArg];
}

function* runSort(call: Call, options: SortOptions): TimeSlicedSteps {
  if (options.error !== undefined) return call.reply.error(options.error);
  const sorter = new Sorter(call, options);
  const source = openSortSource(call);
  const values = source === undefined ? [] : yield* sorter.result(source);
  yield* options.storeArg === undefined ? replyValues(call, values) : storeValues(call, options.storeArg, values);
}

function* replyValues({ reply }: Call, values: Values): TimeSlicedSteps {
  reply.array(values.length);
  for (const [index, value] of values.entries()) {
    if (value === undefined) reply.null();
    else reply.byteString(value);
    if ((index + 1) % ENTRIES_PER_YIELD === 0) yield;
  }
}

/** A missing value is stored as an empty string. */
function* storeValues(call: Call, arg: number, values: Values): TimeSlicedSteps {
  if (values.length === 0) {
    if (deleteKey(call, arg)) notifyKeyspaceEvent(call, 'del', arg);
    return call.reply.integer(0);
  }
  if (!readKey(call, arg)) notifyKeyspaceEvent(call, 'new', arg);
  const list = newCollection(call, arg, EMPTY_LIST_TEMPLATE);
  const pace = new YieldPacer();
  for (const value of values) {
    const element = ByteSpan.of(latin1Bytes(value ?? ''));
    pushElement(list, 'right', element);
    if (pace.shouldYield(element.length)) yield;
  }
  notifyKeyspaceEvent(call, 'sortstore', arg);
  call.reply.integer(values.length);
}

export const SORT_COMMANDS: readonly CommandTableRow[] = [sort, sortRo];
