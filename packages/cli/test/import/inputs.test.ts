/** Tests how an import finds its files, recognizes their formats, and decides that a switch is safe. */
import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, mkdtempSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { QuietDetector } from '../../src/import/follow/quiet-detector.ts';
import { recognize } from '../../src/import/source/file-format.ts';
import { FileSource } from '../../src/import/source/file-source.ts';
import { resolveInputs } from '../../src/import/source/input-files.ts';

/** Creates the files, and returns a function that resolves paths among them to the names of each input's files. */
function withFiles(context: TestContext, files: Record<string, string>): (...paths: string[]) => string[] {
  const folder = mkdtempSync(join(tmpdir(), 'torc-inputs-'));
  context.after(() => rmSync(folder, { recursive: true }));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
  return (...paths) =>
    resolveInputs(
      paths.map((path) => join(folder, path)),
      () => {},
    ).map((input) => input.files.map(({ path }) => basename(path)).join());
}

test('append-only files are found by their manifest, its directory, the data directory, or a pattern', (context) => {
  const manifest = [
    '# a comment',
    'file a.1.incr.aof seq 1 type h',
    'file "a \\xc3\\xbc.2.incr.aof" seq 2 type i startoffset 0',
    'type b file a.2.base.rdb seq 2\r',
    'file a.3.incr.aof seq 3 type i',
  ];
  const names = ['a.2.base.rdb', 'a ü.2.incr.aof', 'a.3.incr.aof'];
  const paths = names.map((name) => `appendonlydir/${name}`);
  const files = Object.fromEntries([...paths, 'dump.rdb'].map((path) => [path, '']));
  const resolve = withFiles(context, { ...files, 'appendonlydir/a.manifest': manifest.join('\n') });
  for (const given of [
    ['.'],
    ['appendonlydir'],
    ['appendonlydir/a.manifest'],
    [...paths, 'appendonlydir/a.manifest'],
  ]) {
    assert.deepEqual(resolve(...given), [names.join()]);
  }
  assert.throws(() => resolve(...paths), /has only the latest changes: name the directory/);
});

test('a directory without a manifest gives its one append-only or RDB file', (context) => {
  const paths = [
    'old/appendonly.aof',
    'old/dump.rdb',
    'one/dump.rdb',
    'one/temp-1.rdb',
    'two/a.rdb',
    'two/b.rdb',
    'none/x',
  ];
  const resolve = withFiles(context, Object.fromEntries(paths.map((path) => [path, ''])));
  assert.deepEqual(resolve('old', 'one'), ['appendonly.aof', 'dump.rdb']);
  assert.throws(() => resolve('two'), /has a.rdb and others of its kind/);
  assert.throws(() => resolve('none'), /has no append-only or RDB file/);
});

test('a manifest in a subdirectory of another name is preferred to the snapshot, too', (context) => {
  const resolve = withFiles(context, { 'dump.rdb': '', 'log/a.manifest': 'file a.aof seq 1 type b', 'log/a.aof': '' });
  assert.deepEqual(resolve('.'), ['a.aof']);
});

test('a snapshot is read if it was taken after the last append, and other newer files cause a warning', (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-inputs-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const write = (path: string, modifiedSeconds: number, content = ''): void => {
    writeFileSync(join(folder, path), content, 'latin1');
    utimesSync(join(folder, path), modifiedSeconds, modifiedSeconds);
  };
  const takenAt = (seconds: number): string => `REDIS0011\xfa\x05ctime\xc2${String.fromCharCode(seconds)}\0\0\0`;
  const choice = (path = '.'): string => {
    const notes: string[] = [];
    const [input] = resolveInputs([join(folder, path)], (line) => notes.push(line));
    return [input?.files.at(-1)?.path, ...notes].join(' | ').replaceAll(`${folder}/`, '');
  };
  write('appendonly.aof', 10);
  write('dump.rdb', 20, takenAt(20));
  assert.match(choice(), /^dump\.rdb \| warning: .* newer than appendonly\.aof/);

  mkdirSync(join(folder, 'log'));
  write('log/a.manifest', 11, 'file a.rdb seq 1 type b\nfile a.aof seq 1 type i');
  write('log/a.rdb', 12);
  write('log/a.aof', 13);
  assert.match(choice(), /^dump\.rdb \| warning: .* newer than log\/a\.manifest/);
  assert.equal(choice('log'), 'log/a.aof');
  write('log/a.aof', 30);
  assert.match(choice(), /^log\/a\.aof \| note: /);

  // An archive from another time zone shifts the times of all files, and a copy gives them new ones.
  write('dump.rdb', 20, takenAt(90));
  assert.match(choice(), /^log\/a\.aof \| note: /);
  write('dump.rdb', 40, takenAt(20));
  assert.match(choice(), /^log\/a\.aof \| warning: .* dump\.rdb is newer/);

  write('other.rdb', 50, takenAt(50));
  assert.match(choice(), /^log\/a\.aof \| warning: .* other\.rdb is newer/);
  write('appendonly.aof', 60);
  assert.match(choice(), /^log\/a\.aof \| warning: .* appendonly\.aof is newer/);
});

