/**
 * Tests that a node can stop while a client that it refused at the connection limit keeps its socket open, as a hung or
 * vanished client would.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

test('a refused client that keeps its socket open does not block shutdown', { timeout: 300_000 }, async () => {
  await using node = await TorcProcess.start('--max-connections', '1');
  const taken = await RawRespClient.connect(node.port);
  await taken.command('PING');
  const refused = connect({ port: node.port, host: '127.0.0.1', allowHalfOpen: true });
  const [said] = (await once(refused, 'data')) as [Buffer];
  assert.match(String(said), /max number of clients/);
  taken[Symbol.dispose]();
  assert.equal(await node.stop(), 0);
  refused.destroy();
});
