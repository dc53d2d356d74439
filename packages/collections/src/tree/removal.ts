/** Removes slots at the end of a path. Empty pages are freed, and small ones are merged with a neighbour. */
import { maxNodeBytes } from './insertion.ts';
import { Node, NODE_HEADER_BYTES, writeNodeHeader } from './node.ts';

/**
 * Removes `slotCount` slots from the node at `depth`, starting at its position. The caller must have freed or detached
 * the pages that these slots refer to. Pages are merged only if `merges` is set.
 */
export function removeNodeSlots(path: readonly Node[], depth: number, slotCount: number, merges: boolean): void {
  const bottom = path[depth] as Node;
  const removed = bottom.countOf(bottom.index, bottom.index + slotCount);
  bottom.removeSlots(bottom.index, bottom.index + slotCount);
  updateAncestors(path, depth, -removed, merges);
}

/** Ends an edit of the node at `depth`, which has not outgrown its page. `added` may be negative. */
export function updateAncestors(path: readonly Node[], depth: number, added: number, merges: boolean): void {
  let hasShrunk = true;
  for (let at = depth; at > 0; at -= 1) {
    const node = path[at] as Node;
    const parent = path[at - 1] as Node;
    const count = node.count + added;
    if (count === 0) {
      node.free();
      parent.removeSlots(parent.index, parent.index + 1);
      continue;
    }
    hasShrunk &&= merges && 4 * node.sizeBytes < maxNodeBytes(node) && mergeWithNeighbour(node, parent, count);
    if (!hasShrunk && added !== 0) parent.setCount(parent.index, count);
  }
  const root = path[0] as Node;
  if (root.level > 0 && root.slotCount <= 1) shortenTree(root);
  root.root.finishEdit(added);
}

/** Returns false, and changes nothing, if there is no neighbour with enough room. `node` has `count` entries. */
function mergeWithNeighbour(node: Node, parent: Node, count: number): boolean {
  if (parent.slotCount === 1) return false;
  const isLeft = parent.index < parent.slotCount - 1;
  const leftIndex = isLeft ? parent.index : parent.index - 1;
  const neighbour = new Node(node.root).openChild(parent, isLeft ? leftIndex + 1 : leftIndex);
  if (node.sizeBytes + neighbour.sizeBytes - NODE_HEADER_BYTES > maxNodeBytes(node)) return false;
  node.reload();
  const [left, right] = isLeft ? [node, neighbour] : [neighbour, node];
  if (node.level > 0) {
    // The right node ignores its first separator. The valid one is in the parent.
    const separator = parent.separatorAt(leftIndex + 1);
    left.insertChild(left.slotCount, { separator, page: right.pageAt(0), count: right.countAt(0) });
    left.reload();
  }
  appendSlots(left, right, node.level > 0 ? 1 : 0);
  right.free();
  parent.removeSlots(leftIndex + 1, leftIndex + 2);
  parent.setCount(leftIndex, count + neighbour.count);
  return true;
}

function appendSlots(left: Node, right: Node, from: number): void {
  left.insertSpan(left.end, right.span(right.bodyAt(from), right.end));
  left.insertSpan(left.slotAt(left.slotCount), right.span(right.slotAt(from), right.slotAt(right.slotCount)));
  left.setSlotCount(left.slotCount + right.slotCount - from);
}

/** Replaces a root that has a single child with that child, and a root without children with an empty leaf. */
function shortenTree(root: Node): void {
  if (root.slotCount === 0) {
    const at = root.splice(root.start, root.sizeBytes, NODE_HEADER_BYTES);
    return writeNodeHeader(root.journal.words, at, 0, 0);
  }
  for (root.reload(); root.level > 0 && root.slotCount === 1; root.reload()) {
    const child = new Node(root.root).openChild(root, 0);
    if (child.sizeBytes > maxNodeBytes(root)) return;
    root.splice(root.start, root.sizeBytes, 0);
    root.insertSpan(root.start, child.span(child.start, child.end));
    child.free();
  }
}