test('a manifest is refused if a file is missing, or lies outside of its directory', (context) => {
  const resolve = withFiles(context, {
    'missing.manifest': 'file gone.aof seq 1 type i',
    'outside.manifest': 'file ../other.aof seq 1 type i',
  });
  assert.throws(() => resolve('missing.manifest'), /gone.aof, which is missing/);
  assert.throws(() => resolve('outside.manifest'), /not a valid manifest/);
});

test('archives, other compressions and error pages are named, also inside gzip', async () => {
  for (const [start, message] of [
    ['PK\x03\x04', /zip archive: unpack it with unzip/],
    ['\x28\xb5\x2f\xfd', /zstd -d/],
    ['\xfd7zXZ\0', /xz -d/],
    ['BZh9', /bzip2 -d/],
    ['\x04\x22\x4d\x18', /lz4 -d/],
    ['<?xml version="1.0"?><Error>', /failed download/],
    [`${'dump.rdb'.padEnd(257, '\0')}ustar`, /tar -xf/],
  ] as const) {
    const bytes = Buffer.from(start.padEnd(600, '\0'), 'latin1');
    for (const file of [bytes, gzipSync(bytes)]) await assert.rejects(recognize(Readable.from([file])), message);
  }
});

test('every pass reads the file that was checked, and none starts if it has been written to', async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-inputs-'));
  const [path, moved] = [join(folder, 'keys.jsonl'), join(folder, 'moved.jsonl')];
  writeFileSync(path, '{"key":"checked","value":""}\n');
  const source = new FileSource(resolveInputs([path], assert.fail));
  context.after(async () => {
    await source.close();
    rmSync(folder, { recursive: true });
  });
  const readKeys = async (): Promise<string[]> => {
    const names: string[] = [];
    for await (const events of source.read({ doneBytes: 0, totalBytes: undefined }, new AbortController().signal)) {
      for (const event of events) if (event.kind === 'string') names.push(Buffer.from(event.key.name).toString());
    }
    return names;
  };
  assert.deepEqual(await readKeys(), ['checked']);
  renameSync(path, moved);
  writeFileSync(path, '{"key":"other","value":""}\n');
  assert.deepEqual(await readKeys(), ['checked']);
  appendFileSync(moved, '{"key":');
  await assert.rejects(readKeys(), /keys.jsonl has changed since the import began/);
});

test('a switch is safe only if a recent poll confirms a period without writes', () => {
  const detector = new QuietDetector();
  const observe = (askedMs: number, nowMs: number, activity: string, isCaughtUp = true): boolean => {
    detector.observe({ askedMs, nowMs, activity, isCaughtUp });
    return detector.isSafe;
  };
  assert.equal(observe(0, 200, 'a'), false);
  // The process was suspended after it had asked.
  assert.equal(observe(200, 9000, 'a'), false);
  assert.equal(observe(9000, 19_000, 'a'), false);
  assert.equal(observe(19_000, 19_200, 'b'), false);
  assert.equal(observe(21_000, 21_200, 'b'), false);
  assert.equal(observe(21_200, 21_400, 'b', false), false);
  assert.equal(observe(21_400, 21_600, 'b'), true);
  assert.equal(observe(21_600, 21_800, 'c'), false);
});
