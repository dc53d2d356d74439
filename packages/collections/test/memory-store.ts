/** A page store in memory. It applies its changes twice, as whole pages and as splices, and compares the results. */
import assert from 'node:assert/strict';
import { ByteRange } from '@torc/base/byte-range';
import { LIST } from '@torc/base/record/value-type';
import { Collection } from '../src/collection.ts';
import { UncommittedPageDraft } from '../src/pages/draft.ts';
import { PageDraftSpliceJournal } from '../src/pages/draft-journal.ts';
import {
  type CollectionId,
  type CollectionIdAndHashSeed,
  COLLECTION_OWNER_KEY_PAGE_KIND,
  COLLECTION_OWNER_KEY_PAGE_NUMBER,
  type PageStore,
} from '../src/pages/page-store.ts';
import type { TreeSizeLimits } from '../src/pages/tree-size-limits.ts';
import { type EmptyCollectionTemplate, emptyCollectionTemplateOf } from '../src/template.ts';

export class MemoryStore implements PageStore {
  readonly sizes: TreeSizeLimits;
  readonly pages = new Map<number, ByteRange>();
  head: ByteRange;
  lookups = 0;
  /** The size of all new pages and splices that were applied. */
  writtenBytes = 0;
  readonly #journal = new PageDraftSpliceJournal(Infinity);
  readonly #pending = new Map<number, UncommittedPageDraft | undefined>();
  #pendingHead: UncommittedPageDraft | undefined;

  constructor(sizes: TreeSizeLimits, template: EmptyCollectionTemplate = emptyCollectionTemplateOf(LIST, 2)) {
    this.sizes = sizes;
    this.head = template.emptyHead;
  }

  open(): Collection {
    return new Collection(this, this.#pendingHead?.content() ?? this.head, false);
  }

  /** Runs one command, and applies its changes. */
  run<T>(work: (collection: Collection) => T): T {
    const result = work(this.open());
    this.apply();
    return result;
  }

  apply(): void {
    assert.ok(this.#pending.size === 0 || this.#pendingHead !== undefined, 'a page changed without its head');
    if (this.#pendingHead !== undefined) this.head = this.#resultOf(this.#pendingHead);
    for (const [number, draft] of this.#pending) {
      if (draft !== undefined && !this.pages.has(number)) this.writtenBytes += draft.base.length;
      if (draft === undefined) this.pages.delete(number);
      else this.pages.set(number, this.#resultOf(draft));
    }
    this.drop();
  }

  drop(): void {
    this.#pending.clear();
    this.#pendingHead = undefined;
    this.#journal.clear();
  }

  /** Verifies the structure, and that exactly the reachable pages exist. */
  check(): void {
    const collection = this.open();
    const reachable = [
      ...(collection.head.identity === undefined ? [] : [COLLECTION_OWNER_KEY_PAGE_NUMBER]),
      ...collection.pages(),
    ];
    const ascending = (a: number, b: number): number => a - b;
    assert.deepEqual(reachable.sort(ascending), [...this.pages.keys()].sort(ascending));
  }

  read(_: CollectionId, number: number): ByteRange | undefined {
    this.lookups += 1;
    return this.#pending.has(number) ? this.#pending.get(number)?.content() : this.pages.get(number);
  }

  isChanged(_: CollectionId, number: number): boolean {
    return this.#pending.has(number);
  }

  edit(_: CollectionId, number: number, content: ByteRange): UncommittedPageDraft {
    assert.ok(this.#exists(number), `page ${number} is edited, but does not exist`);
    const draft = this.#pending.get(number) ?? new UncommittedPageDraft(this.#journal, content);
    this.#pending.set(number, draft);
    return draft;
  }

  create(_: CollectionId, number: number, sizeBytes: number): ByteRange {
    assert.ok(!this.#pending.has(number) && !this.pages.has(number), `page ${number} is created twice`);
    const page = this.#journal.allocate(sizeBytes);
    this.#pending.set(number, new UncommittedPageDraft(this.#journal, page));
    return page;
  }

  free(_: CollectionId, number: number): void {
    assert.ok(this.#exists(number), `page ${number} is freed, but does not exist`);
    this.#pending.set(number, undefined);
  }

  editHead(content: ByteRange): UncommittedPageDraft {
    return (this.#pendingHead ??= new UncommittedPageDraft(this.#journal, content));
  }

  identify(): CollectionIdAndHashSeed {
    const identity = { position: 7, actor: 1, stamp: 2 ** 40, seed0: 11, seed1: -13 };
    const { bytes, start } = this.create(identity, COLLECTION_OWNER_KEY_PAGE_NUMBER, 1);
    bytes[start] = COLLECTION_OWNER_KEY_PAGE_KIND;
    return identity;
  }

  #exists(number: number): boolean {
    return this.#pending.has(number) ? this.#pending.get(number) !== undefined : this.pages.has(number);
  }

  #resultOf(draft: UncommittedPageDraft): ByteRange {
    const splices = ByteRange.of(Buffer.allocUnsafe(draft.spliceBytes));
    assert.equal(draft.writeSplices(splices.words, 0), splices.end);
    this.writtenBytes += splices.end;
    const patched = Buffer.allocUnsafe(draft.peakBytes);
    patched.set(draft.base.view());
    let end = draft.base.length;
    for (let at = 0; at < splices.end;) {
      const [offset = 0, removed = 0, inserted = 0] = [0, 2, 4].map((field) =>
        splices.words.getUint16(at + field, true),
      );
      patched.copyWithin(offset + inserted, offset + removed, end);
      patched.set(splices.bytes.subarray(at + 6, at + 6 + inserted), offset);
      end += inserted - removed;
      at += 6 + inserted;
    }
    assert.ok(patched.subarray(0, end).equals(draft.content().view()), 'the splices give a different page');
    return ByteRange.of(draft.content().view().slice());
  }
}
