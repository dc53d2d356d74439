/** Tests `torc compact` on a standalone node. `ring-operations.nightly.test.ts` tests it on a ring. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Redis } from 'ioredis';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

const MB = 1_000_000;

interface Output {
  readonly nodes: readonly { node: string; state: string; bytesBefore: number; bytes: number }[];
}

test('torc compact shrinks a standalone node, and needs admin rights', { timeout: 240_000 }, async (t) => {
  const place = new TorcShellSandbox();
  t.after(() => place.remove());
  const port = await place.node();
  // Without retries, the connection ends when the node stops.
  const client = new Redis(port, { retryStrategy: () => null });
  for (let n = 0; n < 30; n += 1) await client.set(`key:${n}`, randomBytes(100_000));
  await client.del('key:0', 'key:1', 'key:2');

  const { code, text } = await place.sh('torc compact --json', port);
  const [result] = (JSON.parse(text) as Output).nodes;
  assert.deepEqual([code, result?.state], [0, 'done']);
  assert.ok(result !== undefined && result.bytesBefore > 3 * MB, text);
  assert.equal(await client.dbsize(), 27);
  const tables = readdirSync(join(place.folder, 'node-0')).filter((name) => name.startsWith('table-'));
  assert.ok(statSync(join(place.folder, 'node-0', tables.at(-1) as string)).size < 2.8 * MB);

  const named = await place.sh('torc compact --node n2', port);
  assert.deepEqual([named.code, /is a standalone node/.test(named.err)], [2, true]);
  await client.call('ACL', 'SETUSER', 'app', 'on', '>secret', '~*', '+@all', '-@admin');
  const denied = await place.sh('torc compact --user app', port, { TORC_PASSWORD: 'secret' });
  assert.deepEqual([denied.code, /NOPERM.*torc\.compact/.test(denied.err)], [2, true], denied.err);
});
