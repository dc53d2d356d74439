/** What a cursor knows about its reader, how long it is, and its two versions on a ring that is being upgraded. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeFeedCursor, encodeFeedCursor, type FeedCursor, type FeedPage, pageOf } from '@torc/node/feed/feed-page';
import { type PlainReply, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

/** nginx accepts a request line or a header of 8 kB. This leaves room for the rest of a URL. */
const MAX_CURSOR_CHARS = 7000;

function edited(text: string, edit: (cursor: FeedCursor) => Partial<FeedCursor>): string {
  const cursor = decodeFeedCursor(Buffer.from(text, 'base64url')) ?? assert.fail(text);
  return Buffer.from(encodeFeedCursor({ ...cursor, ...edit(cursor) })).toString('base64url');
}

async function start(options: SimRingOptions = {}) {
  const ring = await SimRing.start({ partitionBits: 3, unsharded: [], ...options });
  const ask = async (id: string, ...commands: string[]): Promise<PlainReply> =>
    (await ring.pipeline(id)(...commands)).at(-1) ?? null;
  /** Returns the next cursor and the sorted keys, or the error in place of the keys. */
  const read = async (id: string, ...commands: string[]): Promise<{ cursor: string; keys: string }> => {
    const reply = await ask(id, ...commands);
    if (!Array.isArray(reply)) return { cursor: '', keys: String(reply) };
    const [cursor, , changes] = reply as [string, number, string[][]];
    const keys = changes.map(([, key]) => key ?? 'all');
    return { cursor, keys: keys.sort().join() };
  };
  await ask('n1', 'TORC.FEED START');
  return { ring, ask, read, now: String(await ask('n1', 'TORC.FEED CURSOR')) };
}

test('a cursor that has been read with a prefix is refused with any other', async () => {
  const { ask, read, now } = await start();
  await ask('n1', 'MSET shop:eu:1 v shop:us:1 v');
  const { cursor, keys } = await read('n2', `TORC.FEED READ ${now} PREFIX shop:eu:`);
  assert.equal(keys, 'shop:eu:1');
  for (const options of [' PREFIX shop:', '', ' PREFIX shop:us:', ' PREFIX shop:eu:1', ' PREFIX shop:eu: LABEL a'])
    assert.match((await read('n3', `TORC.FEED READ ${cursor}${options}`)).keys, /^-RESYNC .* another prefix/);
  assert.equal((await read('n3', `TORC.FEED READ ${cursor} COUNT 5 PREFIX shop:eu:`)).keys, '');
  assert.equal((await read('n3', `TORC.FEED READ ${now} PREFIX shop:`)).keys, 'shop:eu:1,shop:us:1');
});

test('a cursor for the present can be tied to the prefix and label of its listing', async () => {
  const { ask, read } = await start();
  const cursor = String(await ask('n1', 'TORC.FEED CURSOR PREFIX a LABEL b'));
  for (const options of ['PREFIX a', 'PREFIX ab', 'LABEL ab', 'PREFIX b LABEL a'])
    assert.match((await read('n2', `TORC.FEED READ ${cursor} ${options}`)).keys, /^-RESYNC/);
  assert.equal((await read('n2', `TORC.FEED READ ${cursor} LABEL b PREFIX a`)).keys, '');
  for (const options of ['COUNT 1', 'PREFIX', 'LABEL a LABEL a'])
    assert.match(String(await ask('n1', `TORC.FEED CURSOR ${options}`)), /^-ERR (syntax|wrong number)/);
});

test('a cursor is refused once its reader may see other keys, and not after other changes of the user', async () => {
  const { ask, read } = await start();
  await ask('n1', 'ACL SETUSER app on nopass +@read ~a:* ~b:*', 'MSET a:1 v c:1 v');
  const taken = String(await ask('n1', 'AUTH app x', 'TORC.FEED CURSOR'));
  const { cursor } = await read('n1', 'AUTH app x', `TORC.FEED READ ${taken}`);
  const resume = async (rules: string, saved = cursor): Promise<string> =>
    (await read('n1', `ACL SETUSER app ${rules}`, 'AUTH app x', `TORC.FEED READ ${saved}`)).keys;
  assert.equal(await resume('resetkeys %R~b:* %W~c:* +set (~a:* +get)'), '');
  for (const rules of ['~c:*', 'allkeys', 'resetkeys'])
    for (const saved of [taken, cursor]) assert.match(await resume(rules, saved), /^-RESYNC .* permissions/);
  assert.match((await read('n2', `TORC.FEED READ ${cursor}`)).keys, /^-RESYNC .* permissions/);
});

