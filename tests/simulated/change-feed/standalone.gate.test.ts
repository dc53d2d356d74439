/** The change feed of a standalone node: its writers, its bounds, and its errors (`docs/internals/change-feed.md`). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runFeedCrashes } from '@torc/sim/runs/feed-crash-run';
import { FORMAT_VERSION_WITH_FEEDS } from '@torc/storage/commit-log/frame';
import { feedBucketOf } from '@torc/storage/key';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';

class Reader {
  readonly world: RespWorld;
  cursor = '';

  constructor(world: RespWorld) {
    this.world = world;
  }

  static async start(keepSeconds = 3600, options: RespWorldOptions = {}): Promise<Reader> {
    const reader = new Reader(await RespWorld.open({ ...options, hasLedger: false }));
    assert.ok(reader.world.node.engine.formatVersion < FORMAT_VERSION_WITH_FEEDS);
    reader.cursor = await reader.ask(`TORC.FEED START KEEP ${keepSeconds}`, 'TORC.FEED CURSOR');
    return reader;
  }

  /** Returns the last reply. */
  async ask(...commands: string[]): Promise<string> {
    const client = new PlainClient(this.world);
    client.send(...commands);
    assert.ok(await this.world.scheduler.runUntil(() => client.replies.length >= commands.length, 10_000));
    client.socket.destroy();
    return client.replies.at(-1) as string;
  }

  /** Returns the flag `current`, and the events and keys. */
  async read(options = ''): Promise<string> {
    const reply = await this.ask(`TORC.FEED READ ${this.cursor} ${options}`.trim());
    if (!reply.startsWith('[')) return reply;
    const [cursor = '', ...words] = reply.match(/[^\s[\],"]+/g) ?? [];
    this.cursor = cursor;
    return words.join(' ');
  }

  get storedEntries(): number {
    return Math.max(0, this.world.node.engine.valueCount(feedBucketOf(0)) - 1024);
  }
}

test('every kind of write names its keys, in commit order', async () => {
  const reader = await Reader.start();
  assert.equal(reader.world.node.engine.formatVersion, FORMAT_VERSION_WITH_FEEDS);
  for (const [commands, expected] of [
    [['SET a 1', 'GET a', 'DEL missing', 'RENAME a b'], /^write a delete missing (write b delete a|delete a write b)$/],
    [['MULTI', 'HSET h f v', 'RPUSH l x', 'EXEC', 'HSET h g v'], /^write h write l write h$/],
    [["EVAL return(redis.call('incr','n')) 0"], /^write n$/],
    [['MOVE b 1'], /^delete b$/],
    [['SELECT 1', 'SET other v', 'COPY b c DB 0'], /^write c$/],
    [['DEL h l n', 'SWAPDB 0 1'], /^delete h delete l delete n (?=.*delete c)(?=.*write b)(?=.*write other)/],
    [['FLUSHDB'], /^(delete (b|other) ?){2}$/],
  ] as const) {
    await reader.ask(...commands);
    assert.match((await reader.read()).replace(/^1 /, ''), expected, commands.join());
  }
});

test('an expiry is named, even if a compaction could have dropped the value first', async () => {
  const reader = await Reader.start();
  const { node, scheduler } = reader.world;
  await reader.ask('SET k v PX 500', 'HSETEX h PX 500 FIELDS 1 f v');
  await scheduler.settle(node.flush());
  await reader.read();
  await scheduler.runFor(501);
  assert.equal((await scheduler.settle(Promise.resolve(node.engine.parts.purgeRule()))).wallMs, 0);
  await scheduler.runFor(5000);
  assert.match(await reader.read(), /^1 (?=.*expiry k)(?=.*expiry h)/);
});

test('a page ends with the entry that reaches COUNT, and a prefix selects keys', async () => {
  const reader = await Reader.start();
  const long = Array.from({ length: 100 }, (_, n) => `${n}`.padEnd(1000, '.'));
  for (const command of ['MSET a 1 b 1', 'SET c 1', `MSET ${long.join(' v ')} v`, 'SET ab 1'])
    await reader.ask(command);
  const first = reader.cursor;
  assert.deepEqual([await reader.read('COUNT 1'), await reader.read('COUNT 1')], ['0 write a write b', '0 write c']);
  assert.equal((await reader.read('COUNT 1')).match(/write/g)?.length, 66);
  reader.cursor = first;
  assert.equal(await reader.read('PREFIX a'), '1 write a write ab');
});

test('retention frees the entries without a reader, and a stop frees everything', async () => {
  const reader = await Reader.start(1000);
  const { node, scheduler } = reader.world;
  for (let n = 0; n < 1200; n += 1) await reader.ask(`SET k${n} v`);
  await scheduler.runFor(500_000);
  await reader.ask('SET late v');
  assert.equal(reader.storedEntries, 1201);
  await scheduler.runFor(800_000);
  assert.equal(reader.storedEntries, 1);
  assert.match(await reader.read(), /RESYNC the feed no longer has/);
  assert.match(await reader.ask('TORC.FEED INFO'), /state.*on.*keep-seconds.*1000.*bytes.*71.*age-seconds.*80\d/s);
  await reader.ask('TORC.FEED STOP', 'SET unlogged v');
  await scheduler.runFor(3000);
  assert.equal(node.engine.valueCount(feedBucketOf(0)), 0);
  assert.match(await reader.read(), /NOFEED/);
});

test('START without KEEP leaves the retention of a running feed as it is', async () => {
  const reader = await Reader.start(604_800);
  assert.match(await reader.ask('TORC.FEED START', 'TORC.FEED INFO'), /keep-seconds\D*604800/);
  assert.match(await reader.ask('TORC.FEED STOP', 'TORC.FEED START', 'TORC.FEED INFO'), /keep-seconds\D*86400/);
});

test('on a nearly full disk, only the older half of the largest feed is deleted, also if it is idle', async () => {
  const reader = await Reader.start();
  const { disk, scheduler } = reader.world;
  await reader.ask('SELECT 1', 'TORC.FEED START', 'SET small v');
  const key = Array.from({ length: 60_000 }, () => reader.world.random.below(36).toString(36)).join('');
  for (let n = 0; n < 10; n += 1) {
    await reader.ask(`SET ${key} v`);
    await scheduler.runFor(10_000);
  }
  await scheduler.runFor(200_000);
  await scheduler.settle(reader.world.node.engine.reclaimer.emptyLog());
  disk.freeBytes = () => 90_000;
  await scheduler.runFor(60_000);
  assert.deepEqual([reader.storedEntries, reader.world.node.engine.valueCount(feedBucketOf(1))], [5, 1024 + 1]);
});

test('a full disk keeps a small feed, and a refused write is not named', async () => {
  const reader = await Reader.start(3600, { engine: { reserveBytes: 1 << 16 } });
  const { disk, scheduler } = reader.world;
  await reader.ask('SET k v');
  const early = reader.cursor;
  await reader.read();
  reader.world.fill(0);
  assert.match(await reader.ask(`SET large ${'x'.repeat(1 << 20)}`), /DISKFULL/);
  await scheduler.runFor(3000);
  assert.deepEqual([reader.storedEntries, await reader.read()], [1, '1']);
  assert.match(await reader.ask(`TORC.FEED READ ${early}`), /write/);
  disk.capacityBytes = Infinity;
  await scheduler.runFor(5000);
  await reader.ask('SET later v');
  assert.equal(await reader.read(), '1 write later');
});

test('on a full disk, the delete of a missing key is named if its command frees space, and else refused', async () => {
  const reader = await Reader.start(3600, { engine: { reserveBytes: 1 << 20 } });
  await reader.ask('MSET a 1 b 1 c 1');
  await reader.read();
  reader.world.fill(0);
  assert.match(await reader.ask(`SET large ${'x'.repeat(1 << 20)}`), /DISKFULL/);
  const many = Array.from({ length: 5000 }, (_, at) => `m${at}`).join(' ');
  for (const commands of [['DEL x'], ['DEL x y'], [`DEL a ${many}`], ['GETDEL x'], ['MULTI', 'DEL x', 'EXEC']])
    assert.match(await reader.ask(...commands), /DISKFULL/, commands[0]?.slice(0, 20));
  assert.equal(await reader.read(), '1');
  for (const commands of [['DEL a'], ['DEL x b'], ['MULTI', 'DEL y', 'DEL c', 'EXEC'], ['SELECT 1', 'DEL x']])
    assert.doesNotMatch(await reader.ask(...commands), /DISKFULL/, commands[0]);
  assert.equal(await reader.read(), '1 delete a delete x delete b delete y delete c');
});

test('on a full disk, a command may delete 16 missing keys for each existing one', async () => {
  const reader = await Reader.start(3600, { engine: { reserveBytes: 1 << 20 } });
  await reader.ask('MSET a 1 b 1 c 1');
  reader.world.fill(0);
  assert.match(await reader.ask(`SET large ${'x'.repeat(1 << 20)}`), /DISKFULL/);
  for (const existing of [['a'], ['b', 'c']]) {
    const del = (missingCount: number): Promise<string> =>
      reader.ask(
        ['DEL', ...existing, ...Array.from({ length: missingCount }, (_, at) => `${existing[0]}${at}`)].join(' '),
      );
    assert.match(await del(16 * existing.length + 1), /DISKFULL/);
    assert.equal(await del(16 * existing.length), String(existing.length));
  }
});

async function readerWithDamagedHeads(): Promise<Reader> {
  const reader = await Reader.start();
  const { disk, node, scheduler } = reader.world;
  await reader.ask('SET k v');
  await scheduler.settle(node.flush());
  const table = disk.inspect().find(({ path }) => path.startsWith('table-')) ?? assert.fail();
  // The last flushed memtable serves as a cache.
  await reader.ask('SELECT 1', 'SET other v');
  await scheduler.settle(node.flush());
  for (const offset of [100, table.sizeBytes >>> 1]) disk.flipBit(table.path, offset, 0);
  node.engine.parts.records.clear();
  node.engine.parts.cache.resize(0);
  return reader;
}

test('damaged heads fail a read, and a stop and a start replace them', async () => {
  const reader = await readerWithDamagedHeads();
  const { node, scheduler } = reader.world;
  assert.match(await reader.read(), /DAMAGED .* stop and start the feed/);
  assert.match(await reader.ask('TORC.DB LIST'), /"db":0/);
  assert.equal(await reader.ask('TORC.FEED STOP'), 'OK');
  await scheduler.runFor(10_000);
  const { publishedRecords } = node.engine;
  await scheduler.runFor(10_000);
  assert.equal(node.engine.publishedRecords, publishedRecords);
  reader.cursor = await reader.ask('TORC.FEED START', 'TORC.FEED CURSOR');
  await reader.ask('SET later v');
  assert.equal(await reader.read(), '1 write later');
});

test('entries that follow the replacement of a damaged head at once are kept', async () => {
  const reader = await readerWithDamagedHeads();
  reader.cursor = await reader.ask('TORC.FEED STOP', 'TORC.FEED START', 'TORC.FEED CURSOR');
  const { cursor, world } = reader;
  await reader.ask('SET later v');
  assert.equal(await reader.read(), '1 write later');
  await world.scheduler.runFor(60_000);
  reader.cursor = cursor;
  assert.equal(await reader.read(), '1 write later');
});

test('the steps that pass the gap of a replaced head do not depend on the size of later entries', async () => {
  const reader = await readerWithDamagedHeads();
  const { node, scheduler } = reader.world;
  await reader.ask('TORC.FEED STOP', 'TORC.FEED START', ...Array<string>(200).fill(`SET ${'k'.repeat(1000)} v`));
  const { publishedRecords } = node.engine;
  await scheduler.runFor(60_000);
  const steps = node.engine.publishedRecords - publishedRecords;
  assert.ok(steps < 100, `${steps} steps`);
});

test('entries after a damaged block are kept for the retention, and then deleted', async () => {
  const reader = await Reader.start(1000);
  const { disk, node, scheduler } = reader.world;
  for (let n = 0; n < 20; n += 1) await reader.ask(`SET k${n} v`);
  await scheduler.settle(node.flush());
  const table = disk.inspect().find(({ path }) => path.startsWith('table-')) ?? assert.fail();
  // All heads are written again, so only the entries depend on the first table.
  await reader.ask('TORC.FEED START KEEP 1001');
  await scheduler.settle(node.flush());
  for (let offset = 100; offset < table.sizeBytes / 4; offset += 500) disk.flipBit(table.path, offset, 0);
  node.engine.parts.records.clear();
  node.engine.parts.cache.resize(0);
  await scheduler.runFor(500_000);
  await reader.ask('SET early v');
  reader.cursor = await reader.ask('TORC.FEED CURSOR');
  await reader.ask('SET late v');
  await scheduler.runFor(600_000);
  assert.equal(await reader.read(), '1 write late');
  await scheduler.runFor(600_000);
  // The damaged entries cannot be deleted.
  assert.deepEqual([reader.storedEntries, await reader.read()], [20, '1']);
});

test('a wrong cursor or option gets an error that names the cause', async () => {
  const [reader, foreign] = [await Reader.start(), await Reader.start(3600, { seed: 2 })];
  const read = `TORC.FEED READ ${reader.cursor}`;
  for (const [commands, expected] of [
    [[`TORC.FEED READ ${foreign.cursor}`], /RESYNC the cursor is from another feed/],
    [[read.slice(0, -2)], /ERR invalid cursor/],
    [['TORC.FEED READ é'], /ERR invalid cursor/],
    [['SELECT 1', read], /RESYNC the cursor belongs to database 0/],
    [[`${read} COUNT 0`], /ERR COUNT must be/],
    [[`${read} PREFIX`], /ERR syntax error/],
    [['TORC.FEED START KEEP 0'], /ERR KEEP must be/],
    [['MULTI', read], /not allowed inside a transaction/],
  ] as const)
    assert.match(await reader.ask(...commands), expected);
});

test('crashes lose no name, and name no lost write', async () => {
  for (const seed of [1, 2, 3]) assert.deepEqual(await runFeedCrashes(seed), []);
});

test('a cursor stays valid if its own entry is trimmed during the read', async (t) => {
  const reader = await Reader.start(10);
  const { node, scheduler } = reader.world;
  await reader.ask('SET a 1');
  assert.equal(await reader.read(), '1 write a');
  await scheduler.runFor(8000);
  await reader.ask('SET b 1');
  // The read pauses after its first heads.
  const pause = t.mock.method(node.engine, 'pause', () => {
    pause.mock.restore();
    return new Promise<void>((resolve) => void reader.world.clock.setTimer(6000, resolve));
  });
  assert.equal(await reader.read(), '1 write b');
  assert.equal(reader.storedEntries, 1);
});
