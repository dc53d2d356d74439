/**
 * Tests the data directory lock: it is refused while its holder lives, is taken over from a dead holder, and never has
 * two holders.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { DiskError } from '@torc/base/errors';
import { DirectoryLock } from '../src/directory/directory-lock.ts';
import { thisProcessAsHolder } from '../src/directory/lock-holder.ts';

const HOLDER = fileURLToPath(new URL('./fixtures/lock-holder.ts', import.meta.url));

function directoryFor(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'torc-lock-'));
  context.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Starts a process that tries to take the lock. Returns the process and its first output. */
async function rival(directory: string): Promise<{ child: ChildProcess; said: string }> {
  const child = spawn(process.execPath, ['--conditions=torc-src', HOLDER, directory], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const [said] = (await once(child.stdout, 'data')) as [Buffer];
  return { child, said: said.toString().trim() };
}

async function kill9(child: ChildProcess): Promise<void> {
  const exited = once(child, 'exit');
  child.kill('SIGKILL');
  await exited;
}

async function refusal(directory: string): Promise<DiskError> {
  try {
    await DirectoryLock.acquire(directory);
  } catch (error: unknown) {
    if (error instanceof DiskError) return error;
    throw error;
  }
  throw new Error('the lock was given twice');
}

test('a second lock attempt is refused, even in the same process, until the holder releases the lock', async (context) => {
  const directory = directoryFor(context);
  const lock = await DirectoryLock.acquire(directory);
  const error = await refusal(directory);
  assert.equal(error.code, 'busy');
  assert.match(error.message, new RegExp(`process ${process.pid}`));
  assert.ok(error.message.includes(directory));
  lock.release();
  lock.release();
  (await DirectoryLock.acquire(directory)).release();
  assert.deepEqual(readdirSync(directory), []);
});

test('locking fails with the pid of a live holder, and succeeds after that holder is killed', async (context) => {
  const directory = directoryFor(context);
  const { child, said } = await rival(directory);
  assert.equal(said, 'held');
  assert.match((await refusal(directory)).message, new RegExp(`process ${child.pid}`));
  await kill9(child);
  const lock = await DirectoryLock.acquire(directory);
  assert.equal((JSON.parse(readFileSync(join(directory, 'LOCK'), 'utf8')) as { pid: number }).pid, process.pid);
  lock.release();
  assert.deepEqual(readdirSync(directory), []);
});

test('a process that exits cleanly removes its lock', async (context) => {
  const directory = directoryFor(context);
  const { child } = await rival(directory);
  const exited = once(child, 'exit');
  child.stdin?.write('release\n');
  await exited;
  assert.deepEqual(readdirSync(directory), []);
});

test('exactly one of six processes takes over a stale lock that they find at once', async (context) => {
  const directory = directoryFor(context);
  await kill9((await rival(directory)).child);
  const rivals = await Promise.all(Array.from({ length: 6 }, () => rival(directory)));
  const said = rivals.map((each) => each.said).sort();
  assert.deepEqual(said, ['held', ...Array<string>(5).fill('refused busy')]);
  await Promise.all(rivals.filter((each) => each.said === 'held').map((each) => kill9(each.child)));
});

test('a lock is stale if its pid now belongs to another process', {
  skip: process.platform !== 'linux' && 'it needs Linux',
}, async (context) => {
  const directory = directoryFor(context);
  const path = join(directory, 'LOCK');
  const { beat, ...withoutBeat } = thisProcessAsHolder('n');
  // Earlier releases write no heartbeat. Only the start time differs between the live holder and the dead one.
  for (const holder of [{ ...withoutBeat, beat }, withoutBeat]) {
    writeFileSync(path, JSON.stringify(holder));
    assert.match((await refusal(directory)).message, new RegExp(`is in use by process ${process.pid}`));
    writeFileSync(path, JSON.stringify({ ...holder, startTime: '1' }));
    (await DirectoryLock.acquire(directory)).release();
  }
});

test('a lock from before a reboot is stale', {
  skip: process.platform !== 'linux' && 'it needs Linux',
}, async (context) => {
  const directory = directoryFor(context);
  const { beat, ...withoutBeat } = thisProcessAsHolder('n');
  for (const holder of [{ ...withoutBeat, beat }, withoutBeat]) {
    writeFileSync(join(directory, 'LOCK'), JSON.stringify({ ...holder, bootId: 'an earlier one' }));
    (await DirectoryLock.acquire(directory)).release();
  }
});

test('an empty or torn lock file, or a stale takeover file, does not prevent locking', async (context) => {
  for (const content of ['', '\0\0\0\0', '{"pid":', 'null', '{"pid":-1}', '{"pid":999999999,"startTime":"1"}']) {
    const directory = directoryFor(context);
    writeFileSync(join(directory, 'LOCK'), content);
    writeFileSync(join(directory, 'LOCK.takeover'), content);
    (await DirectoryLock.acquire(directory)).release();
    assert.deepEqual(readdirSync(directory), []);
  }
});

test('locking is refused while a live process is taking the lock over', async (context) => {
  const directory = directoryFor(context);
  const other = directoryFor(context);
  await DirectoryLock.acquire(other);
  writeFileSync(join(directory, 'LOCK'), '');
  writeFileSync(join(directory, 'LOCK.takeover'), readFileSync(join(other, 'LOCK')));
  assert.match((await refusal(directory)).message, /being taken over/);
});

test('releasing does not remove a lock file that another holder has written', async (context) => {
  const directory = directoryFor(context);
  const lock = await DirectoryLock.acquire(directory);
  writeFileSync(join(directory, 'LOCK'), '{"pid":1,"startTime":"1","bootId":"x","nonce":"another"}');
  lock.release();
  assert.deepEqual(readdirSync(directory), ['LOCK']);
});
