/** Commands whose changes exceed what one write set may hold. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { InProcessRing } from '../support/in-process-ring.ts';
import { StandaloneNode } from '../support/standalone-node.ts';

test('a stored result of a few large elements may exceed the size limit of one log entry', async () => {
  await using ring = await InProcessRing.start({ layout: 'sharded' });
  using client = await RawRespClient.connect(ring.port);
  for (let n = 0; n < 24; n += 1) await client.command('SADD', '{a}set', `${n}`.padEnd(1_000_000, '.'));
  assert.equal(await sendCommandLine(client, 'COPY {a}set {a}result'), '1');
  assert.equal(await sendCommandLine(client, 'SUNIONSTORE {a}result {a}set'), '24');
});

test('ZUNIONSTORE rejects over 16,384 inputs, and rewrites of one member count towards the write limit', async () => {
  await using node = await StandaloneNode.start();
  using client = await RawRespClient.connect(node.port);
  await client.command('ZADD', 'z', '1', 'member'.padEnd(1900, '.'));
  const union = (count: number): string => `ZUNIONSTORE sum ${count}${' z'.repeat(count)}`;
  assert.match(await sendCommandLine(client, union(16_385)), /at most 16384 keys/);
  assert.equal(await sendCommandLine(client, union(16_384)), '1');
  await sendCommandLine(client, 'MULTI');
  await sendCommandLine(client, union(16_384));
  await sendCommandLine(client, union(16_384));
  await sendCommandLine(client, union(16_384));
  assert.match(await sendCommandLine(client, 'EXEC'), /^-EXECABORT .* a command or transaction may change at most/);
});
