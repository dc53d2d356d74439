/**
 * Tests that a write sent right after a member prints its ready line is not rejected because the ring is still
 * starting.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';

test('the first member of a new ring reports ready only after the others have started', {
  skip: skipUnlessTorc,
  timeout: 300_000,
}, async () => {
  const first = await freePortRange(2);
  const list = `n1=127.0.0.1:${first + 10_000},n2=127.0.0.1:${first + 10_001}`;
  const begin = (name: string, port: number): Promise<TorcProcess> =>
    TorcProcess.begin('--bootstrap', '--node', name, '--peers', list, '--port', String(port));
  await using n1 = await begin('n1', first);
  await n1.listening();
  using client = await RawRespClient.connect(first);
  assert.equal(await sendCommandLine(client, 'PING'), 'PONG');
  assert.match(await sendCommandLine(client, 'INCR early'), /^-UNAVAILABLE/);
  assert.doesNotMatch(n1.output, /^torc ready/m);

  await using n2 = await begin('n2', first + 1);
  await Promise.all([n1.ready(), n2.ready()]);
  assert.equal(await sendCommandLine(client, 'SET a 1'), 'OK');
});
