/** Release 0.2 has a default limit of 1 MiB, but stores and serves the larger values of an upgraded leader. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import { TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { assertHasValue, run, VALUE } from '../large-values/round-trips.ts';

const { checkout, missing } = installEarlierRelease('d78ca06f');

test('members of 0.2 keep a 16 MiB value, and as leaders reject new ones', {
  skip: skipUnlessTorc || missing,
}, async () => {
  await using ring = await TorcRing.start({ checkout, flags: ['--unsharded', '0-15'] });
  const [upgraded, old] = [ring.node(1), ring.node(2)];
  await upgraded.stop();
  await upgraded.upgrade();
  await waitUntilReplicasCaughtUp(ring.nodes);
  for (const name of ['n2', 'n3']) await run(upgraded, ['TORC.QUIESCE', name, '3600000']);
  // The write fails until the upgraded node leads. Its outcome may be unknown, because 0.2 has no stall warnings.
  await until('the write succeeds', 120_000, () => run(old, ['SET', 'large', VALUE]).catch(() => undefined));
  await waitUntilReplicasCaughtUp(ring.nodes);

  await upgraded.kill();
  await ring.waitForFailover();
  assertHasValue(await run(old, ['TORC.LEVEL', 'READ', 'strict'], ['GET', 'large']), 'at a leader of 0.2');
  await assert.rejects(run(old, ['SET', 'other', VALUE.subarray(0, 2_000_000)]), /too long \(at most 1048576 bytes/);
  assert.equal(await run(old, ['INCR', 'counter']), 1);
});
