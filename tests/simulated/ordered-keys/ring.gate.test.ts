/** Listing a ring in name order, its key index, and counting without a scan (`docs/internals/key-index.md`). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_LIMITS } from '@torc/node/limits';
import { Cursors } from '@torc/node/store/scan-cursor';
import { Snapshot } from '@torc/storage/read/snapshot';
import { nameFilesIn } from '@torc/storage/sstable/names';
import { type Pipeline, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const NODES = ['n1', 'n2', 'n3'];
const LAYOUTS = { unsharded: {}, sharded: { unsharded: [] } };

const namesOf = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, n) => `${prefix}${String(n).padStart(5, '0')}`);

async function write(ask: Pipeline, names: readonly string[]): Promise<void> {
  for (let at = 0; at < names.length; at += 500) await ask(`MSET ${names.slice(at, at + 500).join(' v ')} v`);
}

/** The keys are in tables. */
async function start(options: SimRingOptions, names = namesOf('k', 200)): Promise<[SimRing, Pipeline]> {
  const ring = await SimRing.start({ partitionBits: 3, ...options });
  const ask = ring.pipeline('n1');
  await write(ask, names);
  await flushAll(ring);
  return [ring, ask];
}

async function flushAll(ring: SimRing): Promise<void> {
  await ring.world.pass(100);
  for (const id of NODES) await ring.world.settle(ring.node(id).node.flush());
}

/** Takes each page from the next node. */
async function list(ring: SimRing, prefix: string, options = '', nodes = NODES): Promise<string[]> {
  const keys: string[] = [];
  const bound = options.includes('REV') ? 'MAX' : 'MIN';
  for (let next: string | null = '', pages = 0; next !== null; pages += 1) {
    const words = `TORC.RANGE ${prefix} ${options} ${next && `${bound} ${next}`}`;
    const [page] = await ring.pipeline(nodes[pages % nodes.length] as string)(words);
    assert.ok(Array.isArray(page), String(page));
    next = page[0] as string | null;
    keys.push(...(page[1] as string[]));
  }
  return keys;
}

const nameFilesOf = (ring: SimRing, id: string): string[] =>
  ring
    .sim(id)
    .disk.inspect()
    .map(({ path }) => path)
    .filter((path) => nameFilesIn([path]).length > 0);

const statesOf = (ring: SimRing): string =>
  NODES.map((id) => ring.node(id).node.engine.parts.keyIndex.status()[0]?.state ?? 'off').join();

for (const [layout, options] of Object.entries(LAYOUTS)) {
  test(`a listing merges tables and memtables, and omits deleted and expired keys: ${layout}`, async () => {
    const [ring, ask] = await start(options);
    await ask('DEL k00001 k00199', 'SET k00002 v PX 5', 'SET k new', 'SET l other', 'SELECT 1', 'SET k1 v', 'SELECT 0');
    await ring.world.pass(10);
    const expected = ['k', 'k00000', ...namesOf('k', 199).slice(3)];
    assert.deepEqual(await list(ring, 'k', 'COUNT 7'), expected);
    await flushAll(ring);
    assert.deepEqual(await list(ring, 'k', 'COUNT 50 REV'), expected.toReversed());
  });

  test(`followers build their index too, and keep it through merges and restarts: ${layout}`, async () => {
    const [ring, ask] = await start(options);
    await ask('KEYS k*', 'SCAN 0 MATCH k*', 'TORC.RANGE {tag}');
    assert.equal(statesOf(ring), 'off,off,off');
    await ask('TORC.RANGE k');
    await ring.world.pass(200);
    for (let round = 0; round < 4; round += 1) {
      await write(ask, namesOf(`more${round}:`, 100));
      await flushAll(ring);
      assert.equal(statesOf(ring), 'complete,complete,complete');
    }
    assert.equal(await ring.world.settle(ring.node('n1').node.engine.parts.compactor.compactFully({})), 'done');
    assert.equal(statesOf(ring), 'complete,complete,complete');
    await ring.stopNode('n2');
    assert.deepEqual(await list(ring, 'more3', '', ['n1', 'n3']), namesOf('more3:', 100));
    await ring.startNode('n2');
    assert.equal(statesOf(ring), 'complete,complete,complete');
    const { tables } = ring.node('n1').node.engine.parts.manifest.contents;
    assert.deepEqual(
      nameFilesIn(nameFilesOf(ring, 'n1')).map(({ table }) => table),
      [...tables.keys()].sort((a, b) => a - b),
    );
  });

  test(`with an index, KEYS and SCAN read only their prefix, unless it is too large: ${layout}`, async () => {
    const [ring, ask] = await start(options, [...namesOf('big', 10_001), ...namesOf('k*', 30)]);
    await ask('TORC.RANGE k');
    const wanted = namesOf('k*', 30).filter((name) => name.endsWith('7'));
    assert.deepEqual(await ask('SCAN 0 MATCH k\\**7 COUNT 3', 'KEYS k\\**7'), [['0', wanted], wanted]);
    assert.deepEqual(await ask('SCAN 0 MATCH k* TYPE hash', 'KEYS big*'), [['0', []], namesOf('big', 10_001)]);
    const [[cursor, keys]] = (await ask('SCAN 0 MATCH big*')) as [[string, string[]]];
    assert.ok(cursor !== '0' && keys.length < 2000);
    assert.equal(ring.node('n1').node.unindexedScans.databases.length, 0);
  });

  test(`a flush hides its keys from listings and counts at once: ${layout}`, async () => {
    const limits = { ...DEFAULT_LIMITS, flushKeys: 0 };
    const [ring, ask] = await start({ ...options, limits }, namesOf('k', 3000));
    await ask('TORC.RANGE k', 'DBSIZE');
    const replies = await ask('FLUSHDB', 'SET k00007 v', 'DBSIZE', 'TORC.RANGE k');
    assert.deepEqual(replies.slice(2), [1, [null, ['k00007']]]);
    assert.ok(ring.probe.counts.has('flush: marks written'));
    await ring.world.pass(20_000);
    assert.deepEqual(await ask('DBSIZE'), [1]);
  });
}

