/** Tests a pipeline of large values on an otherwise idle ring. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

test('a pipeline of large reads on an idle ring is answered completely', { timeout: 300_000 }, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded' });
  for (const [bytes, reads] of [
    [900_000, 30],
    [100_000, 60],
  ] as const) {
    using client = await RawRespClient.connect(ring.node(1).port);
    await client.command('SET', 'large', 'x'.repeat(bytes));
    const late = sleep(60_000, undefined, { ref: false });
    const get = Buffer.from(encodeCommandAsResp(['GET', 'large']));
    const all = client.sendMany(Buffer.concat(Array.from({ length: reads }, () => get)), reads).catch(() => undefined);
    const replies = await Promise.race([all, late]);
    assert.equal(replies?.length, reads, `${reads} reads of ${bytes} bytes`);
  }
});
