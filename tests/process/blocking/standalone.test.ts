/** Blocking commands on a standalone node. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { sendCommandLine, flatReplyText } from '@torc/testkit/clients/acl-client';
import { BlockedClients } from './blocked-clients.ts';
import { testBlocking } from './scenarios.ts';

describe('blocking commands', () => testBlocking('standalone'));

test("a blocked client is served before the pusher's next command, in the same log batch as the push", async () => {
  await using clients = await BlockedClients.start('standalone');
  const { engine } = clients.server.node;
  await sendCommandLine(clients.near, 'SET warm up');
  const { reply } = await clients.block('BLPOP list 0');
  const batch = engine.openBatch;
  assert.deepEqual((await clients.near.sendMany('RPUSH list a\r\nLPOP list\r\n', 2)).map(flatReplyText), ['1', 'null']);
  assert.equal(await reply, 'list a');
  assert.equal(engine.openBatch, batch + 1);
});

test('SWAPDB wakes a client that is blocked on a swapped key', async () => {
  await using clients = await BlockedClients.start('standalone');
  const { reply } = await clients.block('BLPOP list 0');
  await clients.near.sendMany('SELECT 1\r\nRPUSH list a\r\nSWAPDB 0 1\r\n', 3);
  assert.equal(await reply, 'list a');
});
