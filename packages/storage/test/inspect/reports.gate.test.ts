/** Tests the inspection reports for healthy and for damaged data directories. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logSegmentFileName, manifestName } from '../../src/commit-log/names.ts';
import { inspectDirectory } from '../../src/inspect/directory-report.ts';
import type { InspectPorts } from '../../src/inspect/inspect-ports.ts';
import { inspectLog } from '../../src/inspect/log-report.ts';
import { inspectManifest } from '../../src/inspect/manifest-report.ts';
import { inspectTable } from '../../src/inspect/table-report.ts';
import { tableName } from '../../src/sstable/names.ts';
import { randomEntries } from '../sstable/table-fixture.ts';
import { compressor, TestDirectory, entriesOf, fileBytes, healthyDirectory, tamper } from './directory-fixture.ts';

const OPTIONS = { blocks: 1000, probes: 0, entries: 0 };

function portsOf({ disk, random }: TestDirectory): InspectPorts {
  return { disk, compressor, random };
}

test('inspecting a directory lists its runs, tables, log segments and totals, and writes nothing', async () => {
  const directory = await healthyDirectory();
  const { disk } = directory;
  const [before, operations] = [disk.digest(), disk.operations];
  const report = inspectDirectory(portsOf(directory), OPTIONS);
  assert.deepEqual(
    report.manifest?.runs.map(({ rank, tables }) => [rank, tables.map(({ meta }) => meta.number)]),
    [
      [3, [3]],
      [0, [1, 2]],
    ],
  );
  assert.deepEqual(
    report.tables.map(({ number, data, damaged }) => [number, data?.entries, damaged.length]),
    [
      [1, 24, 0],
      [2, 12, 0],
      [3, 110, 0],
    ],
  );
  assert.deepEqual(
    report.logs.map(({ number, end, frames, whole, states }) => [number, end, frames, whole, states]),
    [
      [4, 'followed', 3, 3, 3],
      [5, 'closed', 3, 2, 2],
    ],
  );
  assert.equal(report.totals.entries, 146);
  assert.equal(
    report.totals.bytes,
    disk.inspect().reduce((sum, { path }) => sum + fileBytes(disk, path), 0),
  );
  assert.deepEqual([report.orphans, report.others], [[], []]);
  assert.deepEqual([disk.digest(), disk.operations], [before, operations]);
});

test('a table report gives the codecs, blocks, restart points and first entries', async () => {
  const directory = await healthyDirectory();
  const one = inspectTable(portsOf(directory), 1, { ...OPTIONS, entries: 10 });
  assert.equal(one.partitions, 3);
  assert.equal(one.data?.blocks, one.meta?.blocks);
  assert.ok(one.data?.codecs.some(({ codec, storedBytes, rawBytes }) => codec === 1 && storedBytes < rawBytes));
  assert.ok((one.data?.restarts ?? 0) >= (one.meta?.blocks ?? 0));
  assert.deepEqual(
    one.entries.map(({ key }) => key),
    entriesOf(0, 10).map(({ key }) => key),
  );
  assert.equal(one.entries[0]?.record?.siblings[0]?.tombstone, true);
  const sampled = inspectTable(portsOf(directory), 3, { ...OPTIONS, blocks: 5 });
  assert.ok((sampled.data?.blocks ?? 0) <= 5 && (sampled.data?.blocks ?? 0) >= 3);
});

test('the reported false positive rate of a Bloom filter is within 20 % of theory', () => {
  const directory = TestDirectory.make();
  const entries = randomEntries(directory.random.fork('entries'), 20_000);
  for (const [number, bits] of [
    [1, 5],
    [2, 10],
  ] as const) {
    directory.writeTable(number, entries, { settings: { filterBitsPerKey: bits, blockBytes: 4096 } });
    const { filter } = inspectTable(portsOf(directory), number, { ...OPTIONS, blocks: 10, probes: 60_000 });
    assert.ok(filter !== undefined && Math.abs(filter.bitsPerKey - bits) < 0.05);
    assert.ok(Math.abs(filter.rate / filter.theory - 1) < 0.2, `${filter.rate} and ${filter.theory} at ${bits} bits`);
    assert.equal(filter.probes, Math.round(bits * Math.LN2));
  }
  directory.writeTable(3, entriesOf(0, 5), { settings: { filterBitsPerKey: 0 } });
  assert.equal(inspectTable(portsOf(directory), 3, { ...OPTIONS, probes: 10 }).filter, undefined);
});

test('a directory with a flipped byte in any file can still be inspected', async () => {
  const { image } = await healthyDirectory();
  const directory = TestDirectory.from(image);
  const ports = portsOf(directory);
  for (const path of [tableName(2), manifestName(1), logSegmentFileName(5)]) {
    const size = fileBytes(directory.disk, path);
    for (let offset = 0; offset < size; offset += 5) {
      directory.disk.flipBit(path, offset, 3);
      const { tables, manifest, logs } = inspectDirectory(ports, OPTIONS);
      if (path === tableName(2)) {
        const table = tables.find(({ number }) => number === 2);
        assert.ok(table !== undefined && tables.length === 3);
      }
      if (path === manifestName(1) && offset < size - 32) {
        assert.ok(manifest?.problem !== undefined || manifest?.reading?.end === 'damaged', `byte ${offset}`);
      }
      if (path === logSegmentFileName(5) && offset < size - 32) {
        assert.ok(logs[1]?.problem !== undefined || logs[1]?.end === 'damaged', `byte ${offset}`);
      }
      directory.disk.flipBit(path, offset, 3);
    }
  }
});

test('inspection reports whether a log or manifest was closed cleanly, left open or cut off mid-frame', async () => {
  const directory = await healthyDirectory();
  const { disk } = directory;
  assert.equal(inspectManifest(disk, 1).reading?.end, 'closed');
  assert.equal(inspectManifest(disk, 2).problem, 'no such file');
  const shown = inspectLog(disk, 5, { entries: 1 });
  assert.equal(String.fromCharCode(...(shown.entries[0]?.key.subarray(6) ?? [])), 'log 12');
  const size = fileBytes(disk, logSegmentFileName(5));
  const end = (): string => inspectLog(disk, 5, { entries: 0 }).end;
  tamper(disk, logSegmentFileName(5), (file) => file.truncate(size - 32));
  assert.equal(end(), 'whole');
  tamper(disk, logSegmentFileName(5), (file) => file.truncate(size + 4096));
  assert.equal(end(), 'whole', 'zeros were written ahead');
  tamper(disk, logSegmentFileName(5), (file) => file.truncate(size - 40));
  assert.equal(end(), 'torn');
});
