/** Copies or moves a collection's pages to another key. */
import { copyBetweenDataViews } from '@torc/base/bytes';
import type { Collection } from './collection.ts';
import { COLLECTION_OWNER_KEY_PAGE_NUMBER } from './pages/page-store.ts';
import type { ByteSpan } from './pages/span.ts';

/** Maximum key length for `reassignPagesToKey`, because a splice's lengths have 16 bits. */
const MAX_OWNER_KEY_BYTES = 60_000;

/**
 * Copies the pages of `source` to a new collection that starts from the same head. The pages keep their numbers under
 * a new identity, so none of their bytes changes. Yields after each page.
 */
export function* copyPages(source: Collection, target: Collection): Generator<void, void, void> {
  const { head } = target;
  const old = source.head.identity;
  if (old === undefined) return void head.splice(0, 0, 0);
  const identity = { ...head.store.identify(), seed0: old.seed0, seed1: old.seed1 };
  head.setIdentity(identity);
  if (source.hasDetached) head.store.detached?.(identity);
  for (const number of source.pages()) {
    const page = source.head.readPage(number);
    const copy = head.store.create(identity, number, page.length);
    copyBetweenDataViews(page.words, page.start, page.end, copy.words, copy.start);
    yield;
  }
}

/**
 * Makes the owner page name another key, to which the caller then moves the head. Returns false, and changes nothing,
 * if a key is too long for that.
 */
export function reassignPagesToKey({ head }: Collection, key: ByteSpan): boolean {
  const page = head.readPage(COLLECTION_OWNER_KEY_PAGE_NUMBER);
  if (Math.max(page.length, key.length) > MAX_OWNER_KEY_BYTES) return false;
  const draft = head.editPage(COLLECTION_OWNER_KEY_PAGE_NUMBER, page);
  const at = draft.splice(1, page.length - 1, key.length);
  key.copyTo(draft.journal.bytes, draft.journal.words, at);
  return true;
}
