/** Adds or replaces the entry at the end of a path, and splits the nodes that become too large. */
import { copyBetweenDataViews } from '@torc/base/bytes';
import { EMPTY_SPAN, type ByteSpan } from '../pages/span.ts';
import {
  freeOverflowPages,
  keyOf,
  LeafEntryToWrite,
  hasOverflowPage,
  MAX_KEY_PREFIX_BYTES,
  inlineKey,
  inlineKeyLength,
} from './entry.ts';
import {
  type ChildReference,
  ROOT_PAGE_NUMBER,
  INNER_SLOT_BYTES,
  LEAF_SLOT_BYTES,
  type Node,
  NODE_HEADER_BYTES,
  writeInnerSlot,
  writeNodeHeader,
} from './node.ts';

/**
 * Where in the tree an entry is added. Queues and streams grow at an end, so a split there leaves the old page full
 * instead of half empty.
 */
type Place = 'front' | 'inside' | 'back';

/** An inner node is split only if both halves get at least two children, whatever the size of its separators. */
const MIN_SPLIT_CHILDREN = 4;

/** Inserts an entry before the position of `path`, whose leaf is at `depth`. */
export function insertEntry(path: readonly Node[], depth: number, key: ByteSpan, value: ByteSpan): void {
  const leaf = path[depth] as Node;
  const { index, root } = leaf;
  const entry = new LeafEntryToWrite(leaf, key, value, 0);
  const isFull = depth > 0 && leaf.sizeBytes + LEAF_SLOT_BYTES + entry.bodyBytes > maxNodeBytes(leaf);
  const place = isFull ? placeOf(path, depth, key) : 'inside';
  if (place !== 'inside') {
    addToParent(path[depth - 1] as Node, startLeaf(leaf, entry, place), place);
    propagate(path, depth - 1, 1, place);
  } else {
    const bodyAt = leaf.splice(leaf.bodyAt(index), 0, entry.bodyBytes);
    entry.writeBody(leaf.journal.bytes, leaf.journal.words, bodyAt);
    const slotAt = leaf.splice(leaf.slotAt(index), 0, LEAF_SLOT_BYTES);
    entry.writeSlot(leaf.journal.words, slotAt);
    leaf.setSlotCount(leaf.slotCount + 1);
    propagate(path, depth, 1, place);
  }
  root.finishEdit(1);
}

/** Replaces the value of the entry at the position of `path`. */
export function replaceValue(path: readonly Node[], depth: number, value: ByteSpan): void {
  const leaf = path[depth] as Node;
  const { index } = leaf;
  const bodyAt = leaf.bodyAt(index);
  const bodyBytes = leaf.bodyBytes(index);
  if (!hasOverflowPage(leaf, index) && inlineKeyLength(leaf, index) + value.length === bodyBytes) {
    const at = leaf.splice(bodyAt + bodyBytes - value.length, value.length, value.length);
    value.copyTo(leaf.journal.bytes, leaf.journal.words, at);
  } else {
    const entry = new LeafEntryToWrite(leaf, keyOf(leaf, index, bodyAt), value, LEAF_SLOT_BYTES + bodyBytes);
    freeOverflowPages(leaf, index, index + 1);
    const at = leaf.splice(bodyAt, bodyBytes, entry.bodyBytes);
    entry.writeBody(leaf.journal.bytes, leaf.journal.words, at);
    const slotAt = leaf.splice(leaf.slotAt(index), LEAF_SLOT_BYTES, LEAF_SLOT_BYTES);
    entry.writeSlot(leaf.journal.words, slotAt);
    propagate(path, depth, 0, 'inside');
  }
  leaf.root.finishEdit(0);
}

export function maxNodeBytes({ level, page, root }: Node): number {
  const { sizes } = root.head.store;
  return page === ROOT_PAGE_NUMBER ? sizes.rootBytes : level === 0 ? sizes.leafBytes : sizes.innerBytes;
}

function placeOf(path: readonly Node[], depth: number, key: ByteSpan): Place {
  // A new first leaf would need a separator for the old one. Only trees with empty keys need none.
  let isFront = key.length === 0 && inlineKeyLength(path[depth] as Node, 0) === 0;
  let isBack = true;
  for (let at = 0; at <= depth; at += 1) {
    const { index, slotCount } = path[at] as Node;
    isFront &&= index === 0;
    isBack &&= index === (at === depth ? slotCount : slotCount - 1);
  }
  return isBack ? 'back' : isFront ? 'front' : 'inside';
}

