/**
 * Tests that a write sent right after a member prints its ready line is not rejected because the ring is still
 * starting.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { planRing } from '@torc/testkit/processes/torc-ring';

test('the first member of a new ring reports ready only after the others have started', {
  skip: skipUnlessTorc,
  timeout: 300_000,
}, async () => {
  const { founders } = await planRing({ nodes: 2 });
  const begin = (at: number): Promise<TorcProcess> => TorcProcess.begin(...(founders[at]?.flags ?? []));
  await using n1 = await begin(0);
  await n1.listening();
  using client = await RawRespClient.connect(n1.port);
  assert.equal(await sendCommandLine(client, 'PING'), 'PONG');
  assert.match(await sendCommandLine(client, 'INCR early'), /^-UNAVAILABLE/);
  assert.doesNotMatch(n1.output, /^torc ready/m);

  await using n2 = await begin(1);
  await Promise.all([n1.ready(), n2.ready()]);
  assert.equal(await sendCommandLine(client, 'SET a 1'), 'OK');
});
