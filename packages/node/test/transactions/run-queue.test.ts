import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MAX_RUNNING_COMMANDS } from '../../src/transactions/limits.ts';
import { RunQueue } from '../../src/transactions/run-queue.ts';

test('only the oldest command grows beyond the budget', () => {
  const queue = new RunQueue<string>(100);
  for (const run of ['old', 'young']) assert.equal(queue.enter(run, 10), undefined);
  assert.deepEqual([queue.resize('young', 90), queue.resize('young', 91)], [true, false]);
  assert.equal(queue.resize('old', 1000), true);
  assert.equal(queue.resize('young', 50), true);
});

test('waiting commands start in order, and one above the budget starts alone', async () => {
  const queue = new RunQueue<string>(100);
  const started: string[] = [];
  void queue.enter('first', 80);
  void queue.enter('huge', 500)?.then(() => started.push('huge'));
  void queue.enter('small', 10)?.then(() => started.push('small'));
  queue.leave('first');
  await Promise.resolve();
  assert.deepEqual(started, ['huge']);
  queue.leave('huge');
  await Promise.resolve();
  assert.deepEqual(started, ['huge', 'small']);
});

test('a command that needs no memory does not wait for those that do', () => {
  const queue = new RunQueue<string>(100);
  void queue.enter('first', 500);
  assert.notEqual(queue.enter('large', 50), undefined);
  assert.equal(queue.enter('tiny', 0), undefined);
});

test('the number of running commands is limited', async () => {
  const queue = new RunQueue<number>(100);
  for (let run = 0; run < MAX_RUNNING_COMMANDS; run += 1) assert.equal(queue.enter(run, 0), undefined);
  const turn = queue.enter(-1, 0);
  assert.equal(queue.waitingCount, 1);
  queue.leave(0);
  await turn;
  assert.equal(queue.waitingCount, 0);
});