/** Creates a leaf with one entry, as the neighbour of the full leaf at an end of the tree. */
function startLeaf(full: Node, entry: LeafEntryToWrite, place: Place): ChildReference {
  const { head } = full.root;
  const { bytes, words, start } = head.createPage(NODE_HEADER_BYTES + LEAF_SLOT_BYTES + entry.bodyBytes);
  writeNodeHeader(words, start, 0, 1);
  entry.writeSlot(words, start + NODE_HEADER_BYTES);
  entry.writeBody(bytes, words, start + NODE_HEADER_BYTES + LEAF_SLOT_BYTES);
  const last = full.slotCount - 1;
  const separator = place === 'front' ? EMPTY_SPAN : separatorOf(inlineKey(full, last, full.bodyAt(last)), entry.key);
  return { separator, page: head.nextPage - 1, count: 1 };
}

function addToParent(parent: Node, child: ChildReference, place: Place): void {
  parent.insertChild(place === 'front' ? 0 : parent.index + 1, child);
}

/** Updates the ancestors of the node at `depth`, which has been edited and has `added` more entries. */
function propagate(path: readonly Node[], depth: number, added: number, place: Place): void {
  let hasGrown = true;
  for (let at = depth; at > 0; at -= 1) {
    const node = path[at] as Node;
    const parent = path[at - 1] as Node;
    hasGrown &&= mustSplit(node);
    const right: ChildReference | undefined = hasGrown ? split(node, place) : undefined;
    if (right !== undefined) addToParent(parent, right, 'inside');
    if (right !== undefined || added > 0) parent.setCount(parent.index, node.count + added - (right?.count ?? 0));
  }
  const root = path[0] as Node;
  if (hasGrown && mustSplit(root)) splitRoot(root);
}

function mustSplit(node: Node): boolean {
  return node.sizeBytes > maxNodeBytes(node) && node.slotCount >= (node.level === 0 ? 2 : MIN_SPLIT_CHILDREN);
}

/** Moves the last slots of a page to a new page, and returns the new page. */
function split(node: Node, place: Place): ChildReference {
  node.reload();
  const { slotCount } = node;
  const middle = place === 'inside' ? middleOf(node) : place === 'front' ? 1 : slotCount - 1;
  const right = copyToPage(node, middle, slotCount);
  node.removeSlots(middle, slotCount);
  return right;
}

/** Moves the root's slots to two new pages, which makes the tree one level higher. */
function splitRoot(root: Node): void {
  root.reload();
  const middle = middleOf(root);
  const left = copyToPage(root, 0, middle);
  const right = copyToPage(root, middle, root.slotCount);
  const slotsEnd = NODE_HEADER_BYTES + 2 * INNER_SLOT_BYTES;
  const at = root.splice(root.start, root.sizeBytes, slotsEnd + right.separator.length);
  const { bytes, words } = root.journal;
  writeNodeHeader(words, at, root.level + 1, 2);
  writeInnerSlot(words, at + NODE_HEADER_BYTES, left);
  writeInnerSlot(words, at + NODE_HEADER_BYTES + INNER_SLOT_BYTES, right);
  right.separator.copyTo(bytes, words, at + slotsEnd);
}

/** The first slot of a node's second half. Leaves are halved by size, and inner nodes by their number of children. */
function middleOf(node: Node): number {
  if (node.level > 0) return node.slotCount >>> 1;
  let index = 0;
  for (let bytes = NODE_HEADER_BYTES; 2 * bytes < node.sizeBytes && index < node.slotCount - 1; index += 1) {
    bytes += LEAF_SLOT_BYTES + node.bodyBytes(index);
  }
  return index;
}

function copyToPage(node: Node, from: number, to: number): ChildReference {
  const { head } = node.root;
  const bodiesAt = node.bodyAt(from);
  const bodiesEnd = node.bodyAt(to);
  const slotsEnd = NODE_HEADER_BYTES + (to - from) * node.slotBytes;
  const { words, start } = head.createPage(slotsEnd + bodiesEnd - bodiesAt);
  writeNodeHeader(words, start, node.level, to - from);
  copyBetweenDataViews(node.words, node.slotAt(from), node.slotAt(to), words, start + NODE_HEADER_BYTES);
  copyBetweenDataViews(node.words, bodiesAt, bodiesEnd, words, start + slotsEnd);
  return { separator: separatorBefore(node, from), page: head.nextPage - 1, count: node.countOf(from, to) };
}

function separatorBefore(node: Node, index: number): ByteSpan {
  if (index === 0) return EMPTY_SPAN;
  if (node.level > 0) return node.separatorAt(index);
  return separatorOf(inlineKey(node, index - 1, node.bodyAt(index - 1)), inlineKey(node, index, node.bodyAt(index)));
}

/** Returns the shortest prefix of `right` that is greater than `left`, up to `MAX_KEY_PREFIX_BYTES`. */
function separatorOf(left: ByteSpan, right: ByteSpan): ByteSpan {
  const limit = Math.min(left.length, right.length, MAX_KEY_PREFIX_BYTES);
  let shared = 0;
  while (shared < limit && left.bytes[left.start + shared] === right.bytes[right.start + shared]) shared += 1;
  return right.slice(0, Math.min(shared + 1, right.length, MAX_KEY_PREFIX_BYTES));
}
