/** `--without-majority` on a ring of processes. The simulator tests the other ways to choose a level. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';

for (const [flags, level, written, read] of [
  [[], 'quorum', /^-UNAVAILABLE .*sloppy/, /^-UNAVAILABLE .*sloppy/],
  [['--without-majority', 'serve'], 'sloppy', /^OK$/, /^1$/],
] as const) {
  test(`the last node has the level ${level} with ${flags.join(' ') || 'no flag'}`, {
    skip: skipUnlessTorc,
  }, async () => {
    await using ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, ...flags] });
    using client = await RawRespClient.connect(ring.node(1).port);
    await Promise.all([2, 3].map((number) => ring.node(number).kill()));
    await ring.waitForNodesUp(1, 1);
    assert.equal(await sendCommandLine(client, 'TORC.LEVEL'), `read ${level} write ${level}`);
    assert.match(await sendCommandLine(client, 'SET k 1'), written);
    assert.match(await sendCommandLine(client, 'GET k'), read);
    assert.match(await sendCommandLine(client, 'TORC.GET k LEVEL quorum'), /^-UNAVAILABLE /);
    assert.equal(await sendCommandLine(client, 'TORC.LEVEL READ one WRITE one'), 'read one write one');
    assert.equal(await sendCommandLine(client, 'SET k 2'), 'OK');
    assert.equal(await sendCommandLine(client, 'GET k'), '2');
  });
}
