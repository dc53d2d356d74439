import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawClient } from '@torc/testkit/clients/raw-client';
import { say } from '@torc/testkit/clients/user-talk';
import { ChangingRing } from '@torc/testkit/processes/changing-ring';

test('a newly bootstrapped ring accepts collections on every node', async () => {
  await using ring = new ChangingRing();
  await ring.found(3, '--partitions', '8');
  const hset = async (port: number): Promise<string> => {
    using client = await RawClient.connect(port);
    return await say(client, `HSET hash${port} field value`);
  };
  assert.deepEqual(await Promise.all(ring.ports.map(hset)), ['1', '1', '1']);
});
