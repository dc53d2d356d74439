/** Verifies the structure of a tree or a detached subtree, and lists its pages. */
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import type { ByteSpan } from '../pages/span.ts';
import {
  keyOf,
  overflowPageOf,
  hasOverflowPage,
  MAX_KEY_PREFIX_BYTES,
  inlineKey,
  OVERFLOW_POINTER_BYTES,
  valueOf,
} from './entry.ts';
import { ROOT_PAGE_NUMBER, Node, keyPrefixOf } from './node.ts';

/** The state of an in-order walk. */
interface Walk {
  previousKey: ByteSpan | undefined;
  /** The separator between `previousKey` and the next key. */
  separator: ByteSpan | undefined;
}

/**
 * Yields the number of every page below `top`, and of `top` itself unless it is the root. Throws a
 * `DamagedCollectionError` at the first fault. The order of a tree that lies in the head is not checked, because it is
 * the type's choice.
 */
export function verifyAndListPages(top: Node): Generator<number> {
  return visit(top, { previousKey: undefined, separator: undefined });
}

/** Verifies the layout of one node, without reading other pages. Throws a `DamagedCollectionError`. */
export function verifyNode(node: Node): void {
  expect(node, node.slotAt(node.slotCount) <= node.end, 'is truncated');
  expect(node, node.slotCount > 0 || (node.page === ROOT_PAGE_NUMBER && node.level === 0), 'is empty');
  let at = node.slotAt(node.slotCount);
  for (let index = 0; index < node.slotCount; index += 1) {
    const end = at + node.bodyBytes(index);
    expect(node, end <= node.end, 'has the wrong length');
    const stored = node.level > 0 ? node.span(at, end) : inlineKey(node, index, at);
    const isStub = node.level === 0 && hasOverflowPage(node, index);
    expect(node, isStub ? stored.end + OVERFLOW_POINTER_BYTES === end : stored.end <= end, 'has an invalid entry');
    expect(node, node.words.getUint32(node.slotAt(index)) === keyPrefixOf(stored), 'has a wrong prefix');
    at = end;
  }
  expect(node, at === node.end, 'has the wrong length');
}

/** Like `verifyNode`, for a node whose number of entries is known from its parent or from the head. */
export function verifyNodeAndEntryCount(node: Node): void {
  verifyNode(node);
  expect(node, node.countOf(0, node.slotCount) === node.count, 'has the wrong number of entries');
}

function* visit(node: Node, walk: Walk): Generator<number> {
  verifyNodeAndEntryCount(node);
  if (node.page !== ROOT_PAGE_NUMBER) yield node.page;
  for (let index = 0; index < node.slotCount; index += 1) {
    if (node.level > 0) {
      if (index > 0) walk.separator = node.separatorAt(index);
      yield* visit(new Node(node.root).openChild(node, index), walk);
      continue;
    }
    const at = node.bodyAt(index);
    expect(node, node.page === ROOT_PAGE_NUMBER || isNextKey(keyOf(node, index, at), walk), 'has a key out of order');
    if (!hasOverflowPage(node, index)) continue;
    valueOf(node, index, at);
    yield overflowPageOf(node, index, at);
  }
}

function expect({ page }: Node, condition: boolean, fault: string): void {
  if (!condition) throw new DamagedCollectionError(`${page === ROOT_PAGE_NUMBER ? 'a root' : `page ${page}`} ${fault}`);
}

function isNextKey(key: ByteSpan, walk: Walk): boolean {
  const { previousKey, separator } = walk;
  walk.previousKey = key;
  walk.separator = undefined;
  if (previousKey === undefined || key.length + previousKey.length === 0) return true;
  if (previousKey.compare(key) >= 0) return false;
  if (separator === undefined) return true;
  const order = previousKey.slice(0, Math.min(previousKey.length, separator.length)).compare(separator);
  return separator.compare(key) <= 0 && (order < 0 || (order === 0 && separator.length === MAX_KEY_PREFIX_BYTES));
}
