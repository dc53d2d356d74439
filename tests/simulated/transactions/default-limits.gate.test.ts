/** The limits on replies at their real sizes. `discarding-limits.gate.test.ts` covers all, with tiny values. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_LIMITS } from '@torc/node/limits';
import { type Client, multi, startClients, times } from './limited-torc.ts';

const ELEMENTS = times(100, () => 'x'.repeat(10_000));

for (const layout of ['standalone', 'unsharded'] as const) {
  test(`${layout}: a transaction that drains a list deletes it only if it can return the elements`, async () => {
    const client = (await startClients(layout, { limits: DEFAULT_LIMITS })).at(-1) as Client;
    const drain = (count: number) => multi(['LRANGE', 'q', '0', String(count - 1)], ['DEL', 'q']);
    await client.reply(...times(36, () => ['RPUSH', 'q', ...ELEMENTS]));

    // A reply of 25 MB is too large only between nodes.
    for (const count of layout === 'standalone' ? [3600] : [3600, 2500]) {
      assert.match((await client.reply(...drain(count))).text ?? '', /^EXECABORT .* the reply exceeds/);
      assert.equal(await client.ask(['LLEN', 'q']), ':"3600"');
    }

    const [elements, deleted] = (await client.reply(...drain(2000))).parts;
    assert.deepEqual([elements?.parts.length, deleted?.text], [2000, '1']);
  });
}
