/** Blocking commands on a ring of three nodes. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { BlockedClients } from './blocked-clients.ts';
import { testBlocking } from './scenarios.ts';

describe('blocking commands on a ring', () => testBlocking('ring'));

test('CLIENT PAUSE delays the pops of blocked clients, but not their timeouts', async () => {
  await using clients = await BlockedClients.start('ring');
  const patient = await clients.block('BLPOP paused 0');
  const hasty = await clients.block('BLPOP paused 1');
  await sendCommandLine(clients.near, 'CLIENT PAUSE 60000 WRITE');
  await sendCommandLine(clients.far, 'RPUSH paused a b');
  assert.doesNotMatch(await hasty.reply, /paused/);
  assert.equal(await sendCommandLine(clients.far, 'LLEN paused'), '2');
  await sendCommandLine(clients.near, 'CLIENT UNPAUSE');
  assert.equal(await patient.reply, 'paused a');
});
