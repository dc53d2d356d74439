/** The keys of the workload on collections. */
import { COLLECTION_TYPES, type CollectionType } from './draw-commands.ts';

/** One BLPOP waits for both of these lists, which are in different slots. */
export const POPPED_QUEUES = ['{queue-a}jobs', '{queue-b}jobs'] as const;

/** BLMOVE takes jobs from the first list to the second. */
export const MOVED_QUEUE = '{queue-c}jobs';
export const WORK_IN_PROGRESS = '{queue-c}active';

export function pairKeys(type: CollectionType, number: number): [string, string] {
  return [`{${type}-${number}}a`, `{${type}-${number}}b`];
}

export function isCollectionKey(key: string): boolean {
  return [...COLLECTION_TYPES, 'queue'].some((name) => key.startsWith(`{${name}-`));
}
