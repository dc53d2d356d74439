/** Tests embedded stores while an application's tests have replaced the global timers and the date. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it, type TestContext } from 'node:test';
import { cluster, open, type Store } from 'torc';
import { times } from './conformance.ts';

const HOUR_MS = 3_600_000;

function fakeTimers(context: TestContext): void {
  context.mock.timers.enable({ apis: ['Date', 'setImmediate', 'setInterval', 'setTimeout'], now: Date.now() });
}

async function checkWithFakeTimers(context: TestContext, store: Store, other: Store): Promise<void> {
  const counts = store.json<number>('count:');
  await counts.put('a', 0, { expiresInMs: HOUR_MS });
  // The two stores conflict, and each conflict is followed by a pause.
  await times(10, (at) => (at % 2 === 0 ? counts : other.json<number>('count:')).update('a', (n = 0) => n + 1));
  assert.equal(await store.list('empty').pop({ waitMs: 20 }), undefined);
  const pending = counts.update('a', (n = 0) => n + 1);
  context.mock.timers.tick(HOUR_MS / 2);
  assert.equal(await pending, 11);
  context.mock.timers.tick(HOUR_MS);
  assert.equal(await counts.get('a'), undefined);
  assert.equal(await counts.put('a', 1, { ifAbsent: true }), true);
}

it('a store in memory works with fake timers, and its keys expire by the fake date', async (context) => {
  fakeTimers(context);
  await using store = await open();
  await checkWithFakeTimers(context, store, store.bucket('default'));
});

it('a store in a directory works with fake timers', async (context) => {
  const directory = await mkdtemp(join(tmpdir(), 'torc-test-'));
  context.after(() => rm(directory, { recursive: true }));
  fakeTimers(context);
  await using store = await open(directory);
  await checkWithFakeTimers(context, store, store.bucket('default'));
});

it('a cluster works with fake timers', async (context) => {
  fakeTimers(context);
  await using ring = await cluster({ nodes: 3 });
  await checkWithFakeTimers(context, ring.node(1).store, ring.node(2).store);
});
