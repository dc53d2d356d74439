/**
 * Makes many edits of one leaf with two splices, and one update of its ancestors. These functions never split a leaf
 * or create an overflow page. If the first edit needs either, they change nothing, and the caller makes it singly.
 */
import { copyBetweenDataViews } from '@torc/base/bytes';
import { EMPTY_SPAN, type ByteSpan } from '../pages/span.ts';
import { freeOverflowPages, hasOverflowPage, valueOf, writeLeafSlot } from './entry.ts';
import { maxNodeBytes } from './insertion.ts';
import { LEAF_SLOT_BYTES, type Node } from './node.ts';
import { updateAncestors } from './removal.ts';
import { compareWithSlot, isBeforeNextLeaf } from './search.ts';

export interface TreeEdit {
  readonly key: ByteSpan;
  /** `searchPrefixOf(key)`. */
  readonly prefix: number;
  /** Undefined if the entry is deleted. */
  readonly value: ByteSpan | undefined;
}

interface SlotChange extends Pick<TreeEdit, 'key' | 'value'> {
  readonly index: number;
  /** Whether the entry at `index` is replaced or deleted. Otherwise the new one is inserted before it. */
  readonly isPresent: boolean;
}

/** The entries between two edits are copied, and logged. Beyond this size, a separate edit is smaller. */
const MAX_GAP_BYTES = 128;

/**
 * Makes the edits from `first` on, as far as they lie close together in the leaf of `path`. Their keys must ascend.
 * The path must be the result of a search for the first key, and `isFirstPresent` says whether that found it. Returns
 * the number of edits that are done.
 */
export function mergeIntoLeaf(
  path: readonly Node[],
  depth: number,
  edits: readonly TreeEdit[],
  first: number,
  isFirstPresent: boolean,
): number {
  const leaf = path[depth] as Node;
  const changes: SlotChange[] = [];
  let grownBytes = 0;
  let gapStart = 0;
  let at = first;
  for (let isPresent = isFirstPresent; at < edits.length; at += 1) {
    const { key, prefix, value } = edits[at] as TreeEdit;
    if (at > first) {
      const order = advanceTo(leaf, key, prefix, changes.length > 0 ? gapStart : leaf.index);
      if (order > 0 || (leaf.index === leaf.slotCount && !isBeforeNextLeaf(path, depth, key, prefix))) break;
      isPresent = order === 0;
    }
    const { index } = leaf;
    if (isPresent ? value !== undefined && hasValue(leaf, index, value) : value === undefined) continue;
    const oldBytes = isPresent ? LEAF_SLOT_BYTES + leaf.bodyBytes(index) : 0;
    const newBytes = value === undefined ? 0 : LEAF_SLOT_BYTES + key.length + value.length;
    if (value !== undefined && !fits(leaf, grownBytes - oldBytes, newBytes)) break;
    grownBytes += newBytes - oldBytes;
    changes.push({ index, isPresent, key, value });
    gapStart = isPresent ? index + 1 : index;
  }
  if (changes.length > 0) rewriteSlots(path, depth, changes, grownBytes);
  return at - first;
}

/**
 * Inserts values with empty keys at the position of `path`, from `first` on and as far as they fit into its leaf. With
 * `isReverse`, each goes before the previous one. Returns their number.
 */
export function insertIntoLeaf(
  path: readonly Node[],
  depth: number,
  values: readonly ByteSpan[],
  first: number,
  isReverse: boolean,
): number {
  const leaf = path[depth] as Node;
  const changes: SlotChange[] = [];
  let grownBytes = 0;
  for (let at = first; at < values.length; at += 1) {
    const value = values[at] as ByteSpan;
    if (!fits(leaf, grownBytes, LEAF_SLOT_BYTES + value.length)) break;
    grownBytes += LEAF_SLOT_BYTES + value.length;
    changes.push({ index: leaf.index, isPresent: false, key: EMPTY_SPAN, value });
  }
  if (changes.length > 0) rewriteSlots(path, depth, isReverse ? changes.reverse() : changes, grownBytes);
  return changes.length;
}

/** `entryBytes` includes the entry's slot. */
function fits(leaf: Node, grownBytes: number, entryBytes: number): boolean {
  const isInline = entryBytes - LEAF_SLOT_BYTES <= leaf.root.head.store.sizes.inlineBytes;
  return isInline && leaf.sizeBytes + grownBytes + entryBytes <= maxNodeBytes(leaf);
}

function hasValue(leaf: Node, index: number, value: ByteSpan): boolean {
  // An overflow page is read only if its value may be empty, as in a set.
  return (
    (value.length === 0 || !hasOverflowPage(leaf, index)) && valueOf(leaf, index, leaf.bodyAt(index)).equals(value)
  );
}

/**
 * Moves from the slot `from` to the first one whose key is at least `key`, or to the end. Returns 0 if the keys are
 * equal, and a positive number if the slot is too far away.
 */
function advanceTo(leaf: Node, key: ByteSpan, prefix: number, from: number): number {
  let gapBytes = 0;
  for (leaf.index = from; leaf.index < leaf.slotCount; leaf.index += 1) {
    const order = compareWithSlot(key, prefix, leaf, leaf.index);
    gapBytes += LEAF_SLOT_BYTES + leaf.bodyBytes(leaf.index);
    if (order <= 0 || gapBytes > MAX_GAP_BYTES) return order;
  }
  return -1;
}

/** Replaces everything from the first change to the last. The changes make the leaf `grownBytes` larger. */
function rewriteSlots(path: readonly Node[], depth: number, changes: readonly SlotChange[], grownBytes: number): void {
  const leaf = path[depth] as Node;
  const from = (changes[0] as SlotChange).index;
  let to = from;
  let added = 0;
  for (const { index, isPresent, value } of changes) {
    to = isPresent ? index + 1 : index;
    added += (value === undefined ? 0 : 1) - (isPresent ? 1 : 0);
    if (isPresent) freeOverflowPages(leaf, index, to);
  }
  const bodiesAt = leaf.bodyAt(from);
  const bodiesBytes = leaf.bodyAt(to) - bodiesAt;
  let bodyAt = leaf.splice(bodiesAt, bodiesBytes, bodiesBytes + grownBytes - added * LEAF_SLOT_BYTES);
  let slotAt = leaf.splice(leaf.slotAt(from), (to - from) * LEAF_SLOT_BYTES, (to - from + added) * LEAF_SLOT_BYTES);
  const { bytes, words } = leaf.journal;
  let kept = from;
  for (const { index, isPresent, key, value } of changes) {
    if (kept < index) {
      const keptAt = leaf.bodyAt(kept);
      bodyAt = leaf.span(keptAt, leaf.bodyAt(index)).copyTo(bytes, words, bodyAt);
      copyBetweenDataViews(leaf.words, leaf.slotAt(kept), leaf.slotAt(index), words, slotAt);
      slotAt += (index - kept) * LEAF_SLOT_BYTES;
    }
    kept = isPresent ? index + 1 : index;
    if (value === undefined) continue;
    bodyAt = value.copyTo(bytes, words, key.copyTo(bytes, words, bodyAt));
    writeLeafSlot(words, slotAt, key, value.length);
    slotAt += LEAF_SLOT_BYTES;
  }
  if (added !== 0) leaf.setSlotCount(leaf.slotCount + added);
  updateAncestors(path, depth, added, added < 0);
}
