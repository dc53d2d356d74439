/** A list: one tree with empty keys, whose values are the elements from left to right. */
import { LIST } from '@torc/base/record/value-type';
import type { Collection } from '../collection.ts';
import { EMPTY_SPAN, type ByteSpan } from '../pages/span.ts';
import { type EmptyCollectionTemplate, emptyCollectionTemplateOf } from '../template.ts';

export const EMPTY_LIST_TEMPLATE: EmptyCollectionTemplate = emptyCollectionTemplateOf(LIST, 1);

/** The index of the tree that holds the elements. */
export const ELEMENTS_TREE_INDEX = 0;

export type ListEnd = 'left' | 'right';

export function pushElement(list: Collection, end: ListEnd, element: ByteSpan): void {
  const elements = list.tree(ELEMENTS_TREE_INDEX);
  elements.insertAt(end === 'left' ? 0 : elements.count, EMPTY_SPAN, element);
}

/** Like `pushElement` for each element, and faster. */
export function pushElements(list: Collection, end: ListEnd, values: readonly ByteSpan[]): void {
  const elements = list.tree(ELEMENTS_TREE_INDEX);
  const cursor = elements.cursor();
  for (let at = 0; at < values.length; at += cursor.insertValues(values, at, end === 'left'))
    cursor.seekRank(end === 'left' ? 0 : elements.count);
}

/** Removes `count` elements from one end, in O(log n). The list must have that many. */
export function removeElements(list: Collection, end: ListEnd, count: number): void {
  list.trim(ELEMENTS_TREE_INDEX, end === 'left' ? 0 : list.tree(ELEMENTS_TREE_INDEX).count - count, count);
}
