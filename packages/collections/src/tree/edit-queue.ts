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
const MAX_EDITS: number = 2 ** 9;
const MAX_BYTES: number = 64 * 1024;

export class EditQueue {
  readonly #cursor: Cursor;
  #edits: TreeEdit[] = [];
  #sizeBytes = 0;
  #isAscending = true;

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
    const edits = this.#isAscending ? this.#edits : lastEditsInOrder(this.#edits);
    this.#isAscending = true;
    this.#edits = [];
    this.#sizeBytes = 0;
    for (let at = 0; at < edits.length;) at += this.#cursor.merge(edits, at);
  }

  #add(key: ByteSpan, value: ByteSpan | undefined): void {
    this.#sizeBytes += key.length + (value?.length ?? 0);
    const edit = { key: key.copy(), prefix: searchPrefixOf(key), value };
    const count = this.#edits.push(edit);
    this.#isAscending &&= count === 1 || compareEdits(this.#edits[count - 2] as TreeEdit, edit) < 0;
    if (count === MAX_EDITS || this.#sizeBytes >= MAX_BYTES) this.flush();
  }
}

/** Each edit's prefix, with its index in the low bits. */
const ORDER = new Float64Array(MAX_EDITS);

/** Numbers sort much faster than objects, so only edits with equal prefixes are compared by their keys. */
function lastEditsInOrder(edits: readonly TreeEdit[]): TreeEdit[] {
  for (let at = 0; at < edits.length; at += 1) ORDER[at] = (edits[at] as TreeEdit).prefix * MAX_EDITS + at;
  const sorted: TreeEdit[] = [];
  let hasTies = false;
  ORDER.subarray(0, edits.length).sort();
  for (let at = 0; at < edits.length; at += 1) {
    const edit = edits[(ORDER[at] as number) & (MAX_EDITS - 1)] as TreeEdit;
    hasTies ||= at > 0 && edit.prefix === (sorted[at - 1] as TreeEdit).prefix;
    sorted.push(edit);
  }
  if (!hasTies) return sorted;
  sorted.sort(compareEdits);
  return sorted.filter((edit, at) => at + 1 === sorted.length || compareEdits(edit, sorted[at + 1] as TreeEdit));
}

function compareEdits(a: TreeEdit, b: TreeEdit): number {
  return a.prefix - b.prefix || a.key.compare(b.key);
}
