/** The pool of large buffers reuses memory, bounds what it keeps, and frees it when idle. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LargeBufferPool } from '../src/large-buffers.ts';

const MIB = 1024 * 1024;

function enabledPool(externalBytes = () => 0): {
  pool: LargeBufferPool;
  fireTimers: () => void;
  collections: () => number;
} {
  const pool = new LargeBufferPool();
  const timers: (() => void)[] = [];
  let count = 0;
  pool.enable({
    setTimer: (_, callback) => void timers.push(callback),
    collectGarbage: () => void (count += 1),
    externalBytes,
  });
  return { pool, fireTimers: () => timers.splice(0).forEach((fire) => fire()), collections: () => count };
}

test('a buffer is reused for a similar length, and not for one of less than half its size', () => {
  const { pool } = enabledPool();
  pool.give(pool.take(16 * MIB + 1).fill(7, 0, 1));
  assert.equal(pool.take(8 * MIB)[0], 0);
  const second = pool.take(17 * MIB);
  assert.deepEqual([second[0], second.length], [7, 17 * MIB]);
});

test('a stale view of a returned buffer can neither read nor release the bytes of the next user', () => {
  const { pool } = enabledPool();
  const stale = pool.take(1.5 * MIB);
  pool.give(stale);
  pool.take(1.5 * MIB).fill(7);
  assert.throws(() => stale.slice(), TypeError);
  pool.give(stale);
  assert.equal(pool.spareBytes, 0);
});

test('foreign arrays and a second return are ignored, and a pool without a host keeps nothing', () => {
  const { pool } = enabledPool();
  const lent = pool.take(MIB);
  for (const bytes of [lent, lent, new Uint8Array(MIB)]) pool.give(bytes);
  assert.equal(pool.spareBytes, MIB);
  const disabled = new LargeBufferPool();
  disabled.give(disabled.take(MIB));
  assert.equal(disabled.spareBytes, 0);
});

test('a retained buffer is reused only when its last holder has returned it', () => {
  const { pool } = enabledPool();
  const lent = pool.take(2 * MIB).fill(7);
  const view = lent.subarray(10);
  assert.deepEqual([pool.retain(view), pool.retain(new Uint8Array(MIB))], [true, false]);
  pool.give(lent);
  assert.deepEqual([pool.spareBytes, view[0]], [0, 7]);
  pool.give(view);
  assert.equal(pool.spareBytes, 2 * MIB);
});

test('spare buffers are limited to 54 MiB, and freed after an interval without use', () => {
  const { pool, fireTimers } = enabledPool();
  for (const bytes of Array.from({ length: 8 }, () => pool.take(16 * MIB))) pool.give(bytes);
  pool.give(pool.take(16 * MIB));
  fireTimers();
  assert.equal(pool.spareBytes, 48 * MIB);
  fireTimers();
  assert.equal(pool.spareBytes, 0);
});

test('discarded shared memory causes one collection once it reaches 32 MiB', () => {
  const { pool, fireTimers, collections } = enabledPool();
  const counts = [[31], [1, 40, 40], [1]].map((sizes) => {
    for (const size of sizes) pool.discardedShared(size * MIB);
    fireTimers();
    return collections();
  });
  assert.deepEqual(counts, [0, 1, 1]);
});

test('arrays outside the pool cause a collection only if V8 has not freed them', () => {
  let externalMib = 500;
  const { pool, fireTimers, collections } = enabledPool(() => externalMib * MIB);
  const counts = [500, 540, 490, 530, 540, 560].map((mib) => {
    externalMib = mib;
    pool.allocateUnpooled(2 * MIB);
    fireTimers();
    return collections();
  });
  assert.deepEqual(counts, [0, 0, 0, 0, 1, 1]);
});

test('a buffer that is removed from the pool stays valid, however often it is returned', () => {
  const { pool } = enabledPool();
  const lent = pool.take(2 * MIB).fill(7);
  assert.deepEqual([pool.removeFromPool(lent), pool.removeFromPool(new Uint8Array(MIB))], [true, false]);
  pool.give(lent);
  pool.give(lent);
  assert.deepEqual([pool.spareBytes, lent[0]], [0, 7]);
});

test('input never takes the last suitable spare buffer', () => {
  const { pool } = enabledPool();
  for (const lent of [pool.take(2 * MIB), pool.take(2 * MIB), pool.take(16 * MIB)]) pool.give(lent.fill(7, 0, 1));
  assert.deepEqual([pool.takeForInput(2 * MIB)[0], pool.takeForInput(2 * MIB)[0], pool.take(2 * MIB)[0]], [7, 0, 7]);
});

test('the copies of a large input cause few page faults once it has arrived', () => {
  const faultsOfCopies = (isPrefaulted: boolean): number => {
    const { pool } = enabledPool();
    // The allocator maps new memory for this size.
    const length = 40 * MIB;
    for (let at = 0; isPrefaulted && at < length; at += MIB) pool.prefault(length, MIB, 'client');
    const before = process.resourceUsage().minorPageFault;
    for (const copy of [pool.take(length), pool.allocateUnpooled(length), new Uint8Array(pool.allocateShared(length))])
      copy.fill(1, 0, length);
    return process.resourceUsage().minorPageFault - before;
  };
  const [fresh, prefaulted] = [faultsOfCopies(false), faultsOfCopies(true)];
  assert.ok(prefaulted < fresh / 4, `${prefaulted} page faults, against ${fresh}`);
});

test('a prefaulted buffer is used once, only for a similar length, and is replaced for inputs of another size', () => {
  const { pool, fireTimers } = enabledPool();
  const capacityFor = (length: number): number => pool.allocateUnpooled(length).buffer.byteLength / MIB;
  pool.prefault(8 * MIB, MIB, 'client');
  assert.deepEqual(
    [9, 4, 7, 7].map((mib) => capacityFor(mib * MIB)),
    [9, 4, 8, 7],
  );
  pool.prefault(8 * MIB, MIB, 'client');
  for (let n = 0; n < 3; n += 1) {
    pool.prefault(16 * MIB, MIB, 'client');
    fireTimers();
  }
  assert.deepEqual(
    [capacityFor(7 * MIB), pool.allocateShared(8 * MIB).byteLength / MIB, capacityFor(15 * MIB)],
    [7, 8, 16],
  );
});
