/** Blocking commands on a standalone node. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { say, textOf } from '@torc/testkit/clients/user-talk';
import { BlockedClients } from './blocked-clients.ts';
import { testBlocking } from './scenarios.ts';

describe('blocking commands', () => testBlocking('standalone'));

test("a waiter comes before the pusher's next command, and shares the push's log batch", async () => {
  await using clients = await BlockedClients.start('standalone');
  const { engine } = clients.server.node;
  await say(clients.near, 'SET warm up');
  const { reply } = await clients.block('BLPOP list 0');
  const batch = engine.openBatch;
  assert.deepEqual((await clients.near.sendMany('RPUSH list a\r\nLPOP list\r\n', 2)).map(textOf), ['1', 'null']);
  assert.equal(await reply, 'list a');
  assert.equal(engine.openBatch, batch + 1);
});

test('SWAPDB wakes', async () => {
  await using clients = await BlockedClients.start('standalone');
  const { reply } = await clients.block('BLPOP list 0');
  await clients.near.sendMany('SELECT 1\r\nRPUSH list a\r\nSWAPDB 0 1\r\n', 3);
  assert.equal(await reply, 'list a');
});
