/** The commands that a client sends behind a blocking command. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { sendCommandLine, flatReplyText } from '@torc/testkit/clients/acl-client';
import { InProcessRing } from '../../support/in-process-ring.ts';
import { BlockedClients } from './blocked-clients.ts';

test('BLPOP fails when the commands pipelined after it fill the input buffer, and they then run', async () => {
  await using clients = await BlockedClients.start('standalone');
  const { client, reply } = await clients.block('BLPOP list 0');
  const key = 'k'.repeat(60_000);
  const count = Math.ceil(clients.server.maxWaitingBytes / key.length) + 1;
  const answers = await client.sendMany(`*2\r\n$6\r\nEXISTS\r\n$${key.length}\r\n${key}\r\n`.repeat(count), count);
  assert.match(await reply, /^-ERR too many commands were sent behind/);
  assert.deepEqual(new Set(answers), new Set([0]));
});

test('time spent blocked does not count against the latency budget of queued commands', async () => {
  await using ring = await InProcessRing.start({ layout: 'sharded', latencyBudgetMs: 500 });
  using client = await RawRespClient.connect(ring.port);
  await sendCommandLine(client, 'SET key value');
  assert.deepEqual((await client.sendMany('BLPOP list 0.7\r\nGET key\r\n', 2)).map(flatReplyText), ['null', 'value']);
});
