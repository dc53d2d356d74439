/** A web page can have a browser post to any port of the machine that it is shown on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

test('lines that a web page posts are no commands', { timeout: 240_000 }, async () => {
  await using node = await TorcProcess.start();
  using client = await RawClient.connect(node.port);
  await client.command('SET', 'precious', '1');
  // What a page sends without being asked whether it may.
  const posted = fetch(`http://127.0.0.1:${node.port}/`, { method: 'POST', body: 'FLUSHALL\r\n' });
  await assert.rejects(posted, 'the connection ends without an answer');
  assert.equal(await client.command('EXISTS', 'precious'), 1);
});
