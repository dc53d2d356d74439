/** A summary leads every lookup to the block that the table's index names, and its file rejects all damage. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { encodeRecord } from '@torc/base/record/codec';
import { SimRandom } from '@torc/sim/random';
import { KEY_PREFIX_BYTES, writeKeyPrefix } from '../../src/key.ts';
import { readBlockSync, type TypedBlockHandle } from '../../src/sstable/block-io.ts';
import { summaryName } from '../../src/sstable/names.ts';
import { BLOCK_TYPE_DATA } from '../../src/sstable/table-format.ts';
import { TableLookup } from '../../src/sstable/table-lookup.ts';
import { TableSummary, TableSummaryBuilder } from '../../src/sstable/table-summary.ts';
import type { Table } from '../../src/sstable/table.ts';
import {
  compressor,
  engineKey,
  type Entry,
  hashOf,
  openTable,
  randomEntries,
  recordOf,
  SETTINGS,
  sortedUnique,
  TABLE_NUMBER,
  World,
  writeTable,
} from './table-fixture.ts';

function summaryOf(table: Table): TableSummary {
  const builder = new TableSummaryBuilder(table, compressor);
  for (let partition = 0; partition < table.partitions; partition += 1) builder.add(partition);
  return builder.finish();
}

function entryOf(key: Uint8Array, valueBytes: number): Entry {
  return { key, record: encodeRecord(recordOf(1, new Uint8Array(valueBytes))) };
}

/** Returns the lookup's result with its data block, and the number of other blocks that it has read. */
function search(table: Table, key: Uint8Array): { readonly result: unknown[]; readonly otherBlocks: number } {
  const lookup = new TableLookup().pointAt(key, 0, key.length, hashOf(key));
  const handles: TypedBlockHandle[] = [];
  const code = table.find(lookup, {
    peek(_, handle) {
      handles.push({ ...handle });
      return readBlockSync(table.file, table, handle, compressor);
    },
  });
  const data = handles.filter(({ type }) => type === BLOCK_TYPE_DATA);
  return { result: [code, lookup.filterVerdict, data], otherBlocks: handles.length - data.length };
}

/** Keys with few distinct bytes, so that many are equal to a separator, or differ from one only in trailing zeros. */
function crowdedKey(random: SimRandom): Uint8Array {
  const key = new Uint8Array(KEY_PREFIX_BYTES + random.below(3)).map(() => random.pick([0, 0, 1, 255]));
  writeKeyPrefix(key, 0, random.pick([0, 0, 0, 0xff00]), random.below(6) * random.pick([1, 256, 2 ** 16, 2 ** 29]));
  return key;
}

test('with a summary, a lookup has the same result and reads the same data block as without', () => {
  for (let seed = 1; seed <= 40; seed += 1) {
    const random = new SimRandom(seed);
    const generate = (): Entry[] =>
      seed % 2 === 0
        ? randomEntries(random, 150)
        : Array.from({ length: 150 }, () => entryOf(crowdedKey(random), random.chance(0.005) ? 70_000 : 40));
    const entries = sortedUnique(generate());
    const { disk } = new World();
    const settings = { ...SETTINGS, blockBytes: random.pick([1, 300]), filterBitsPerKey: random.pick([0, 0, 10]) };
    writeTable(disk, entries, settings, { entries: random.pick([1, 20, 4096]), dataBytes: 1 << 20 });
    const [plain, summarized] = [openTable(disk), openTable(disk)];
    summarized.summary = summaryOf(summarized);
    for (const { key } of [...entries, ...generate()]) {
      assert.deepEqual(search(summarized, key).result, search(plain, key).result, `seed ${seed}, key ${key.join()}`);
    }
  }
});

for (const [title, keys, valueBytes] of [
  ['eleven entries', 5000, 300],
  ['one entry', 1000, 5000],
] as const) {
  test(`with ${title} in each block, nearly all lookups read only their data block`, () => {
    const entries = sortedUnique(Array.from({ length: keys }, (_, n) => entryOf(engineKey(`key:${n}`), valueBytes)));
    const { disk } = new World();
    writeTable(disk, entries);
    const table = openTable(disk);
    table.summary = summaryOf(table);
    const otherBlocks = entries.reduce((sum, { key }) => sum + search(table, key).otherBlocks, 0);
    assert.ok(otherBlocks < keys / 10, `${otherBlocks} index blocks for ${keys} keys`);
  });
}

function exampleTable({ disk }: World): Table {
  const entries = sortedUnique(['a', 'foo', 'user:1'].map((name) => entryOf(engineKey(name), 1)));
  writeTable(disk, entries, { ...SETTINGS, blockBytes: 1 });
  return openTable(disk);
}

function readStored({ disk }: World, table: Table, bytes: Uint8Array): TableSummary | undefined {
  const file = disk.create(summaryName(TABLE_NUMBER));
  if (bytes.length > 0) file.writeNow(bytes, 0, bytes.length, 0);
  file.close();
  const summary = TableSummary.read(disk, table);
  disk.remove(summaryName(TABLE_NUMBER));
  return summary;
}

test('the example in the format document is what the builder produces, and can be read', () => {
  const page = readFileSync(new URL('../../../../docs/internals/formats/summary.md', import.meta.url), 'utf8');
  const hex = [...page.matchAll(/^[0-9a-f]{4} {2}((?:[0-9a-f]{2} )+) /gm)].map(([, bytes]) => bytes).join('');
  const example = new Uint8Array(Buffer.from(hex.replaceAll(' ', ''), 'hex'));
  const world = new World();
  const table = exampleTable(world);
  assert.equal(Buffer.from(summaryOf(table).bytes).toString('hex'), Buffer.from(example).toString('hex'));
  assert.deepEqual(readStored(world, table, example)?.bytes, example);
});

test('a summary file is ignored if it is truncated, has a flipped bit, or belongs to another table', () => {
  const world = new World();
  const table = exampleTable(world);
  const { bytes } = summaryOf(table);
  for (let at = 0; at < bytes.length; at += 1) {
    assert.equal(readStored(world, table, bytes.subarray(0, at)), undefined);
    assert.equal(readStored(world, table, bytes.with(at, (bytes[at] as number) ^ (1 << (at % 8)))), undefined);
  }
  const { meta, partitions, number, seed } = table;
  assert.equal(readStored(world, { meta, partitions, number, seed: seed ^ 1 } as Table, bytes), undefined);
});
