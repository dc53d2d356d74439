/** Reads the elements of a list, set or sorted set by rank. */
import { LIST, SET, SORTED_SET } from '@torc/base/record/value-type';
import type { ByteSpan } from '@torc/collections/pages/span';
import type { Cursor } from '@torc/collections/tree/cursor';
import { ELEMENTS_TREE_INDEX } from '@torc/collections/types/list';
import { SetCollection } from '@torc/collections/types/set';
import { SortedSet } from '@torc/collections/types/sorted-set';
import type { Call } from '../call.ts';
import { openCollectionOfAnyType } from '../collection-access.ts';
import { CommandAborted, WRONG_TYPE } from '../errors.ts';
import { countHitOrMiss } from '../key-access.ts';

export interface SortSource {
  readonly count: number;
  /** False for a set, whose order is arbitrary. */
  readonly isOrdered: boolean;
  /** Returns a function that returns the next element with each call, starting at `rank`. */
  readFrom(rank: number): () => ByteSpan;
}

/** Opens the key in argument 1. Returns `undefined` if it has no value. */
export function openSortSource(call: Call): SortSource | undefined {
  const collection = openCollectionOfAnyType(call, 1);
  const { live, type } = call.view;
  countHitOrMiss(call, 1, live);
  if (!live) return undefined;
  if (collection !== undefined && type === LIST) {
    const tree = collection.tree(ELEMENTS_TREE_INDEX);
    const cursor = tree.cursor();
    return { count: tree.count, isOrdered: true, readFrom: (rank) => reader(cursor, rank, () => cursor.value()) };
  }
  if (collection !== undefined && type === SET) {
    const { map } = new SetCollection(collection);
    return { count: map.count, isOrdered: false, readFrom: (rank) => reader(map.cursor, rank, () => map.field()) };
  }
  if (collection === undefined || type !== SORTED_SET) throw new CommandAborted(WRONG_TYPE);
  const set = new SortedSet(collection);
  return {
    count: set.count,
    isOrdered: true,
    readFrom(rank) {
      const members = set.from(rank);
      return () => {
        members.next();
        return members.member;
      };
    },
  };
}

function reader(cursor: Cursor, rank: number, element: () => ByteSpan): () => ByteSpan {
  cursor.seekRank(rank);
  return () => {
    const current = element();
    cursor.next();
    return current;
  };
}
