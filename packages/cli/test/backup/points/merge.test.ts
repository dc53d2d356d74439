/** Compares merged changes with a model in which they are applied one by one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteWriter } from '@torc/base/byte-writer';
import { COLLECTION_PAGE_VALUE_TYPE, LIST } from '@torc/base/record/value-type';
import {
  DELETED_MARK_KIND,
  PAGED_COLLECTION_ENTRY_KIND,
  PATCHED_MARK_KIND,
  REPLACED_MARK_KIND,
  writeEntry,
} from '@torc/server/backup/entry';
import { SimRandom } from '@torc/sim/random';
import { decodeEntries } from '../../../src/backup/layer.ts';
import { ChangeRun, MAX_MERGED_STREAMS } from '../../../src/backup/points/change-run.ts';
import { compareKeys, placeOfKey } from '../../../src/backup/points/key-cursor.ts';
import { applyChanges, chunksOf, readerOf } from '../../../src/backup/points/merge.ts';
import { ScratchTarget } from '../../../src/backup/points/scratch-target.ts';
import type { EntryReader } from '../../../src/backup/stored-state.ts';

type Row = readonly [kind: number, number: number, key: string, value: string];
/** The head and the pages of each collection. */
type Model = Map<string, { head: string; pages: Map<number, string> }>;

const nameOf = (key: string) => ({ db: 0, key: Buffer.from(key), place: placeOfKey({ db: 0, key: Buffer.from(key) }) });
const KEYS = Array.from({ length: 40 }, (_, index) => `key${index}`).sort((a, b) => compareKeys(nameOf(a), nameOf(b)));

function streamOf(rows: readonly Row[]): EntryReader {
  const writer = new ByteWriter();
  for (const [kind, number, key, value] of rows)
    writeEntry(writer, { kind, db: 0, number, key: Buffer.from(key), value: Buffer.from(value) });
  return readerOf(
    (async function* () {
      yield* decodeEntries('rows', writer.written);
    })(),
  );
}

async function rowsIn(reader: EntryReader): Promise<Row[]> {
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
  const entries = (await Array.fromAsync(chunksOf(reader))).flat();
  return entries.map(({ kind, number, key, value }) => [kind, number, text(key), text(value)]);
}

function pageRows(pages: ReadonlyMap<number, string>): Row[] {
  return [...pages].sort(([a], [b]) => a - b).map(([number, page]) => [COLLECTION_PAGE_VALUE_TYPE, number, '', page]);
}

function rowsOf(model: Model, key: string): Row[] {
  const found = model.get(key);
  return found ? [[PAGED_COLLECTION_ENTRY_KIND, 0, key, ''], ...pageRows(found.pages), [LIST, 0, key, found.head]] : [];
}

function change(model: Model, key: string, random: SimRandom): Row[] {
  const [choice, found, head] = [random.below(20), model.get(key), String(random.uint32())];
  const pages = new Map(Array.from({ length: 4 }, () => [1 + random.below(12), head.repeat(1000)]));
  if (choice === 0) {
    model.delete(key);
    return [[DELETED_MARK_KIND, 1, key, '']];
  }
  if (choice === 1 || found === undefined) {
    model.set(key, { head, pages });
    return [[REPLACED_MARK_KIND, 1, key, ''], ...rowsOf(model, key)];
  }
  pages.set(1 + random.below(12), '');
  found.head = head;
  for (const [number, page] of pages) {
    if (page === '') found.pages.delete(number);
    else found.pages.set(number, page);
  }
  return [[PATCHED_MARK_KIND, 1, key, ''], ...pageRows(pages), [LIST, 0, key, head]];
}

test('more points than one merge takes give the state of the model, in each share and through a file', async () => {
  const random = new SimRandom(1);
  const model: Model = new Map();
  for (const key of KEYS) change(model, key, random);
  const backup = new Map(KEYS.map((key) => [key, rowsOf(model, key)]));
  const points = Array.from({ length: 2 * MAX_MERGED_STREAMS + 3 }, () =>
    KEYS.filter(() => random.below(15) === 0).flatMap((key) => change(model, key, random)),
  );
  await using scratch = new ScratchTarget(10_000);
  const run = await ChangeRun.merge(scratch, points, (group) => group.map(streamOf));
  for (let first = 0; first < 2 ** 32; first += 2 ** 29) {
    const share = { databases: [0, 1], first, last: first + 2 ** 29 - 1 };
    const keys = KEYS.filter((key) => first <= nameOf(key).place && nameOf(key).place <= share.last);
    const state = applyChanges(streamOf(keys.flatMap((key) => backup.get(key) ?? [])), run.readShare(share));
    assert.deepEqual(
      await rowsIn(state),
      keys.flatMap((key) => rowsOf(model, key)),
    );
  }
});

test('a patch without an earlier value is damage', async () => {
  const patch = streamOf([
    [PATCHED_MARK_KIND, 1, 'key', ''],
    [LIST, 0, 'key', 'head'],
  ]);
  await assert.rejects(rowsIn(applyChanges(streamOf([]), patch)), /DamagedBackup: .* its earlier value is missing/);
});
