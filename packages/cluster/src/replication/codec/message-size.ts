/**
 * Estimates the size of the items in replication messages. Splits election messages, hints and acknowledgements that
 * would exceed the message size limit.
 */
import type { EncodedRecordChanges, EncodedKeys } from '../changes.ts';
import type { SavedReply, LoggedRequest } from '../messages.ts';

/** Estimated size of a decoded item, without its payload. */
export const MESSAGE_ITEM_OVERHEAD_BYTES = 100;

interface Item {
  readonly changes?: EncodedRecordChanges;
  readonly reply?: SavedReply;
  readonly requests?: readonly LoggedRequest[];
  readonly inventory?: { readonly tail: EncodedKeys } | undefined;
}

export function estimateMessageItemBytes({ changes, requests, inventory, reply }: Item): number {
  let bytes = MESSAGE_ITEM_OVERHEAD_BYTES + (changes?.length ?? 0) + (reply?.length ?? 0);
  if (requests !== undefined)
    for (const request of requests) bytes += MESSAGE_ITEM_OVERHEAD_BYTES + request.reply.length;
  return bytes + (inventory?.tail.length ?? 0);
}

/** Splits the items into batches of at most `maxBytes`. An item larger than that forms a batch of its own. */
function* portions<T extends object>(items: readonly T[], maxBytes: number): Generator<T[]> {
  let portion: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const more = estimateMessageItemBytes(item);
    if (portion.length > 0 && bytes + more > maxBytes) {
      yield portion;
      [portion, bytes] = [[], 0];
    }
    portion.push(item);
    bytes += more;
  }
  if (portion.length > 0) yield portion;
}

/**
 * Splits a message made of several lists. If it fits the size limit, it is yielded whole; otherwise each yielded
 * message has a part of one list. Yields nothing if all lists are empty.
 */
export function* splitMessage<T extends { readonly [name in keyof T]: readonly object[] }>(
  lists: T,
  maxBytes: number,
): Generator<T> {
  const all: (readonly object[])[] = Object.values(lists);
  if ([...portions(all.flat(), maxBytes)].length === 1) {
    yield lists;
    return;
  }
  const none = Object.fromEntries(Object.keys(lists).map((name) => [name, []]));
  for (const [name, list] of Object.entries<readonly object[]>(lists)) {
    for (const portion of portions(list, maxBytes)) yield { ...none, [name]: portion } as unknown as T;
  }
}
