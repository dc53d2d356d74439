/** Commands whose changes exceed what one write set may hold. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { StandaloneNode } from '../../support/standalone-node.ts';

test('ZUNIONSTORE accepts 16,384 inputs, and rewrites of one member count towards the write limit', async () => {
  await using node = await StandaloneNode.start();
  using client = await RawRespClient.connect(node.port);
  await client.command('ZADD', 'z', '1', 'member'.padEnd(1900, '.'));
  const union = (count: number): string => `ZUNIONSTORE sum ${count}${' z'.repeat(count)}`;
  assert.equal(await sendCommandLine(client, union(16_384)), '1');
  await sendCommandLine(client, 'MULTI');
  await sendCommandLine(client, union(16_384));
  await sendCommandLine(client, union(16_384));
  await sendCommandLine(client, union(16_384));
  assert.match(await sendCommandLine(client, 'EXEC'), /^-EXECABORT .* a command or transaction may change at most/);
});
