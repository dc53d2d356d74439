/** The keys of the workload on collections. */
import { COLLECTION_TYPES, type CollectionType } from './command-generator.ts';

/** One BLPOP waits for both of these lists, which are in different slots. */
export const BLPOP_QUEUE_KEYS = ['{queue-a}jobs', '{queue-b}jobs'] as const;

/** BLMOVE takes jobs from the first list to the second. */
export const BLMOVE_SOURCE_KEY = '{queue-c}jobs';
export const BLMOVE_DESTINATION_KEY = '{queue-c}active';

export function keyPairNames(type: CollectionType, number: number, crossesSlots: boolean): [string, string] {
  return [`{${type}-${number}}a`, `{${type}-${number}${crossesSlots ? 'b' : ''}}b`];
}

export function isCollectionKey(key: string): boolean {
  return [...COLLECTION_TYPES, 'queue'].some((name) => key.startsWith(`{${name}-`));
}
