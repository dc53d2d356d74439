/** Opens, replaces and shrinks the sorted set that a command's argument names. */
import { assert } from '@torc/base/assert';
import { EMPTY_SORTED_SET_TEMPLATE, SortedSet } from '@torc/collections/types/sorted-set';
import type { KeyEvent } from '@torc/node/pubsub/keyspace-events';
import type { Call } from '../call.ts';
import { lookUpCollection, newCollection, openCollectionOfAnyType, openCollection } from '../collection-access.ts';
import { deleteKey, removeKey } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';

export function openSortedSet(call: Call, arg: number): SortedSet | undefined {
  const collection = openCollection(call, arg, EMPTY_SORTED_SET_TEMPLATE);
  return collection === undefined ? undefined : new SortedSet(collection);
}

/** Like `openSortedSet`, and counts a hit or a miss for INFO. */
export function lookUpSortedSet(call: Call, arg: number): SortedSet | undefined {
  const collection = lookUpCollection(call, arg, EMPTY_SORTED_SET_TEMPLATE);
  return collection === undefined ? undefined : new SortedSet(collection);
}

export function newSortedSet(call: Call, arg: number): SortedSet {
  return new SortedSet(newCollection(call, arg, EMPTY_SORTED_SET_TEMPLATE));
}

/**
 * Replaces a key's value with the members that `fill` adds or queues, and replies with their number. An empty result
 * deletes the key. The sources must already be open, because the key may be one of them.
 */
export function* storeSortedSet(
  call: Call,
  arg: number,
  event: KeyEvent,
  fill: (result: SortedSet) => TimeSlicedSteps<unknown>,
): TimeSlicedSteps {
  openCollectionOfAnyType(call, arg);
  const existed = call.view.live;
  const result = newSortedSet(call, arg);
  yield* fill(result);
  const isDistinct = result.flush();
  assert(isDistinct, 'a stored result has each member once');
  if (result.count > 0) {
    if (!existed) notifyKeyspaceEvent(call, 'new', arg);
    notifyKeyspaceEvent(call, event, arg);
  } else if (deleteKey(call, arg)) notifyKeyspaceEvent(call, 'del', arg);
  call.reply.integer(result.count);
}

/** Removes a range of ranks, which must not be empty, and deletes the key if no member is left. */
export function removeMembersInRankRange(
  call: Call,
  arg: number,
  event: KeyEvent,
  set: SortedSet,
  { first, count }: RankRange,
): void {
  notifyKeyspaceEvent(call, event, arg);
  if (count < set.count) return set.removeRange(first, count);
  removeKey(call, arg);
  notifyKeyspaceEvent(call, 'del', arg);
}

/** Consecutive members, in ascending order. */
export interface RankRange {
  readonly first: number;
  readonly count: number;
}
