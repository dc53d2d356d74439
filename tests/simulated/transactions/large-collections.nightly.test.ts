/** Commands across slots on collections that exceed the limits of an intent and of a transaction's reads. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '@torc/collections/pages/tree-size-limits';
import { AcquiredRecords } from '@torc/ring/transactions/acquired-records';
import { SimRing } from '@torc/testkit/sim-ring';

test('a command on large collections succeeds or is refused after few runs', async (t) => {
  const ring = await SimRing.start({ unsharded: [], partitionBits: 2, partitionsPerMember: 1, replicaCount: 1 });
  const pipeline = ring.pipeline('n1');
  const fill = "for n = 1, 1000 do redis.call('SADD', KEYS[1], ARGV[1] .. n .. string.rep('.', 8000)) end";
  const add = async (...prefixes: string[]): Promise<void> => {
    for (const prefix of prefixes) await pipeline(`EVAL "${fill}" 1 large ${prefix}`);
  };
  const { mock } = t.mock.method(AcquiredRecords.prototype, 'fetch');
  const expect = async (command: string, reply: RegExp, maxFetches: number): Promise<void> => {
    mock.resetCalls();
    assert.match(String(await pipeline(command)), reply);
    assert.ok(mock.callCount() <= maxFetches, `${mock.callCount()} fetches for ${command}`);
  };
  await add('a', 'b');
  await expect('COPY large copy', /^1$/, 5);
  await add('c');
  await expect('RENAME large other', /may change at most \d+ bytes in one slot: .* hash tag/, 2);
  await expect('SINTERCARD 2 large copy', /^2000$/, 16);
  await add('d', 'e', 'f', 'g', 'h', 'i');
  await expect('SINTERCARD 2 large copy', /^2000$/, 16);
  await expect('SDIFF large large none', /may read at most 67108864 bytes/, 24);
});

test('a command that needs too many single pages is refused', async () => {
  const ring = await SimRing.start({
    unsharded: [],
    partitionBits: 2,
    partitionsPerMember: 1,
    replicaCount: 1,
    treeSizes: TINY_TREE_SIZE_LIMITS_FOR_TESTS,
    always: ['single-pages'],
  });
  const pipeline = ring.pipeline('n1');
  for (let count = 0; count < 60; count += 1) await pipeline(`RPUSH list${` ${'x'.repeat(60)}`.repeat(100)}`);
  const replies = await pipeline('MULTI', 'INCR other', 'LPOS list absent', 'EXEC', 'EXISTS other');
  assert.match(String(replies.at(-2)), /may fetch pages at most 2048 times/);
  assert.equal(replies.at(-1), 0);
});
