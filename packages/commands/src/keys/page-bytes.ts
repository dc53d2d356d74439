/** Estimates the size of a collection's pages from a sample of its entries, for MEMORY USAGE. */
import type { Collection } from '@torc/collections/collection';
import { LEAF_SLOT_BYTES } from '@torc/collections/tree/node';
import { PagedString } from '@torc/collections/types/paged-string';

/** The samples of each tree. Each reads a path of pages. Redis takes as many by default. */
const SAMPLES = 5;

/** Detached pages, which the collector will free, are not counted. */
export function estimateCollectionPageBytes(collection: Collection): number {
  if (collection.head.identity === undefined) return 0;
  if (collection.head.hasPageMap) return new PagedString(collection).storedBytes;
  let bytes = 0;
  for (let index = 0; index < collection.head.treeCount - 1; index += 1) {
    const tree = collection.tree(index);
    const cursor = tree.cursor();
    const samples = Math.min(SAMPLES, tree.count);
    for (let sample = 0; sample < samples; sample += 1) {
      cursor.seekRank(Math.floor((sample * tree.count) / samples));
      bytes += ((LEAF_SLOT_BYTES + cursor.key().length + cursor.value().length) * tree.count) / samples;
    }
  }
  return Math.round(bytes);
}
