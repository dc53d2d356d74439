import assert from 'node:assert/strict';
import { it } from 'node:test';
import { type ChainedEntry, ChainedTable } from '@torc/base/chained-table';

interface Entry extends ChainedEntry<Entry> {
  readonly name: number;
}

function has(table: ChainedTable<Entry>, wanted: Entry): boolean {
  for (let entry = table.chainOf(wanted.hash); entry !== undefined; entry = entry.next)
    if (entry === wanted) return true;
  return false;
}

it('finds exactly its entries while it grows and shrinks, also if their hashes collide', () => {
  const table = new ChainedTable<Entry>();
  const all = Array.from({ length: 20_000 }, (_, name): Entry => ({ name, hash: (name >> 2) - 1000, next: undefined }));
  const isKept = ({ name }: Entry): boolean => name % 21 === 0;
  for (const entry of all) table.add(entry);
  assert.ok(all.every((entry) => has(table, entry)));
  for (const entry of all) if (!isKept(entry)) table.delete(entry);
  assert.ok(all.every((entry) => has(table, entry) === isKept(entry)));
  assert.ok(all.every((entry) => isKept(entry) || entry.next === undefined));
  const namesOf = (entries: Entry[]): number[] => entries.map(({ name }) => name).sort((a, b) => a - b);
  assert.deepEqual(namesOf(table.entries()), namesOf(all.filter(isKept)));
  assert.equal(table.size, all.filter(isKept).length);
});
