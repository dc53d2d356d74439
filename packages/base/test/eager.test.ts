/** Eager steps behave like an async function, except that they return at once if they have not waited. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type EagerSteps, type MaybePromise, runEagerly, waitFor } from '../src/eager.ts';

function* sum(parts: MaybePromise<number>[], log: string[] = []): EagerSteps<number> {
  let total = 0;
  try {
    for (const part of parts) total += yield* waitFor(part);
    if (total < 0) throw new Error('negative');
    return total;
  } finally {
    log.push('closed');
  }
}

test('the result is a promise only after a wait', async () => {
  assert.equal(runEagerly(sum([1, 2])), 3);
  const waited = runEagerly(sum([1, Promise.resolve(2), 3, Promise.resolve(4)]));
  assert.ok(waited instanceof Promise);
  assert.equal(await waited, 10);
});

test('an exception or a rejected wait runs the finally blocks, and rejects the result', async () => {
  const log: string[] = [];
  await assert.rejects(runEagerly(sum([-1], log)) as Promise<number>, /negative/);
  await assert.rejects(runEagerly(sum([Promise.resolve(-1)], log)) as Promise<number>, /negative/);
  await assert.rejects(runEagerly(sum([Promise.reject(new Error('lost'))], log)) as Promise<number>, /lost/);
  assert.deepEqual(log, ['closed', 'closed', 'closed']);
});