test('a cursor of another database asks for a new listing', async () => {
  const { read, now } = await start();
  const { keys } = await read('n1', 'SELECT 1', 'TORC.FEED START', `TORC.FEED READ ${now}`);
  assert.match(keys, /^-RESYNC the cursor belongs to database 0/);
});

test('the cursor of 1,024 partitions fits into an HTTP header', async () => {
  const { ask, read } = await start({ partitionBits: 10, partitionsPerMember: 0 });
  await ask('n1', ...Array.from({ length: 3000 }, (_, n) => `SET k${n} v`));
  const cursor = String(await ask('n1', 'TORC.FEED CURSOR'));
  assert.ok(cursor.length > 1000 && cursor.length < MAX_CURSOR_CHARS, `${cursor.length} characters`);
  await ask('n1', 'SET later v');
  assert.equal((await read('n2', `TORC.FEED READ ${cursor}`)).keys, 'later');
  const places = Array.from({ length: 1024 }, (_, group) => ({ group, number: 2 ** 35 - 1, check: 0 }));
  assert.ok(edited(cursor, () => ({ places })).length < MAX_CURSOR_CHARS);
});

test('a cursor from another history is refused, also after a page that lacks some logs', async () => {
  const { ring, ask, read } = await start({ unsharded: [0] });
  const right = String(await ask('n1', 'SET a v', 'TORC.FEED CURSOR'));
  const wrong = edited(right, ({ checks = 0 }) => ({ checks: (checks ^ 1) >>> 0 }));
  await ask('n1', 'SET b v');
  assert.match((await read('n1', `TORC.FEED READ ${wrong}`)).keys, /^-RESYNC/);
  const after = decodeFeedCursor(Buffer.from(right, 'base64url'))?.places;
  const query = { after, prefix: new Uint8Array(0), maxKeys: 1, maxBytes: 100 };
  const { feeds } = ring.node(ring.leader('a') as string).node;
  const half = await ring.world.settle(feeds.read(0, [{ from: 0, to: 0x7fffffff }], query));
  const readOn = (text: string): string =>
    `TORC.FEED READ ${edited(text, (cursor) => (pageOf(0, cursor, [half]) as FeedPage).cursor)}`;
  assert.equal((await read('n1', 'SET c v', readOn(right))).keys, 'c');
  assert.match((await read('n1', readOn(wrong))).keys, /^-RESYNC/);
});

test('cursors keep version 1 until the last member of 0.6 is upgraded, and then continue', async () => {
  const { ring, ask, read } = await start({ older: ['n3'] });
  const restart = async (protocol: number): Promise<void> => {
    ring.sim('n3').crash('process');
    await ring.startNode('n3', protocol);
    await ring.world.pass(10_000);
  };
  const versionOf = (cursor: string): number | undefined => Buffer.from(cursor, 'base64url')[0];
  const first = String(await ask('n1', 'TORC.FEED CURSOR PREFIX k'));
  await ask('n1', 'MSET k1 v k2 v');
  const mixed = await read('n2', `TORC.FEED READ ${first} PREFIX k`);
  await restart(7);
  await ask('n1', 'MSET k1 v k3 v');
  const upgraded = await read('n2', `TORC.FEED READ ${mixed.cursor} PREFIX k`);
  assert.deepEqual([first, mixed.cursor, upgraded.cursor].map(versionOf), [1, 1, 2]);
  assert.deepEqual([mixed.keys, upgraded.keys], ['k1,k2', 'k1,k3']);
  assert.equal((await read('n1', `TORC.FEED READ ${upgraded.cursor} PREFIX k`)).keys, '');
});
