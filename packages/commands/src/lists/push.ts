/** LPUSH, RPUSH, LPUSHX and RPUSHX. */
import type { Collection } from '@torc/collections/collection';
import type { ByteSpan } from '@torc/collections/pages/span';
import { ELEMENTS_TREE_INDEX, EMPTY_LIST_TEMPLATE, type ListEnd, pushElements } from '@torc/collections/types/list';
import { type ArgumentBatchingSpec, runInArgumentBatches } from '../argument-batches.ts';
import {
  argBytesWithinValueSizeLimit,
  notifyCollectionChange,
  openCollection,
  openOrCreateCollection,
} from '../collection-access.ts';
import type { CommandTableRow } from '../table/row.ts';

function pushRow(name: string, since: string, end: ListEnd, creates: boolean): CommandTableRow {
  const event = end === 'left' ? 'lpush' : 'rpush';
  const pushes: ArgumentBatchingSpec<Collection> = {
    first: 2,
    width: 1,
    run(call, firstArg, endArg, list): number {
      const elements: ByteSpan[] = [argBytesWithinValueSizeLimit(call, firstArg)];
      for (let arg = firstArg + 1; arg < endArg; arg += 1) elements.push(argBytesWithinValueSizeLimit(call, arg));
      pushElements(list, end, elements);
      return endArg - firstArg;
    },
    finish(call, _, list): void {
      notifyCollectionChange(call, event, 1, list);
      call.reply.integer(list.tree(ELEMENTS_TREE_INDEX).count);
    },
  };
  return {
    name,
    since,
    summary: `Adds elements at the ${end} end of a list${creates ? '' : ', if the list exists'}.`,
    complexity: 'O(log N) for each element',
    syntax: 'key element ...',
    writes: true,
    flags: ['denyoom', 'fast'],
    keySpecs: [{ flags: ['RW', 'insert'] }],
    run(call): void {
      const list = creates
        ? openOrCreateCollection(call, 1, EMPTY_LIST_TEMPLATE)
        : openCollection(call, 1, EMPTY_LIST_TEMPLATE);
      if (list === undefined) call.reply.integer(0);
      else runInArgumentBatches(call, pushes, list);
    },
  };
}

export const PUSH_COMMANDS: readonly CommandTableRow[] = [
  pushRow('lpush', '1.0.0', 'left', true),
  pushRow('rpush', '1.0.0', 'right', true),
  pushRow('lpushx', '2.2.0', 'left', false),
  pushRow('rpushx', '2.2.0', 'right', false),
];
