/** The programs and the command lines of earlier releases work with today's nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import { TorcRing, waitUntilJoined } from '@torc/testkit/processes/torc-ring';
import { run } from '../large-values/round-trips.ts';

const RELEASES = ['d78ca06f', '968d9d48'].map(installEarlierRelease);
const RELEASE_0_4 = installEarlierRelease('18f3fe69');

test('0.2 and 0.3 back up and restore a ring with a paged string, a large flush and a command across databases', {
  skip: skipUnlessTorc || RELEASES.find(({ missing }) => missing)?.missing,
  timeout: 300_000,
}, async () => {
  await using ring = await TorcRing.start();
  await ring.waitUntilBalanced();
  const node = ring.node(1);
  await run(node, ['MSET', ...Array.from({ length: 4000 }, (_, n) => `flushed-${n}`)], ['FLUSHDB']);
  await run(node, ['SETBIT', 'bits', '400000', '1'], ['SET', 'moved', 'value'], ['MOVE', 'moved', '1']);
  for (const [index, { checkout }] of RELEASES.entries()) {
    const backup = `"${process.execPath}" --conditions=torc-src "${checkout}/packages/cli/src/main.ts" backup`;
    await ring.run(`${backup} create backups-${index}`);
    await run(node, ['FLUSHALL']);
    await ring.run(`${backup} restore backups-${index} --replace`);
    assert.equal(await run(node, ['DBSIZE']), 1);
    assert.equal(await run(node, ['BITPOS', 'bits', '1']), 400_000);
    assert.equal(await run(node, ['SELECT', '1'], ['STRLEN', 'moved']), 5);
  }
});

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
