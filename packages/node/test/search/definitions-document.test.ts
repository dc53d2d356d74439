/** The file with the definitions of search indexes, and its merge. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { decodeDocumentFile } from '../../src/documents/shared-document.ts';
import { type IndexDefinition, INDEXES_DOCUMENT, MAX_INDEX_TOMBSTONES } from '../../src/search/definitions-document.ts';

const { merge, wire } = INDEXES_DOCUMENT;

function entry(name: string, stamp: number, id: number): IndexDefinition {
  return { db: 0, name, stamp, id, args: id === 0 ? [] : ['SCHEMA', 't', 'TAG'] };
}

test('a version 1 file is read, and written with the same bytes', () => {
  const fixture = new Uint8Array(readFileSync(new URL('../fixtures/indexes-1', import.meta.url)));
  const entries = decodeDocumentFile(INDEXES_DOCUMENT, fixture);
  assert.deepEqual(
    entries.map(({ db, name, id, args }) => `${db} ${name} ${id} ${args.join(' ')}`),
    ['0 books 4711 PREFIX 1 book: SCHEMA title TEXT', '2 old 0 '],
  );
  assert.deepEqual(wire.encode(entries), fixture.subarray(0, -'sum 00000000\n'.length));
});

test('the later change wins in either order, and in a tie the drop', () => {
  for (const [loser, winner] of [
    [entry('i', 1, 0), entry('i', 2, 7)],
    [entry('i', 2, 7), entry('i', 2, 0)],
    [entry('i', 2, 8), entry('i', 2, 7)],
  ] as const) {
    assert.deepEqual(merge([loser], [winner]), [winner]);
    assert.deepEqual(merge([winner], [loser]), [winner]);
  }
});

test('only the oldest tombstones are forgotten', () => {
  const dropped = Array.from({ length: MAX_INDEX_TOMBSTONES + 1 }, (_, at) => entry(`i${at}`, 10 + at, 0));
  const names = merge([entry('live', 1, 7)], dropped).map(({ name }) => name);
  assert.deepEqual([names.length, names[0], names.at(-1)], [MAX_INDEX_TOMBSTONES + 1, 'i1', 'live']);
});

test('unsorted or inconsistent entries are rejected', () => {
  for (const entries of [[entry('b', 1, 1), entry('a', 1, 1)], [{ ...entry('a', 1, 1), id: 0 }], [entry('a', 0.5, 1)]])
    assert.throws(() => wire.decode(wire.encode(entries)), CodecError);
  assert.throws(() => wire.decode(asciiBytes('torc indexes 2\n')), CodecError);
});
