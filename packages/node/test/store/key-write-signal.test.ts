/** The order and the conditions in which the listeners for written keys are called. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EngineKey } from '@torc/storage/key';
import { type KeyWriteCause, KeyWriteSignal } from '../../src/store/key-write-signal.ts';

function setUp(): { writes: KeyWriteSignal; calledFor(cause: KeyWriteCause): string[] } {
  const writes = new KeyWriteSignal();
  const called: string[] = [];
  for (const name of ['waiters', 'locks', 'swap', 'tracking'] as const) writes.set(name, () => called.push(name));
  return {
    writes,
    calledFor(cause) {
      writes.signal(new EngineKey(), cause);
      return called.splice(0);
    },
  };
}

test('listeners are called in a fixed order, and only tracking receives expiries', () => {
  const signals = setUp();
  assert.deepEqual(signals.calledFor('write'), ['tracking', 'swap', 'locks', 'waiters']);
  assert.deepEqual(signals.calledFor('expiry'), ['tracking']);
});

test('a listener that removes itself does not hide the write from later listeners', () => {
  const signals = setUp();
  signals.writes.set('locks', () => signals.writes.set('locks', undefined));
  assert.deepEqual(signals.calledFor('write'), ['tracking', 'swap', 'waiters']);
  assert.equal(signals.writes.has('locks'), false);
});
