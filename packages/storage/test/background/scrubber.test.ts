/**
 * Tests the scrubber: it checks every table at the configured rate, marks damage once, and does nothing after closing.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SCRUB_START_DELAY_MS, SCRUB_PAUSE_MS } from '../../src/background/scrubber.ts';
import { tableName } from '../../src/sstable/names.ts';
import { keyRangeOfTable, listTableBlocks } from '../../src/sstable/table-blocks.ts';
import { BLOCK_TYPE_DATA } from '../../src/sstable/table-format.ts';
import type { Table } from '../../src/sstable/table.ts';
import { compressor, fileBytes } from '../inspect/directory-fixture.ts';
import { ScrubFixture } from './scrub-fixture.ts';

const FAST = 1 << 30;

test('the scrubber starts a minute after startup and repeats hourly, least recently checked table first', async () => {
  const bench = new ScrubFixture(FAST);
  for (const number of [2, 1, 3]) await bench.add(number);
  await bench.pass(SCRUB_START_DELAY_MS - 1000);
  assert.deepEqual(bench.scrubbedTables, []);
  await bench.pass(2000);
  assert.deepEqual(bench.scrubbedTables, [1, 2, 3]);
  const { rounds, tables, blocks, bytes, damagedBlocks, failures } = bench.scrubber.report;
  assert.deepEqual([rounds, tables, damagedBlocks, failures], [1, 3, 0, 0]);
  assert.ok(blocks > 30);
  // The scrubber reads all of each table except its header and footer (128 bytes).
  const sizes = [1, 2, 3].map((number) => fileBytes(bench.directory.disk, tableName(number)));
  assert.equal(
    bytes,
    sizes.reduce((sum, size) => sum + size - 128, 0),
  );
  await bench.add(4);
  await bench.pass(SCRUB_PAUSE_MS - 5000);
  assert.equal(bench.scrubbedTables.length, 3);
  await bench.pass(10_000);
  assert.deepEqual(bench.scrubbedTables.slice(3), [4, 1, 2, 3]);
  assert.equal(bench.scrubber.report.rounds, 2);
});

test('with a scrub rate of 0, the scrubber runs only on request', async () => {
  const bench = new ScrubFixture(0);
  await bench.add(1);
  await bench.pass(10 * SCRUB_PAUSE_MS);
  assert.deepEqual(bench.scrubbedTables, []);
  const report = await bench.settle(bench.scrubber.scrubAll());
  assert.deepEqual([report.rounds, report.tables], [1, 1]);
  await bench.pass(10 * SCRUB_PAUSE_MS);
  assert.deepEqual(bench.scrubbedTables, [1]);
});

test('the scrubber reads at its configured rate', async () => {
  const bench = new ScrubFixture(20_000);
  await bench.add(1, 2000);
  const bytes = fileBytes(bench.directory.disk, tableName(1));
  assert.ok(bytes > 150_000);
  const { clock } = bench.directory;
  const beganMs = clock.monotonicMs();
  await bench.settle(bench.scrubber.scrubAll());
  const tookMs = clock.monotonicMs() - beganMs;
  const dueMs = (bytes / 20_000) * 1000;
  assert.ok(tookMs > 0.98 * dueMs && tookMs < 1.1 * dueMs, `${tookMs} ms of ${dueMs}`);
  bench.scrubber.stop();
});

test('the scrubber records the key range of each corrupt block as damaged once, and checks the rest', async () => {
  const bench = new ScrubFixture(0);
  for (const number of [1, 2]) await bench.add(number);
  const table = bench.versionSet.table(1) as Table;
  const blocks = [...listTableBlocks(table, compressor)].filter(({ type }) => type === BLOCK_TYPE_DATA);
  const broken = [blocks[2], blocks[7]].map((block) => block as (typeof blocks)[0]);
  for (const { offset } of broken) bench.directory.disk.flipBit(tableName(1), offset + 20, 5);
  const first = await bench.settle(bench.scrubber.scrubAll());
  assert.deepEqual(
    bench.marks,
    broken.map(({ range }) => ({ number: 1, range })),
  );
  assert.deepEqual(
    bench.directory.manifest.contents.tables.get(1)?.damaged,
    broken.map(({ range }) => range),
  );
  assert.deepEqual([first.damagedBlocks, first.tables, first.failures], [2, 2, 0]);
  const again = await bench.settle(bench.scrubber.scrubAll());
  assert.equal(bench.marks.length, 2, 'what is marked is not marked again');
  assert.deepEqual([again.damagedBlocks, again.rounds], [2, 2]);
});

test('a table that no longer opens has its whole key range marked as damaged', async () => {
  const bench = new ScrubFixture(0);
  await bench.add(1);
  const size = fileBytes(bench.directory.disk, tableName(1));
  bench.directory.disk.flipBit(tableName(1), size - 10, 1);
  await bench.settle(bench.scrubber.scrubAll());
  assert.deepEqual(bench.marks, [{ number: 1, range: keyRangeOfTable(bench.versionSet.table(1) as Table) }]);
});

test('the scrubber reports a corrupt block of already dropped keys, but marks no key range as damaged', async () => {
  const bench = new ScrubFixture(0);
  await bench.add(1);
  const { manifest, disk } = bench.directory;
  const placed = manifest.contents.tables.get(1);
  assert.ok(placed !== undefined);
  const block = [...listTableBlocks(bench.versionSet.table(1) as Table, compressor)][3];
  assert.ok(block !== undefined);
  await bench.directory.append({ put: [{ ...placed, holes: [block.range] }] });
  disk.flipBit(tableName(1), block.offset, 0);
  const report = await bench.settle(bench.scrubber.scrubAll());
  assert.deepEqual([report.damagedBlocks, bench.marks.length], [1, 0]);
});

test('a disk error counts as a scrub failure, not as damage, and the next round retries the table', async () => {
  const bench = new ScrubFixture(0);
  for (const number of [1, 2]) await bench.add(number);
  bench.directory.disk.faults.failNth('open', 1);
  const first = await bench.settle(bench.scrubber.scrubAll());
  assert.deepEqual([first.failures, first.tables, first.rounds], [1, 1, 1]);
  bench.directory.disk.faults.failNth('read', 10);
  const second = await bench.settle(bench.scrubber.scrubAll());
  assert.deepEqual([second.failures, second.tables], [2, 3]);
  assert.deepEqual([second.damagedBlocks, bench.marks.length], [0, 0]);
  assert.deepEqual(bench.scrubbedTables, [1, 2, 1, 2]);
});

test('a table added during a scrub round is checked in the next round', async () => {
  const bench = new ScrubFixture(200_000);
  await bench.add(1, 2000);
  const running = bench.scrubber.scrubAll();
  await bench.pass(100);
  await bench.add(150);
  await bench.settle(running);
  assert.deepEqual(bench.scrubbedTables, [1]);
  bench.control.allocateOutputs(100);
  await bench.settle(bench.scrubber.scrubAll());
  assert.deepEqual(bench.scrubbedTables, [1, 150, 1]);
  bench.scrubber.stop();
});

test('a table that is compacted away during its scrub keeps its file until that scrub ends', async () => {
  const bench = new ScrubFixture(200_000);
  await bench.add(1, 2000);
  await bench.add(3);
  const running = bench.scrubber.scrubAll();
  await bench.pass(100);
  await bench.directory.append({ removed: [1, 3] });
  bench.versionSet.install(bench.directory.manifest.contents.tables.values());
  assert.ok(bench.directory.disk.list('').includes(tableName(1)));
  assert.ok(!bench.directory.disk.list('').includes(tableName(3)), 'other tables go at once');
  const report = await bench.settle(running);
  assert.deepEqual([report.failures, report.tables], [0, 1]);
  assert.ok(!bench.directory.disk.list('').includes(tableName(1)));
  bench.scrubber.stop();
});

test('stopping the scrubber aborts the current scrub promptly, records no damage and starts no other', async () => {
  const bench = new ScrubFixture(1000);
  await bench.add(1, 2000);
  bench.directory.disk.flipBit(tableName(1), 100, 0);
  await bench.pass(SCRUB_START_DELAY_MS + 1000);
  assert.deepEqual(bench.scrubbedTables, [1]);
  bench.control.abort();
  bench.scrubber.stop();
  const { clock } = bench.directory;
  const beganMs = clock.monotonicMs();
  await bench.settle(bench.scrubber.settle());
  assert.ok(clock.monotonicMs() - beganMs < 1000);
  await bench.pass(3 * SCRUB_PAUSE_MS);
  assert.deepEqual([bench.scrubbedTables.length, bench.marks.length, bench.scrubber.report.failures], [1, 0, 0]);
});
