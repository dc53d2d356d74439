/**
 * Tests that when a leader loses its majority, pipelined writes return UNKNOWN and the reads between them UNAVAILABLE.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type PlainReply, SimRing } from '@torc/testkit/sim-ring';
import { ONE_PARTITION, SHARDED } from '../../support/sharded-ring.ts';

function codeOf(reply: PlainReply): PlainReply {
  return typeof reply === 'string' ? (reply.split(' ')[0] ?? '') : reply;
}

test('when a leader is isolated, uncommitted writes get UNKNOWN, and reads get UNAVAILABLE', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const ask = ring.pipeline('n1');
  await ask('SET other 1');
  ring.world.network.isolate(['n1']);
  const replies = await ask('SET k 1', 'GET k', 'GET other', 'INCR k', 'SELECT 0', 'TTL k');
  // SELECT has taken effect, so it gets UNKNOWN. UNAVAILABLE would claim that nothing was done.
  const expected = ['-UNKNOWN', '-UNAVAILABLE', '-UNAVAILABLE', '-UNKNOWN', '-UNKNOWN', '-UNAVAILABLE'];
  assert.deepEqual(replies.map(codeOf), expected);
});

test('when a leader is isolated, reads queued behind forwarded commands never get UNKNOWN', async () => {
  const ring = await SimRing.start({ ...SHARDED, partitionBits: 4 });
  const ask = ring.pipeline('n1');
  const keys = Array.from({ length: 20 }, (_, n) => `k${n}`);
  await ask(...keys.map((key) => `SET ${key} 1`));
  ring.world.network.isolate(['n1']);
  const replies = await ask(...keys.flatMap((key) => [`INCR n${key}`, `GET ${key}`, `GET n${key}`]));
  const codes = replies.map(codeOf);
  assert.ok(codes.includes('-UNKNOWN'));
  for (const [at, code] of codes.entries()) {
    if (at % 3 > 0) assert.notEqual(code, '-UNKNOWN', `reply ${at}`);
  }
});