test('a hash tag is listed without an index, and --key-index none deletes the files', async () => {
  const [ring, ask] = await start({ unsharded: [] }, [...namesOf('a{t}', 150), ...namesOf('b{t}', 5), '{}a{t}']);
  await ask('TORC.RANGE a');
  for (const id of NODES) {
    await ring.stopNode(id);
    ring.sim(id).engineOptions = { keyIndex: 'none' };
    await ring.startNode(id);
    assert.deepEqual(nameFilesOf(ring, id), []);
  }
  assert.deepEqual(await list(ring, 'a{t}', 'COUNT 40 REV'), namesOf('a{t}', 150).reverse());
  const [refused, keys] = await ring.pipeline('n1')('TORC.RANGE {}a{t}', 'KEYS {}a{t}*');
  assert.match(String(refused), /^-ERR listing in order is not supported while the key index is set to none/);
  assert.deepEqual(keys, ['{}a{t}']);
});

test('a listing reports the progress of an index that takes too long, while SCAN works', async () => {
  const [ring, ask] = await start({ engine: { compactionBytesPerSecond: 5000 } }, namesOf('k', 2000));
  const startMs = ring.world.scheduler.nowMs();
  const [immediate] = await ask('TORC.RANGE k NOWAIT');
  assert.ok(ring.world.scheduler.nowMs() - startMs < 100);
  const [page, keys] = await ask('TORC.RANGE k', 'KEYS k0000*');
  for (const reply of [immediate, page])
    assert.match(String(reply), /^-UNAVAILABLE the key index of database 0 is being built \(0 %\)/);
  assert.deepEqual((keys as string[]).sort(), namesOf('k', 10));
  await ring.world.pass(60_000);
  assert.deepEqual(await list(ring, 'k0000'), namesOf('k', 10));
});

test('a full disk deletes the index, which returns with the space', async () => {
  const [ring, ask] = await start({ nodes: 3, partitionsPerMember: 0, engine: { keyIndex: [0] } });
  const leader = ring.leader('k') as string;
  assert.equal(nameFilesOf(ring, leader).length, 1);
  for (const id of NODES) ring.sim(id).disk.capacityBytes = ring.sim(id).disk.usedBytes();
  await ask(`SET large ${'x'.repeat(50_000)}`);
  await ring.world.pass(3000);
  const [page, keys] = await ring
    .pipeline('n1')('TORC.LEVEL READ one', 'TORC.RANGE k', 'KEYS k0000*')
    .then((all) => all.slice(1));
  assert.deepEqual((page as string[][])[1], namesOf('k', 100));
  assert.deepEqual([nameFilesOf(ring, leader), (keys as string[]).length], [[], 10]);
  for (const id of NODES) ring.sim(id).disk.capacityBytes = Infinity;
  await ring.world.pass(5000);
  assert.deepEqual([statesOf(ring), await list(ring, 'k0000')], ['complete,complete,complete', namesOf('k', 10)]);
});

