/** Verifies the structure of a tree or a detached subtree, and lists its pages. */
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import type { Span } from '../pages/span.ts';
import {
  keyOf,
  overflowPageOf,
  hasOverflowPage,
  MAX_KEY_PREFIX_BYTES,
  storedKey,
  storedKeyBytes,
  valueOf,
} from './entry.ts';
import { ROOT_PAGE_NUMBER, Node, keyPrefixOf } from './node.ts';

/** The state of an in-order walk. */
interface Walk {
  previousKey: Span | undefined;
  /** The separator between `previousKey` and the next key. */
  separator: Span | undefined;
}

/**
 * Yields the number of every page below `top`, and of `top` itself unless it is the root. Throws a
 * `DamagedCollectionError` at the first fault. The order of a tree that lies in the head is not checked, because it is
 * the type's choice.
 */
export function verifyAndListPages(top: Node): Generator<number> {
  return visit(top, { previousKey: undefined, separator: undefined });
}

function* visit(node: Node, walk: Walk): Generator<number> {
  const expect = (condition: boolean, fault: string): void => {
    if (!condition)
      throw new DamagedCollectionError(`${node.page === ROOT_PAGE_NUMBER ? 'a root' : `page ${node.page}`} ${fault}`);
  };
  expect(node.slotAt(node.slotCount) <= node.end, 'is truncated');
  let bodyAt = node.slotAt(node.slotCount);
  for (let index = 0; index < node.slotCount; index += 1) bodyAt += node.bodyBytes(index);
  expect(bodyAt === node.end, 'has the wrong length');
  expect(node.countOf(0, node.slotCount) === node.count, 'has the wrong number of entries');
  expect(node.slotCount > 0 || (node.page === ROOT_PAGE_NUMBER && node.level === 0), 'is empty');
  if (node.page !== ROOT_PAGE_NUMBER) yield node.page;
  for (let index = 0; index < node.slotCount; index += 1) {
    const at = node.bodyAt(index);
    expect(node.level > 0 || storedKeyBytes(node, index) <= node.bodyBytes(index), 'has an invalid entry');
    const stored = node.level > 0 ? node.separatorAt(index) : storedKey(node, index, at);
    expect(node.words.getUint32(node.slotAt(index)) === keyPrefixOf(stored), 'has a wrong prefix');
    if (node.level > 0) {
      if (index > 0) walk.separator = stored;
      yield* visit(new Node(node.root).openChild(node, index), walk);
      continue;
    }
    expect(node.page === ROOT_PAGE_NUMBER || isNextKey(keyOf(node, index, at), walk), 'has a key out of order');
    if (!hasOverflowPage(node, index)) continue;
    valueOf(node, index, at);
    yield overflowPageOf(node, index, at);
  }
}

function isNextKey(key: Span, walk: Walk): boolean {
  const { previousKey, separator } = walk;
  walk.previousKey = key;
  walk.separator = undefined;
  if (previousKey === undefined || key.length + previousKey.length === 0) return true;
  if (previousKey.compare(key) >= 0) return false;
  if (separator === undefined) return true;
  const order = previousKey.slice(0, Math.min(previousKey.length, separator.length)).compare(separator);
  return separator.compare(key) <= 0 && (order < 0 || (order === 0 && separator.length === MAX_KEY_PREFIX_BYTES));
}
