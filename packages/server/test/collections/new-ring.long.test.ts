import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { ResizableRing } from '@torc/testkit/processes/resizable-ring';

test('a newly bootstrapped ring accepts collections on every node', async () => {
  await using ring = new ResizableRing();
  await ring.bootstrap(3, '--partitions', '8');
  const hset = async (port: number): Promise<string> => {
    using client = await RawRespClient.connect(port);
    return await sendCommandLine(client, `HSET hash${port} field value`);
  };
  assert.deepEqual(await Promise.all(ring.ports.map(hset)), ['1', '1', '1']);
});