test('an index that would not fit is not begun', async () => {
  const ring = await SimRing.start({ nodes: 1 });
  const [ask, { disk }, { node }] = [ring.pipeline('n1'), ring.sim('n1'), ring.node('n1')];
  for (const prefix of ['a', 'b']) {
    await write(ask, namesOf(prefix, 1000));
    await ring.world.settle(node.flush());
  }
  await ring.world.pass(3000);
  // One table's file would fit.
  disk.capacityBytes = disk.usedBytes() + node.engine.parts.tables.options.segmentBytes + 60_000;
  assert.deepEqual(await list(ring, 'a', '', ['n1']), namesOf('a', 1000));
  await ring.world.pass(3000);
  assert.deepEqual([nameFilesOf(ring, 'n1'), await ask('SET k v')], [[], ['OK']]);
});

test('a damaged table fails a listing instead of shortening it', async () => {
  const ring = await SimRing.start({ nodes: 1 });
  await write(ring.pipeline('n1'), namesOf('k', 200));
  await ring.world.settle(ring.node('n1').node.flush());
  const [table] = ring
    .sim('n1')
    .disk.inspect()
    .filter(({ path }) => path.startsWith('table-'));
  ring.sim('n1').disk.flipBit(table?.path ?? '', 100, 0);
  assert.match(String(await ring.pipeline('n1')('TORC.RANGE k')), /^-DAMAGED table-/);
});

test('a key whose newest sibling is deleted or expired is listed for the other one', async () => {
  const buckets = [{ name: 'default', db: 0, conflict: 'siblings' }] as const;
  const [ring, ask] = await start({ buckets }, ['k']);
  const [[context]] = (await ask('TORC.GET both')) as [[string]];
  await ask(`TORC.PUT both older CONTEXT ${context}`, `TORC.PUT both newer CONTEXT ${context} PX 5`);
  await flushAll(ring);
  assert.deepEqual(await list(ring, 'b'), ['both']);
});

test('a user must be allowed to read the whole prefix', async () => {
  const [ring, ask] = await start({}, ['app:1', 'app:2', 'secret']);
  await ask('ACL SETUSER app on nopass +@read ~app:* ~sec?et %W~log:* ~star\\*');
  const asApp = ring.pipeline('n1');
  await asApp('AUTH app x');
  assert.deepEqual(await asApp('TORC.RANGE app:', 'TORC.RANGE app:2'), [
    [null, ['app:1', 'app:2']],
    [null, ['app:2']],
  ]);
  for (const prefix of ['app', '""', 'secret', 'log:', 'star*'])
    assert.match(String(await asApp(`TORC.RANGE ${prefix}`)), /^-NOPERM .* every key with this prefix/, prefix);
  assert.deepEqual(await asApp('KEYS app*', 'SCAN 0 MATCH l*'), [
    ['app:1', 'app:2'],
    ['0', []],
  ]);
});

test('DBSIZE reads a sharded database once, and then follows writes and failovers', async (context) => {
  const [ring, ask] = await start({ unsharded: [] }, namesOf('k', 2000));
  assert.deepEqual(await ask('DBSIZE'), [2000]);
  const cursors = context.mock.method(Snapshot.prototype, 'cursor');
  assert.deepEqual(
    (await ask('DEL k00001 k00002 absent', 'SET k00003 again', 'SADD new member', 'DBSIZE')).at(-1),
    1999,
  );
  assert.equal(cursors.mock.callCount(), 0);
  await ring.stopNode('n2');
  assert.deepEqual(await ring.pipeline('n3')('DEL new', 'DBSIZE'), [1, 1998]);
});

test('a scan reads a large hash tag only once, and a later scan sees later keys', async (context) => {
  const names = namesOf('{large}', 12_000);
  const [ring, ask] = await start({ unsharded: [] }, names);
  const scan = async (pages: number): Promise<string[]> => {
    const found: string[] = [];
    for (let [cursor, page] = ['0', 0]; page < pages && (page === 0 || cursor !== '0'); page += 1) {
      const [reply] = (await ring.pipeline(NODES[page % 3] as string)(`TORC.SCAN ${cursor} COUNT 500`)) as [
        [string, string[]],
      ];
      cursor = reply[0];
      found.push(...reply[1]);
    }
    return found.sort();
  };
  await scan(3);
  await write(ask, namesOf('{large}later', 100));
  const hashes = context.mock.method(Cursors.prototype, 'of');
  assert.deepEqual(await scan(Infinity), [...names, ...namesOf('{large}later', 100)]);
  assert.ok(hashes.mock.callCount() < 1.2 * 12_100, String(hashes.mock.callCount()));
});
