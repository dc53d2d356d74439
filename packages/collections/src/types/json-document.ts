/** A JSON document: one tree with a single entry, whose key is empty and whose value is the canonical text. */
import { JSON_DOCUMENT } from '@torc/base/record/value-type';
import type { Collection } from '../collection.ts';
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import { ByteSpan, EMPTY_SPAN } from '../pages/span.ts';
import { type EmptyCollectionTemplate, emptyCollectionTemplateOf } from '../template.ts';

export const EMPTY_JSON_DOCUMENT_TEMPLATE: EmptyCollectionTemplate = emptyCollectionTemplateOf(JSON_DOCUMENT, 1);

/** The result is a view, which is invalid after the next edit. */
export function readDocumentText(document: Collection): Uint8Array {
  const tree = document.tree(0);
  if (tree.count !== 1) throw new DamagedCollectionError('a JSON document has no text');
  return tree.cursorAt(0).value().view();
}

export function writeDocumentText(document: Collection, text: Uint8Array): void {
  const tree = document.tree(0);
  if (tree.count === 0) tree.insertAt(0, EMPTY_SPAN, ByteSpan.of(text));
  else tree.cursorAt(0).replace(ByteSpan.of(text));
}
