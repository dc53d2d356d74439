/**
 * The type of a version's value, as it is stored in bits 3 to 6 of the version's flags. The value of a collection is
 * its head (`docs/internals/formats/collection.md`). A tombstone has no type, and counts as a string.
 */
export const STRING = 0;
export const HASH = 1;
export const LIST = 2;
export const SET = 3;
export const SORTED_SET = 4;
export const STREAM = 5;
/** A page of a collection. Pages are stored in buckets that clients cannot select. */
export const COLLECTION_PAGE_VALUE_TYPE = 6;
/** A large string that is stored like a collection (`docs/internals/paged-strings.md`). Clients see a string. */
export const PAGED_STRING = 7;
export const JSON_DOCUMENT = 8;

export type CollectionType =
  typeof HASH | typeof LIST | typeof SET | typeof SORTED_SET | typeof STREAM | typeof JSON_DOCUMENT;
/** The types whose value is a head. */
export type HeadType = CollectionType | typeof PAGED_STRING;
export type ValueType = typeof STRING | HeadType | typeof COLLECTION_PAGE_VALUE_TYPE;

/** The names that TYPE returns, indexed by type. */
export const TYPE_NAMES = ['string', 'hash', 'list', 'set', 'zset', 'stream', 'page', 'string', 'ReJSON-RL'] as const;

export const MAX_VALUE_TYPE: number = TYPE_NAMES.length - 1;

/** Returns the type as clients see it. */
export function visibleTypeOf(type: ValueType): ValueType {
  return type === PAGED_STRING ? STRING : type;
}
