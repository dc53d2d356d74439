/** Tests that the production I/O adapters, such as the disk and the clock, cope with known pitfalls of Node.js. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, utimesSync } from 'node:fs';
import { pbkdf2 } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvariantError } from '@torc/base/assert';
import { DiskError } from '@torc/base/errors';
import { SystemClock } from '../src/ports/clock-system.ts';
import { FsDisk } from '../src/ports/disk-fs.ts';
import { systemErrorToDiskError, hardLinkErrorToDiskError } from '../src/ports/disk-fs-file.ts';
import { REAL_TIMERS } from '../src/ports/real-timers.ts';

function rootFor(context: TestContext): string {
  const root = mkdtempSync(join(tmpdir(), 'torc-hazard-'));
  context.after(() => rmSync(root, { recursive: true }));
  return root;
}

function clockFor(context: TestContext): SystemClock {
  const clock = new SystemClock();
  context.after(() => clock.close());
  return clock;
}

test('concurrent asynchronous writes all complete while the thread pool is busy', async (context) => {
  const root = rootFor(context);
  const file = new FsDisk(root).create('a');
  const others = Array.from(
    { length: 8 },
    () => new Promise((resolve) => pbkdf2('x', 'y', 40_000, 32, 'sha256', resolve)),
  );
  const ended: number[] = [];
  const works = Array.from({ length: 200 }, async (_, i) => {
    const bytes = new Uint8Array(i % 10 === 0 ? 100_000 : 50).fill(1 + (i % 250));
    let done = 0;
    while (done < bytes.length) {
      done += await file.writeLater(bytes, done, bytes.length - done, i * 100_000 + done);
    }
    if (i % 20 === 0) await file.syncLater();
    ended.push(i);
  });
  await Promise.all([...works, ...others]);
  assert.equal(ended.length, 200);
  const bytes = readFileSync(join(root, 'a'));
  for (let i = 0; i < 200; i++) assert.equal(bytes[i * 100_000], 1 + (i % 250), `write ${i}`);
  file.close();
});

test("a read does not update the access time, which would wait for the file system's journal", {
  skip: process.platform !== 'linux' && 'it needs Linux',
}, (context) => {
  const root = rootFor(context);
  const disk = new FsDisk(root);
  disk.create('a').writeNow(new Uint8Array(10), 0, 10, 0);
  // Set the access time far before the modification time, so that a read updates it unless atime is disabled.
  const path = join(root, 'a');
  utimesSync(path, 1000, Date.now() / 1000);
  const file = disk.open('a');
  file.readNow(new Uint8Array(10), 0, 10, 0);
  file.close();
  assert.equal(statSync(path).atimeMs, 1_000_000);
});

test('close waits for pending asynchronous writes, so that none hits a reused descriptor', async (context) => {
  const root = rootFor(context);
  const disk = new FsDisk(root);
  for (let round = 0; round < 20; round++) {
    const file = disk.create(`a${round}`);
    const works = Array.from({ length: 10 }, (_, i) => file.writeLater(new Uint8Array(10).fill(7), 0, 10, i * 10));
    file.close();
    const bystander = disk.create(`b${round}`);
    assert.deepEqual(await Promise.all(works), new Array(10).fill(10));
    assert.equal(bystander.sizeBytes(), 0);
    assert.equal(disk.open(`a${round}`).sizeBytes(), 100);
    bystander.close();
  }
});

test('a timer above 2^31 ms does not fire early, and causes no warning from Node', async (context) => {
  const clock = clockFor(context);
  const warnings: string[] = [];
  const onWarning = (warning: Error): void => void warnings.push(warning.name);
  process.on('warning', onWarning);
  let fired = 0;
  for (const ms of [2 ** 31, 2 ** 32 + 5, 1e15]) clock.setTimer(ms, () => fired++);
  await sleep(20);
  process.off('warning', onWarning);
  assert.equal(fired, 0);
  assert.deepEqual(warnings, []);
});

test('a timer above 2^31 ms fires when it is due', (context) => {
  // Mock setTimeout, and advance performance.now together with the mocked timers.
  const real = performance.now.bind(performance);
  let passedMs = 0;
  context.mock.timers.enable({ apis: ['setTimeout'] });
  context.mock.method(REAL_TIMERS, 'setTimeout', setTimeout);
  context.mock.method(REAL_TIMERS, 'clearTimeout', clearTimeout);
  context.mock.method(performance, 'now', () => real() + passedMs);
  const clock = clockFor(context);
  let fired = 0;
  clock.setTimer(2 ** 32, () => fired++);
  const day = 24 * 3600 * 1000;
  for (let days = 0; days < 49; days++) {
    passedMs += day;
    context.mock.timers.tick(day);
  }
  assert.equal(fired, 0);
  passedMs += 2 * day;
  context.mock.timers.tick(2 * day);
  assert.equal(fired, 1);
});

test('setting the wall clock back affects neither monotonic time nor timers', async (context) => {
  const clock = clockFor(context);
  const before = clock.monotonicMs();
  const wall = clock.wallMs();
  const fired = new Promise<void>((resolve) => void clock.setTimer(10, resolve));
  context.mock.method(Date, 'now', () => wall - 3_600_000);
  assert.ok(clock.wallMs() < wall);
  assert.ok(clock.monotonicMs() >= before);
  await fired;
  assert.ok(clock.monotonicMs() >= before + 10);
});

test('a blocked event loop is reported as lag even if no timer is set', async (context) => {
  const clock = clockFor(context);
  await sleep(10);
  const end = performance.now() + 120;
  while (performance.now() < end);
  // The event-loop lag sampler was due after 50 ms, so it runs first when the loop resumes.
  await sleep(1);
  assert.ok(clock.lagMs() > 30, `lag ${clock.lagMs()}`);
});

test('a closed clock runs no callbacks', async () => {
  const clock = new SystemClock();
  let called = 0;
  clock.setTimer(1, () => called++);
  clock.onTurnEnd(() => called++);
  clock.close();
  clock.setTimer(1, () => called++);
  clock.onTurnEnd(() => called++);
  await sleep(10);
  assert.equal(called, 0);
});

test('FsDisk creates its root directory, including missing parents', (context) => {
  const root = join(rootFor(context), 'deep', 'er');
  assert.deepEqual(new FsDisk(root).list(''), []);
  assert.ok(existsSync(root));
});

test('a file system that cannot sync directories is still usable', {
  skip: process.platform !== 'linux' && 'there is no /proc, which is such a one',
}, async () => {
  const disk = new FsDisk('/proc');
  disk.syncDirectory('');
  await disk.syncDirectoryLater('');
});

test('system errors map to DiskError codes, and other exceptions are rethrown', () => {
  const named = (code: string): Error => Object.assign(new Error(code), { code, errno: -1, syscall: 'write' });
  for (const [code, wanted] of [
    ['ENOSPC', 'full'],
    ['EDQUOT', 'full'],
    ['ENOENT', 'missing'],
    ['EEXIST', 'exists'],
    ['EMFILE', 'full'],
    ['EBUSY', 'busy'],
    ['EIO', 'io'],
    ['EROFS', 'io'],
  ] as const) {
    const error = systemErrorToDiskError(named(code), 'a/b');
    assert.ok(error instanceof DiskError && error.code === wanted && error.path === 'a/b', code);
    assert.ok(error.message.includes(code));
  }
  assert.throws(() => systemErrorToDiskError(new InvariantError('a bug'), 'a'), InvariantError);
  assert.throws(() => systemErrorToDiskError(new TypeError('a bug'), 'a'), TypeError);
});

test('link() errors EXDEV, EPERM and EMLINK become `io` DiskErrors that explain the cause', () => {
  const named = (code: string): Error => Object.assign(new Error(code), { code, errno: -1, syscall: 'link' });
  for (const [code, words] of [
    ['EXDEV', /EXDEV.*different file systems/],
    ['EPERM', /EPERM.*no hard links/],
    ['EMLINK', /EMLINK.*maximum number of hard links/],
    ['EIO', /EIO/],
  ] as const) {
    const error = hardLinkErrorToDiskError(named(code), 'a/b');
    assert.ok(error.code === 'io' && error.path === 'a/b', code);
    assert.match(error.message, words);
  }
  assert.equal(hardLinkErrorToDiskError(named('EEXIST'), 'a').code, 'exists');
  assert.equal(hardLinkErrorToDiskError(named('ENOSPC'), 'a').code, 'full');
  assert.throws(() => hardLinkErrorToDiskError(new TypeError('a bug'), 'a'), TypeError);
});

test("a hard link shares the file's inode, and hard-linking a directory fails", (context) => {
  const root = rootFor(context);
  const disk = new FsDisk(root);
  disk.makeDirectory('d');
  disk.create('a').close();
  disk.link('a', 'd/b');
  assert.equal(statSync(join(root, 'a')).ino, statSync(join(root, 'd/b')).ino);
  assert.throws(
    () => disk.link('d', 'e'),
    (error: unknown) => error instanceof DiskError && /EPERM.*directory/.test(error.message),
  );
});
