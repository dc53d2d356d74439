/** An open name file. It is closed when the index and all of its readers have released it. */
import { assert } from '@torc/base/assert';
import type { BlockCache } from '../cache/block-cache.ts';
import type { Table } from '../sstable/table.ts';

export class NameFileHandle {
  readonly file: Table;
  readonly #cache: BlockCache;
  #holders = 1;

  constructor(file: Table, cache: BlockCache) {
    this.file = file;
    this.#cache = cache;
  }

  retain(): this {
    assert(this.#holders > 0, 'a closed name file was read');
    this.#holders += 1;
    return this;
  }

  release(): void {
    this.#holders -= 1;
    if (this.#holders > 0) return;
    this.file.close();
    this.#cache.dropTable(this.file.number);
  }
}
