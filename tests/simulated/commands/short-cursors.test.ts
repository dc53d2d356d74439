/** The cursors of SCAN and its relatives fit a signed 32-bit integer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';

type Pipeline = ReturnType<SimRing['pipeline']>;

const namesOf = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, n) => `${prefix}${n}`);

/** Asks the clients in turn. `command` returns the request for a cursor. */
async function scanAll(
  clients: readonly Pipeline[],
  command: (cursor: string, page: number) => string,
): Promise<{ items: string[]; maxCursor: number }> {
  const items: string[] = [];
  let [cursor, maxCursor, page] = ['0', 0, 0];
  do {
    const [reply] = await (clients[page % clients.length] as Pipeline)(command(cursor, page));
    assert.ok(Array.isArray(reply) && page < 1000, String(reply));
    cursor = reply[0] as string;
    items.push(...(reply[1] as string[]));
    maxCursor = Math.max(maxCursor, Number(cursor));
    page += 1;
  } while (cursor !== '0');
  return { items: items.sort(), maxCursor };
}

const IN_LUA = `local c, n = 0, 0 repeat local r = redis.call('SCAN', tostring(c), 'COUNT', 50) \
c, n = tonumber(r[1]), n + #r[2] until c == 0 return n`;

for (const [layout, options] of Object.entries({ unsharded: {}, sharded: { unsharded: [] } })) {
  test(`SCAN has short cursors through any node and in scripts, also within a hash tag: ${layout}`, async () => {
    const ring = await SimRing.start(options);
    const clients = ['n1', 'n2', 'n3'].map((id) => ring.pipeline(id));
    const [first] = clients as [Pipeline];
    const names = [...namesOf('key', 300), ...namesOf('{tag}', 1200)].sort();
    for (let at = 0; at < names.length; at += 100) await first(`MSET ${names.slice(at, at + 100).join(' v ')} v`);
    for (const command of [
      (cursor: string) => `SCAN ${cursor}`,
      (cursor: string, page: number) =>
        page % 2 === 0 ? `SCAN ${cursor}` : `EVAL "return redis.call('SCAN', ARGV[1])" 0 ${cursor}`,
    ]) {
      const { items, maxCursor } = await scanAll(clients, command);
      assert.ok(maxCursor < 2 ** 31, `cursor ${maxCursor}`);
      assert.deepEqual(items, names);
    }
    assert.deepEqual(await first(`EVAL "${IN_LUA}" 0`), [names.length]);
    // A client may change between both commands, although TORC.SCAN returns only full cursors.
    const mixed = await scanAll(clients, (cursor, page) => `${page % 3 === 1 ? 'TORC.SCAN' : 'SCAN'} ${cursor}`);
    assert.deepEqual(mixed.items, names);
  });
}

test('HSCAN, SSCAN and ZSCAN have cursors below 2^31', async () => {
  const client = (await SimRing.start()).pipeline('n1');
  const names = namesOf('name', 1500).sort();
  await client(`HSET H ${names.join(' 1 ')} 1`, `SADD S ${names.join(' ')}`, `ZADD Z 1 ${names.join(' 1 ')}`);
  for (const key of ['H', 'S', 'Z']) {
    const { items, maxCursor } = await scanAll([client], (cursor) => `${key}SCAN ${key} ${cursor} COUNT 30`);
    assert.ok(maxCursor < 2 ** 31, `cursor ${maxCursor}`);
    assert.deepEqual(
      items.filter((item) => item !== '1'),
      names,
    );
  }
});
