/** The limits of commands that store a result, on a simulated ring. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';

test('a stored result of a few large elements may exceed the size limit of one log entry', async () => {
  const run = (await SimRing.start()).pipeline('n1');
  // An inline command cannot be this long, so a script builds each member.
  const add = `EVAL "return redis.call('SADD', KEYS[1], ARGV[1] .. string.rep('.', 1000000))" 1 set`;
  for (let n = 0; n < 24; n += 1) assert.deepEqual(await run(`${add} ${n}`), [1]);
  assert.deepEqual(await run('COPY set result'), [1]);
  assert.deepEqual(await run('SUNIONSTORE result set'), [24]);
});

test('ZUNIONSTORE rejects more than 16,384 inputs', async () => {
  const run = (await SimRing.start()).pipeline('n1');
  assert.match(String(await run(`ZUNIONSTORE sum 16385${' z'.repeat(16_385)}`)), /^-.* at most 16384 keys/);
});
