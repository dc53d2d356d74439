/** The command line with which an earlier release created a ring still starts it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import { TorcRing, waitUntilJoined } from '@torc/testkit/processes/torc-ring';
import { run } from '../large-values/round-trips.ts';

const RELEASE_0_4 = installEarlierRelease('18f3fe69');

test('a ring that 0.4 created with repeated lists starts with the same flags, also on a lost disk', {
  skip: skipUnlessTorc || RELEASE_0_4.missing,
  timeout: 300_000,
}, async () => {
  await using ring = await TorcRing.start({
    checkout: RELEASE_0_4.checkout,
    flags: '--replicas east=2 --replicas west=3 --bucket db1:siblings --bucket db2:siblings'.split(' '),
    attributesOf: () => '/dc=west',
  });
  await run(ring.node(1), ['SET', 'key', 'value']);
  await ring.upgradeAfterFullStop();
  await ring.node(3).wipe();
  await ring.node(3).upgrade();
  await waitUntilJoined(ring.node(3));
  assert.equal(await run(ring.node(3), ['STRLEN', 'key']), 5);
  assert.match(ring.node(3).output, /--replicas is repeated/);
});
