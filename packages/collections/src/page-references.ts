/** Finds the pages to which a head or page refers, for reading ahead. Damage throws a `DamagedCollectionError`. */
import type { ByteRange } from '@torc/base/byte-range';
import type { Collection } from './collection.ts';
import { pagesInMap } from './pages/page-map.ts';
import { OVERFLOW_PAGE_KIND } from './pages/page-store.ts';
import { verifyNode } from './tree/check.ts';
import { hasOverflowPage, overflowPageOf } from './tree/entry.ts';
import { Node } from './tree/node.ts';

/** Reads no page, and omits detached subtrees. */
export function childrenOfHead(collection: Collection): number[] {
  const { head } = collection;
  if (head.hasPageMap) return [...pagesInMap(head)];
  return Array.from({ length: head.treeCount }, (_, index) => childrenOf(rootOf(collection, index))).flat();
}

export function childrenOfPage(collection: Collection, number: number, content: ByteRange): number[] {
  if ((content.bytes[content.start] as number) >= OVERFLOW_PAGE_KIND) return [];
  return childrenOf(new Node(collection.tree(0).root).openContent(number, content));
}

/** Reads and yields the pages on the paths to the first and the last entry of each tree. */
export function* pagesAtEnds(collection: Collection): Generator<number> {
  for (let index = 0; index < collection.head.treeCount; index += 1) {
    for (const isFirst of [true, false]) {
      for (const node = rootOf(collection, index); node.level > 0;) {
        yield node.openChild(node, isFirst ? 0 : node.slotCount - 1).page;
      }
    }
  }
}

function rootOf(collection: Collection, index: number): Node {
  return new Node(collection.tree(index).root).openRoot();
}

function childrenOf(node: Node): number[] {
  verifyNode(node);
  const children: number[] = [];
  for (let index = 0; index < node.slotCount; index += 1) {
    if (node.level > 0) children.push(node.pageAt(index));
    else if (hasOverflowPage(node, index)) children.push(overflowPageOf(node, index, node.bodyAt(index)));
  }
  return children;
}
