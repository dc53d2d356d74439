/**
 * Tests fsck: a healthy directory passes, and every flipped byte, missing file and incorrect manifest entry is
 * reported.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logSegmentFileName, manifestName } from '../../src/commit-log/names.ts';
import type { Finding } from '../../src/inspect/findings.ts';
import { fsckDirectory, type FsckReport } from '../../src/inspect/fsck.ts';
import { tableName } from '../../src/sstable/names.ts';
import { engineKey } from '../sstable/table-fixture.ts';
import { worldFromFixture } from '../support/directory.ts';
import {
  compressor,
  TestDirectory,
  entriesOf,
  fileBytes,
  healthyDirectory,
  manifestTableOf,
  tamper,
} from './directory-fixture.ts';

const CLOSING_MARK_BYTES = 32;

function brief(findings: readonly Finding[]): string[] {
  return findings.map(({ path, detail }) => `${path}: ${detail}`);
}

function none(report: FsckReport): void {
  assert.deepEqual(brief([...report.errors, ...report.warnings, ...report.notes]), []);
}

test('fsck checks all of a healthy directory, reports no findings and writes nothing', async () => {
  const directory = await healthyDirectory();
  const { disk } = directory;
  const [before, operations] = [disk.digest(), disk.operations];
  const report = directory.fsck();
  none(report);
  const { bytes, ...counts } = report.checked;
  assert.deepEqual(counts, { tables: 3, blocks: counts.blocks, entries: 146, segments: 2, batches: 5 });
  assert.ok(counts.blocks > 60);
  const total = disk.inspect().reduce((sum, { path }) => sum + fileBytes(disk, path), 0);
  assert.ok(bytes > total - 3 * 128 - 1 && bytes <= total, 'all but headers and footers of tables is counted');
  assert.deepEqual([disk.digest(), disk.operations], [before, operations]);
});

test('fsck reports any flipped byte of a table as an error in that file', async () => {
  const limits = { entries: 9, dataBytes: 1 << 20 };
  for (const settings of [{ codec: 1, blockBytes: 400 }, { filterBitsPerKey: 0 }] as const) {
    const directory = TestDirectory.make();
    await directory.append({ put: [manifestTableOf(directory.writeTable(1, entriesOf(0, 20), { settings, limits }))] });
    directory.manifest.close();
    const path = tableName(1);
    const size = fileBytes(directory.disk, path);
    for (let offset = 0; offset < size; offset += 1) {
      directory.disk.flipBit(path, offset, offset % 8);
      const { errors } = directory.fsck();
      assert.ok(errors.length > 0 && errors.every((error) => error.path === path), `byte ${offset}`);
      directory.disk.flipBit(path, offset, offset % 8);
    }
    none(directory.fsck());
  }
});

test('fsck reports any flipped byte of a manifest or log as an error, except in the shutdown marker', async () => {
  const { image } = await healthyDirectory();
  for (const path of [manifestName(1), logSegmentFileName(4), logSegmentFileName(5)]) {
    const directory = TestDirectory.from(image);
    const size = fileBytes(directory.disk, path);
    const closes = path !== logSegmentFileName(4);
    for (let offset = 0; offset < size; offset += 1) {
      directory.disk.flipBit(path, offset, offset % 8);
      const { errors, notes } = directory.fsck();
      const isMark = closes && offset >= size - CLOSING_MARK_BYTES;
      // A segment's header also records the valid length of the previous segment, so its corruption shows up there too.
      if (!isMark) assert.equal(errors[0]?.path, path, `byte ${offset} of ${path}`);
      else assert.ok(errors.length === 0 && notes.some((note) => note.path === path), `byte ${offset} of ${path}`);
      directory.disk.flipBit(path, offset, offset % 8);
    }
    none(directory.fsck());
  }
});

test('fsck reports a table, manifest or log segment that is truncated at any length', async () => {
  const { image } = await healthyDirectory();
  for (const path of [tableName(2), manifestName(1), logSegmentFileName(4)]) {
    const size = fileBytes(TestDirectory.from(image).disk, path);
    for (let cut = 0; cut < size; cut += 7) {
      const directory = TestDirectory.from(image);
      tamper(directory.disk, path, (file) => file.truncate(cut));
      const { errors, notes } = directory.fsck();
      if (path === manifestName(1)) assert.ok(errors.length + notes.length > 0, `${path} at ${cut}`);
      else
        assert.ok(
          errors.some((error) => error.path === path),
          `${path} at ${cut}`,
        );
    }
  }
});

test('fsck reports a missing table, log segment or manifest as an error that names the file', async () => {
  const { image } = await healthyDirectory();
  for (const path of [tableName(3), logSegmentFileName(4)]) {
    const directory = TestDirectory.from(image);
    directory.disk.remove(path);
    const { errors } = directory.fsck();
    assert.deepEqual(
      errors.map((error) => error.path),
      [path],
    );
    assert.match(errors[0]?.detail ?? '', /missing/);
  }
  const directory = TestDirectory.from(image);
  directory.disk.remove(manifestName(1));
  const { errors } = directory.fsck();
  assert.match(brief(errors)[0] ?? '', /^manifest: the directory has tables but no manifest/);
});

test('fsck reports a log segment whose header does not match its file name', async () => {
  const directory = TestDirectory.from((await healthyDirectory()).image);
  directory.disk.remove(logSegmentFileName(5));
  directory.disk.link(logSegmentFileName(4), logSegmentFileName(5));
  assert.ok(brief(directory.fsck().errors).some((line) => line.includes('the header belongs to segment 4')));
});

test('fsck reports a table that does not match its file name or its manifest entry', async () => {
  const directory = TestDirectory.from((await healthyDirectory()).image);
  directory.disk.rename(tableName(1), tableName(2));
  const { errors } = directory.fsck();
  assert.deepEqual(
    errors.map(({ path, offset }) => [path, offset]),
    [
      [tableName(1), undefined],
      [tableName(2), 12],
    ],
  );
  const other = TestDirectory.make();
  const meta = other.writeTable(1, entriesOf(0, 5));
  await other.append({ put: [manifestTableOf({ ...meta, entries: 6, lastKey: engineKey('{t}zz') })] });
  assert.deepEqual(brief(other.fsck().errors), [
    `${tableName(1)}: entries: the manifest has 6, but the table has 5`,
    `${tableName(1)}: lastKey: the manifest has 0:"{t}zz", but the table has 0:"{t}000004"`,
  ]);
});

test('fsck reports overlapping tables as an error, and damaged or inconsistent key ranges as warnings', async () => {
  const directory = TestDirectory.make();
  const one = directory.writeTable(1, entriesOf(0, 10));
  const two = directory.writeTable(2, entriesOf(9, 10));
  const three = directory.writeTable(3, entriesOf(50, 10));
  const far = { from: engineKey('{t}9'), to: engineKey('{t}91') };
  const marked = { from: engineKey('{t}000052'), to: engineKey('{t}000053') };
  await directory.append({
    put: [
      manifestTableOf(one, { holes: [{ from: new Uint8Array(0) }] }),
      manifestTableOf(two),
      manifestTableOf(three, { holes: [far], damaged: [marked] }),
    ],
  });
  const { errors, warnings } = directory.fsck();
  assert.deepEqual(brief(errors), [`${tableName(2)}: the table overlaps ${tableName(1)} in run 0`]);
  assert.deepEqual(brief(warnings), [
    `${tableName(1)}: all keys of the table are obsolete, but it was not removed`,
    `${tableName(3)}: keys from 0:"{t}9" up to 0:"{t}91" are outside this table's key range`,
    `${tableName(3)}: keys from 0:"{t}000052" up to 0:"{t}000053" are marked as damaged`,
  ]);
});

test('fsck reports corruption in an already dropped key range of a table as a note, not as an error', async () => {
  const directory = TestDirectory.make();
  const meta = directory.writeTable(1, entriesOf(0, 100), { settings: { blockBytes: 400 } });
  const repaired = { from: new Uint8Array(0), to: engineKey('{t}000050') };
  await directory.append({ put: [manifestTableOf(meta, { holes: [repaired], damaged: [repaired] })] });
  directory.disk.flipBit(tableName(1), 100, 0);
  const { errors, warnings, notes } = directory.fsck();
  assert.deepEqual(brief([...errors, ...warnings]), []);
  assert.match(notes.find(({ path }) => path === tableName(1))?.means ?? '', /No read uses/);
});

test('fsck reports a Bloom filter with false negatives as an error', async () => {
  const directory = TestDirectory.make();
  const meta = directory.writeTable(1, entriesOf(0, 10), { settings: { hashKey0: 12345 } });
  await directory.append({ put: [manifestTableOf(meta)] });
  assert.match(brief(directory.fsck().errors)[0] ?? '', /a Bloom filter rules out a key that is in the table/);
});

test('fsck reports crash leftovers and unknown files as notes', async () => {
  const directory = TestDirectory.from((await healthyDirectory()).image);
  const { disk } = directory;
  const known = ['LOCK', 'reserve', 'identity', 'users', 'functions'];
  disk.makeDirectory('checkpoints');
  for (const path of ['table-0000000009.tmp', 'eviction.tmp', 'salvaged-log-0000000001', 'notes.txt', ...known])
    disk.create(path).close();
  disk.link(tableName(1), tableName(8));
  disk.link(logSegmentFileName(4), logSegmentFileName(3));
  const end = fileBytes(disk, logSegmentFileName(5)) - CLOSING_MARK_BYTES;
  tamper(disk, logSegmentFileName(5), (file) => file.writeNow(new Uint8Array(40).fill(9), 0, 40, end));
  const { errors, warnings, notes } = directory.fsck();
  assert.deepEqual(brief([...errors, ...warnings]), []);
  assert.deepEqual(brief(notes), [
    `${tableName(8)}: the table is not in the manifest`,
    `${logSegmentFileName(3)}: already flushed: recovery starts at segment 4`,
    `${logSegmentFileName(5)}: no record of a clean shutdown`,
    `${logSegmentFileName(5)}: 40 bytes follow the last complete frame`,
    'checkpoints: saved copies were not checked',
    'eviction.tmp: unfinished temporary file',
    'notes.txt: unrecognized file name',
    'salvaged-log-0000000001: damaged file kept by a salvage',
    'table-0000000009.tmp: unfinished temporary file',
  ]);
});

test('fsck reports a missing manifest as an error, unless the directory is empty or in the legacy format', () => {
  const directory = TestDirectory.make();
  directory.disk.remove(manifestName(1));
  assert.match(brief(directory.fsck().notes)[0] ?? '', /no manifest, tables or log/);
  directory.writeLog(1, { firstBatch: 1, previousBytes: 0, batches: 2 });
  const { errors, notes, checked } = directory.fsck();
  assert.deepEqual(
    [brief(errors), checked.segments, checked.batches],
    [['manifest: the directory has a log with writes but no manifest'], 1, 2],
  );
  assert.deepEqual(brief(notes), ['log-0000000001: no record of a clean shutdown']);
  const old = fsckDirectory(worldFromFixture('directory-0/log').disk, compressor);
  assert.deepEqual(old.errors, []);
  assert.ok(brief(old.notes).includes(': no manifest'), brief(old.notes).join());
});

test('fsck reports a disk read error as a single error', async () => {
  const directory = TestDirectory.from((await healthyDirectory()).image);
  directory.disk.faults.failNth('read', 30);
  const { errors } = directory.fsck();
  assert.equal(errors.length, 1);
  assert.match(errors[0]?.means ?? '', /could not be read from the disk/);
});
