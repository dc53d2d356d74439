/**
 * Collects edits of a sorted tree, and makes them in the order of their keys. Edits of one leaf then share its search
 * and its splices, which fills a new tree several times faster than single insertions do.
 *
 * The tree shows an edit only after `flush`, which also runs whenever the queue is full. The last edit of a key wins.
 */
import { EMPTY_SPAN, type ByteSpan } from '../pages/span.ts';
import type { Cursor } from './cursor.ts';
import type { TreeEdit } from './leaf-merge.ts';
import { searchPrefixOf } from './search.ts';
import type { Tree } from './tree.ts';

/** These limit the work of one `flush`, which cannot yield. */
const MAX_EDITS = 512;
const MAX_BYTES: number = 64 * 1024;

export class EditQueue {
  readonly #cursor: Cursor;
  #edits: TreeEdit[] = [];
  #sizeBytes = 0;

  constructor(tree: Tree) {
    this.#cursor = tree.cursor();
  }

  /** Adds an entry or replaces its value. Both spans are copied. */
  put(key: ByteSpan, value: ByteSpan): void {
    this.#add(key, value.length === 0 ? EMPTY_SPAN : value.copy());
  }

  /** Deletes an entry, if it is present. */
  delete(key: ByteSpan): void {
    this.#add(key, undefined);
  }

  flush(): void {
    if (this.#edits.length === 0) return;
    const sorted = this.#edits.sort(compareEdits);
    const edits = sorted.filter(
      (edit, at) => at + 1 === sorted.length || compareEdits(edit, sorted[at + 1] as TreeEdit),
    );
    this.#edits = [];
    this.#sizeBytes = 0;
    for (let at = 0; at < edits.length;) at += this.#cursor.merge(edits, at);
  }

  #add(key: ByteSpan, value: ByteSpan | undefined): void {
    this.#sizeBytes += key.length + (value?.length ?? 0);
    const count = this.#edits.push({ key: key.copy(), prefix: searchPrefixOf(key), value });
    if (count === MAX_EDITS || this.#sizeBytes >= MAX_BYTES) this.flush();
  }
}

function compareEdits(a: TreeEdit, b: TreeEdit): number {
  return a.prefix - b.prefix || a.key.compare(b.key);
}
