/** The parts of the collector's work that depend on a collection's type. Each call does a bounded amount of work. */
import { HASH, SORTED_SET, type ValueType } from '@torc/base/record/value-type';
import type { Collection } from '@torc/collections/collection';
import { earliestFieldExpiry, expireFields } from '@torc/collections/types/hash';
import { freeMembersOfDetachedSubtree } from '@torc/collections/types/sorted-set';

/** Detached nodes freed in one entry. A leaf of a sorted set also costs an index lookup for each of its members. */
const STEP_NODES = 32;

const STEP_FIELDS = 32;

export function freeSomeDetachedTreeNodes(type: ValueType, collection: Collection): void {
  if (type === SORTED_SET) return freeMembersOfDetachedSubtree(collection);
  for (let left = STEP_NODES; left > 0 && collection.hasDetached; left -= 1) collection.freeDetached();
}

/** Returns the earliest expiry of any element, or 0 if there is none. */
export function earliestElementExpiryMs(type: ValueType, collection: Collection): number {
  return type === HASH ? earliestFieldExpiry(collection) : 0;
}

/** Never empties a collection: the head of a hash expires with its last field. */
export function expireSomeElements(collection: Collection, cutoffMs: number): void {
  expireFields(collection, cutoffMs, STEP_FIELDS);
}
