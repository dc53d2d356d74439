/**
 * Verifies a head or a page that comes from outside, before it is stored. Commands trust the lengths within a node, so
 * a wrong one would expose or overwrite neighbouring memory. Each record is checked by itself: the links between pages
 * are checked when they are followed, and the meaning of keys and values is not checked.
 *
 * Both functions throw a `DamagedCollectionError`.
 */
import type { ByteRange } from '@torc/base/byte-range';
import { type CollectionType, HASH, JSON_DOCUMENT, LIST, SET, SORTED_SET, STREAM } from '@torc/base/record/value-type';
import type { Collection } from './collection.ts';
import { DamagedCollectionError } from './pages/damaged-collection-error.ts';
import { OVERFLOW_PAGE_KIND } from './pages/page-store.ts';
import type { EmptyCollectionTemplate } from './template.ts';
import { verifyNodeAndEntryCount, verifyNode } from './tree/check.ts';
import { Node, NODE_HEADER_BYTES } from './tree/node.ts';
import { EMPTY_HASH_TEMPLATE } from './types/hash.ts';
import { EMPTY_JSON_DOCUMENT_TEMPLATE } from './types/json-document.ts';
import { EMPTY_LIST_TEMPLATE } from './types/list.ts';
import { EMPTY_SET_TEMPLATE } from './types/set.ts';
import { EMPTY_SORTED_SET_TEMPLATE } from './types/sorted-set.ts';
import { EMPTY_STREAM_TEMPLATE } from './types/stream.ts';

const SHAPES: Readonly<Record<CollectionType, EmptyCollectionTemplate>> = {
  [HASH]: EMPTY_HASH_TEMPLATE,
  [LIST]: EMPTY_LIST_TEMPLATE,
  [SET]: EMPTY_SET_TEMPLATE,
  [SORTED_SET]: EMPTY_SORTED_SET_TEMPLATE,
  [STREAM]: EMPTY_STREAM_TEMPLATE,
  [JSON_DOCUMENT]: EMPTY_JSON_DOCUMENT_TEMPLATE,
};

/** The offset of the number of trees in a head. The length of the fields follows it. */
const TREE_COUNT_AT = 2;

export function verifyCollectionHeadRecord(collection: Collection, type: CollectionType): void {
  const { head } = collection;
  const { words, start, length } = head.content();
  if (
    words.getUint16(start + TREE_COUNT_AT) !== SHAPES[type].emptyHead.words.getUint16(TREE_COUNT_AT) ||
    head.hasPageMap
  ) {
    throw new DamagedCollectionError('the head belongs to another type');
  }
  if (head.identity === undefined ? head.isHashed : head.identity.stamp === 0) {
    throw new DamagedCollectionError('the head has no id');
  }
  let endAt = 0;
  for (let index = 0; index < head.treeCount; index += 1) {
    const { root } = collection.tree(index);
    if (root.sizeBytes < NODE_HEADER_BYTES) throw new DamagedCollectionError('a root is truncated');
    verifyNodeAndEntryCount(new Node(root).openRoot());
    endAt = root.nodeAt + root.sizeBytes;
  }
  if (endAt !== length) throw new DamagedCollectionError('the head has the wrong length');
}

/** `content` is any page other than the owner page. The collection does not have to refer to it yet. */
export function verifyPage(collection: Collection, number: number, content: ByteRange): void {
  if (content.length > 0 && content.bytes[content.start] === OVERFLOW_PAGE_KIND) return;
  verifyNode(new Node(collection.tree(0).root).openContent(number, content));
}
