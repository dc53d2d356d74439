/** `--without-majority refuse` on a ring of processes. The simulator tests the default, and the other levels. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';

test('with --without-majority refuse, a minority serves only consistency ONE', { skip: skipUnlessTorc }, async () => {
  await using ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, '--without-majority', 'refuse'] });
  using client = await RawRespClient.connect(ring.node(1).port);
  await Promise.all([2, 3].map((number) => ring.node(number).kill()));
  await ring.waitForNodesUp(1, 1);
  assert.match(await sendCommandLine(client, 'SET k 1'), /^-UNAVAILABLE /);
  assert.match(await sendCommandLine(client, 'GET k'), /^-UNAVAILABLE /);
  assert.equal(await sendCommandLine(client, 'TORC.LEVEL READ one WRITE one'), 'read one write one');
  assert.equal(await client.command('GET', 'k'), null);
  assert.equal(await sendCommandLine(client, 'SET k 2'), 'OK');
  assert.equal(await sendCommandLine(client, 'GET k'), '2');
});
