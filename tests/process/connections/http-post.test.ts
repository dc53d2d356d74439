/** Tests that the body of an HTTP POST is not run as commands. A web page can make a browser post to any local port. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

test('the body of an HTTP POST to the RESP port is not run as commands', { timeout: 240_000 }, async () => {
  await using node = await TorcProcess.start();
  using client = await RawRespClient.connect(node.port);
  await client.command('SET', 'precious', '1');
  // A browser sends this kind of request without a CORS preflight.
  const posted = fetch(`http://127.0.0.1:${node.port}/`, { method: 'POST', body: 'FLUSHALL\r\n' });
  await assert.rejects(posted, 'the connection ends without an answer');
  assert.equal(await client.command('EXISTS', 'precious'), 1);
});
