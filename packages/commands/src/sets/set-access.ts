/** Opens the set that a command's argument names. */
import { SetCollection, EMPTY_SET_TEMPLATE } from '@torc/collections/types/set';
import type { Call } from '../call.ts';
import { lookUpCollection, newCollection, openCollection } from '../collection-access.ts';

/** Opens a set that the command only reads. */
export function lookUpSet(call: Call, arg: number): SetCollection | undefined {
  const collection = lookUpCollection(call, arg, EMPTY_SET_TEMPLATE);
  return collection === undefined ? undefined : new SetCollection(collection);
}

export function openSet(call: Call, arg: number): SetCollection | undefined {
  const collection = openCollection(call, arg, EMPTY_SET_TEMPLATE);
  return collection === undefined ? undefined : new SetCollection(collection);
}

export function newSet(call: Call, arg: number): SetCollection {
  return new SetCollection(newCollection(call, arg, EMPTY_SET_TEMPLATE));
}
