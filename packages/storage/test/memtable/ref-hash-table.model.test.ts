/**
 * Compares the memtable's hash table with a map. Covers insertion, replacement and backward-shift deletion, with all
 * kinds of collisions.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { MemtableHashTable } from '../../src/memtable/memtable-hash-table.ts';

/** Generates hashes with few distinct home slots, so that probe sequences grow long, wrap around and overlap. */
const hashes = fc.oneof(
  fc.constantFrom(0, 1, 14, 15, 16, 31, 0xffffffff, 0xfffffff0, 0x80000000, 0x7fffffff),
  fc.integer({ min: 0, max: 0xffffffff }),
);
const steps = fc.array(
  fc.oneof(
    { weight: 5, arbitrary: fc.record({ kind: fc.constant('insert' as const), hash: hashes }) },
    { weight: 3, arbitrary: fc.record({ kind: fc.constant('remove' as const), at: fc.nat() }) },
    { weight: 1, arbitrary: fc.record({ kind: fc.constant('replace' as const), at: fc.nat() }) },
  ),
  { maxLength: 120, size: 'max' },
);

function placeOf(table: MemtableHashTable, hash: number, ref: number): number {
  let at = table.first(hash);
  for (let walked = 0; table.refAt(at) !== 0; walked += 1) {
    assert.ok(walked <= table.bytes / 8, 'a walk ends');
    if (table.refAt(at) === ref) return at;
    at = table.next(at);
  }
  return -1;
}

function check(table: MemtableHashTable, model: ReadonlyMap<number, number>): void {
  assert.equal(table.count, model.size);
  assert.ok(table.count <= (table.bytes / 8) * 0.625);
  for (const [ref, hash] of model) {
    const at = placeOf(table, hash, ref);
    assert.ok(at >= 0, `ref ${ref} of hash ${hash} is found`);
    assert.equal(table.hashAt(at), hash);
  }
  assert.deepEqual(
    [...table.refs()].sort((a, b) => a - b),
    [...model.keys()].sort((a, b) => a - b),
  );
}

test('after random inserts, replacements and removals, the memtable hash table matches a Map', async () => {
  await fc.assert(
    fc.property(steps, (script) => {
      const table = new MemtableHashTable();
      const model = new Map<number, number>();
      let nextRef = 1;
      for (const step of script) {
        const ref = step.kind === 'insert' ? undefined : [...model.keys()][step.at % Math.max(model.size, 1)];
        if (step.kind === 'insert') {
          table.insert(step.hash, nextRef);
          model.set(nextRef, step.hash);
          nextRef += 1;
        } else if (ref !== undefined) {
          const hash = model.get(ref) as number;
          const place = placeOf(table, hash, ref);
          model.delete(ref);
          if (step.kind === 'remove') {
            table.remove(place);
            assert.equal(placeOf(table, hash, ref), -1);
          } else {
            table.replace(place, nextRef);
            model.set(nextRef, hash);
            nextRef += 1;
          }
        }
        check(table, model);
      }
    }),
    { numRuns: 150 },
  );
});

test('colliding entries that wrap around the end of the array can be removed in any order', () => {
  for (let first = 0; first < 8; first += 1) {
    const table = new MemtableHashTable();
    const model = new Map<number, number>();
    for (let ref = 1; ref <= 8; ref += 1) {
      table.insert(13, ref);
      model.set(ref, 13);
    }
    for (let n = 0; n < 8; n += 1) {
      const ref = ((first + n * 3) % 8) + 1;
      table.remove(placeOf(table, 13, ref));
      model.delete(ref);
      check(table, model);
    }
  }
});

test('the memtable hash table keeps entry addresses near 2^32 intact when it grows', () => {
  const table = new MemtableHashTable();
  const model = new Map<number, number>();
  for (let n = 0; n < 1000; n += 1) {
    const ref = 0xffffffff - n;
    table.insert((n * 2654435761) >>> 0, ref);
    model.set(ref, (n * 2654435761) >>> 0);
  }
  check(table, model);
});

test('a released hash table gives its array back to the pool for reuse, unless the array was mostly empty', () => {
  const spares: Uint32Array[] = [];
  const seen = [2000, 2100, 100].map((count) => {
    const table = new MemtableHashTable(spares);
    const model = new Map(Array.from({ length: count }, (_, n) => [count + n, (n * 2654435761) >>> 0]));
    for (const [ref, hash] of model) table.insert(hash, ref);
    check(table, model);
    const { bytes } = table;
    table.release();
    return `${bytes} ${spares.length}`;
  });
  assert.deepEqual(seen, ['32768 1', '32768 1', '32768 0']);
});
