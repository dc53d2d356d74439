/**
 * Tests that after a long pause, a process rechecks its data directory lock before it writes or acknowledges anything.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { FsDisk } from '../src/ports/disk-fs.ts';
import { lockFileText, thisProcessAsHolder } from '../src/directory/lock-holder.ts';
import { DirectoryLockLostError, DirectoryLockGuard } from '../src/directory/directory-lock-guard.ts';

interface World {
  readonly directory: string;
  readonly lockGuard: DirectoryLockGuard;
  readonly disk: FsDisk;
  readonly losses: Error[];
  /** Advances either the monotonic clock or the wall clock. */
  readonly pass: (clock: 'monotonicMs' | 'wallMs', ms: number) => void;
  readonly heldBy: (nonce: string) => void;
}

function world(context: TestContext): World {
  const directory = mkdtempSync(join(tmpdir(), 'torc-tenure-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const now = { monotonicMs: 1000, wallMs: 5000 };
  const heldBy = (nonce: string): void =>
    writeFileSync(join(directory, 'LOCK'), lockFileText(thisProcessAsHolder(nonce)));
  heldBy('ours');
  const lockGuard = new DirectoryLockGuard(directory, 'ours', () => ({ ...now }));
  const losses: Error[] = [];
  lockGuard.onLoss((error) => losses.push(error));
  const pass = (clock: keyof typeof now, ms: number): void => void (now[clock] += ms);
  return { directory, lockGuard, disk: new FsDisk(directory, lockGuard.require), losses, pass, heldBy };
}

for (const clock of ['monotonicMs', 'wallMs'] as const) {
  test(`after ${clock} jumps, disk writes fail if another process has taken the directory lock`, async (context) => {
    const { lockGuard, disk, losses, pass, heldBy } = world(context);
    const file = disk.create('log');
    const byte = Uint8Array.of(1);
    file.writeNow(byte, 0, 1, 0);
    pass(clock, 60_000);
    file.syncNow();
    assert.ok(lockGuard.isHeld(), 'it was silent, and nobody came');
    const underWay = file.syncLater();
    heldBy('another');
    await assert.rejects(underWay, DirectoryLockLostError);
    heldBy('ours');
    assert.equal(lockGuard.isHeld(), false, 'another process may have written meanwhile');
    for (const change of [
      () => file.syncNow(),
      () => file.writeNow(byte, 0, 1, 1),
      () => file.truncate(0),
      () => disk.create('more'),
      () => disk.rename('log', 'more'),
      () => disk.link('log', 'more'),
      () => disk.remove('log'),
    ]) {
      assert.throws(change, DirectoryLockLostError);
    }
    await assert.rejects(file.writeLater(byte, 0, 1, 1), DirectoryLockLostError);
    assert.deepEqual(disk.list(''), ['LOCK', 'log']);
    assert.equal(losses.length, 1);
    file.close();
  });
}

test('a missing lock file counts as a lost lock, unless the lock was released', (context) => {
  const { directory, lockGuard, losses } = world(context);
  rmSync(join(directory, 'LOCK'));
  lockGuard.require();
  lockGuard.end();
  lockGuard.confirm();
  const other = new DirectoryLockGuard(directory, 'ours');
  assert.throws(() => other.confirm(), /the lock file is missing/);
  assert.deepEqual(losses, []);
});
