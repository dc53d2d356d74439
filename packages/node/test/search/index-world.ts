/** A standalone node with one index over JSON strings in database 0. */
import assert from 'node:assert/strict';
import type { IndexAnswer } from '@torc/search/requests/tasks';
import { NodeWorld } from '@torc/testkit/node-world';

const INDEX_ID = 4711;
const DEFINITION = 'ON JSONSTRING PREFIX 1 d SCHEMA $.tag AS tag TAG $.n AS n NUMERIC $.text AS text TEXT'.split(' ');

export class IndexWorld extends NodeWorld {
  async createIndex(): Promise<void> {
    await this.scheduler.settle(this.node.indexes.create({ db: 0, name: 'i', id: INDEX_ID, args: DEFINITION }, false));
  }

  /** Stores a document, or deletes it. It blocks on the disk. */
  put(key: string, document: object | undefined, expiresAtMs = 0): void {
    this.node.withLoaded(() =>
      document === undefined ? this.remove(key) : this.write(key, JSON.stringify(document), { expiresAtMs }),
    );
  }

  answer(query: string): Promise<IndexAnswer> {
    const args = [query, 'SORTBY', 'n', 'LIMIT', '0', '100000', 'DIALECT', '2'];
    const scope = { db: 0, positions: [{ from: 0, to: 0xffffffff }], check(): void {} };
    const task = {
      kind: 'scan',
      command: 'search',
      indexId: INDEX_ID,
      args,
      spareCount: 0,
      statistics: undefined,
    } as const;
    return this.scheduler.settle(this.node.search.answer(scope, task));
  }

  /** Returns the sorted names of all matches. */
  async find(query: string): Promise<string[]> {
    const answer = await this.answer(query);
    assert.ok(answer.kind === 'partial', JSON.stringify(answer));
    return answer.records.map(([name]) => String(name)).sort();
  }

  filesOf(kind: 'table' | 'terms'): string[] {
    return this.disk.list('').filter((name) => name.startsWith(`${kind}-`));
  }
}
