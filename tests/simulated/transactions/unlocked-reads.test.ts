/** A simple read across slots takes no locks, unless it meets a conflict or needs pages. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stepsOf } from '@torc/sim/workloads/transaction-ring';
import { type PlainReply, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const KEYS = Array.from({ length: 40 }, (_, n) => `k${n}`);

async function start(options: SimRingOptions = {}) {
  const ring = await SimRing.start({
    unsharded: [],
    partitionBits: 2,
    partitionsPerMember: 1,
    hasFixedLatency: true,
    ...options,
  });
  const pipeline = ring.pipeline('n1');
  await pipeline(...KEYS.map((key) => `SET ${key} ${key}`));
  const steps: string[] = [];
  for (const { running } of ring.world.members) {
    const serveStep = running.transactions.serveStep.bind(running.transactions);
    running.transactions.serveStep = (forwarded) => {
      steps.push(...stepsOf(forwarded.body).map(({ request }) => request.type));
      return serveStep(forwarded);
    };
  }
  /** Returns the last reply, and the kinds of step that the commands have caused. */
  const run = async (...commands: string[]): Promise<[PlainReply | undefined, string]> => {
    steps.length = 0;
    return [(await pipeline(...commands)).at(-1), [...new Set(steps)].join(' ')];
  };
  return { ring, run, steps };
}

test('a simple read has two steps for each partition, whichever node leads its first key', async () => {
  const { run, steps } = await start();
  for (let first = 0; first < 8; first += 1) {
    const keys = KEYS.slice(first);
    assert.deepEqual(await run(`MGET ${keys.join(' ')} absent`), [[...keys, null], 'read verify']);
    assert.equal(steps.length, 2 * 4);
  }
  assert.deepEqual(await run('MULTI', 'GET k1', 'SELECT 1', 'EXISTS k1 k2', 'SELECT 0', 'EXEC'), [
    ['k1', 'OK', 0, 'OK'],
    'read verify',
  ]);
});

test('reads of collections, scripts and watched keys lock at once', async () => {
  const { run } = await start();
  assert.deepEqual(await run('SINTER a b'), [[], 'acquire validate']);
  assert.deepEqual(await run('EVAL_RO "return 1" 2 a b'), [1, 'acquire validate']);
  assert.deepEqual(await run('WATCH a', 'MULTI', 'GET b', 'EXEC'), [[null], 'acquire validate']);
});

test('a large value needs no lock, and a string with pages does', async () => {
  const { run } = await start();
  await run('SETRANGE b 69999 v');
  const paged = `${'\0'.repeat(69_999)}v`;
  assert.deepEqual(await run('MGET a b'), [[null, paged], 'read acquire validate']);
  await run('BITOP OR b b');
  assert.deepEqual(await run('MGET a b'), [[null, paged], 'read verify']);
});

test('reads take locks while a member runs the previous release', async () => {
  const { ring, run } = await start({ older: ['n3'] });
  const keys = KEYS.slice(KEYS.findIndex((key) => ring.leader(key) !== 'n3'));
  assert.deepEqual(await run(`MGET ${keys.join(' ')}`), [keys, 'acquire validate']);
});
