import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

test('a newly bootstrapped ring accepts collections on every node', async () => {
  await using ring = await TorcRing.start({ flags: ['--partitions', '8'] });
  const hset = async (port: number): Promise<string> => {
    using client = await RawRespClient.connect(port);
    return await sendCommandLine(client, `HSET hash${port} field value`);
  };
  assert.deepEqual(await Promise.all(ring.ports.map(hset)), ['1', '1', '1']);
});
