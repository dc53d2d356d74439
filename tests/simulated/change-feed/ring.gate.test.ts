/** The change feed of a ring. The schedules that catch its planted bugs are in `@torc/sim/workloads/feed-scenarios`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskError } from '@torc/base/errors';
import { withNextEpoch } from '@torc/cluster/topology/edits';
import { classesInGeneration } from '@torc/cluster/topology/forks';
import { decodeFeedCursor } from '@torc/node/feed/feed-page';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { RESTORED_FILE } from '@torc/ring/membership/cluster-files';
import { TOPOLOGY_FILE } from '@torc/ring/membership/topology-file';
import { FORMAT_VERSION_WITH_FEEDS } from '@torc/storage/commit-log/frame';
import { feedBucketOf } from '@torc/storage/key';
import { type PlainReply, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const LAYOUTS = { unsharded: {}, sharded: { unsharded: [] } };

class Reader {
  readonly ring: SimRing;
  cursor: PlainReply = null;

  constructor(ring: SimRing) {
    this.ring = ring;
  }

  static async start(options: SimRingOptions = {}, keepSeconds = 3600): Promise<Reader> {
    const reader = new Reader(await SimRing.start({ partitionBits: 3, ...options }));
    reader.cursor = await reader.ask('n1', `TORC.FEED START KEEP ${keepSeconds}`, 'TORC.FEED CURSOR');
    return reader;
  }

  async ask(id: string, ...commands: string[]): Promise<PlainReply> {
    return (await this.ring.pipeline(id)(...commands)).at(-1) ?? null;
  }

  /** Returns the flag `current` and the distinct changes in alphabetical order, or the code of an error. */
  async read(id = 'n2', ...before: string[]): Promise<string> {
    const reply = await this.ask(id, ...before, `TORC.FEED READ ${String(this.cursor)}`);
    if (!Array.isArray(reply)) return String(reply).split(' ')[0] as string;
    const [cursor, current, changes] = reply as [string, number, string[][]];
    this.cursor = cursor;
    return [current, ...new Set(changes.map((change) => change.join(' ')).sort())].join();
  }
}

for (const [layout, options] of Object.entries(LAYOUTS)) {
  test(`scripts, commands across slots, hints at each level, expiry and eviction are named: ${layout}`, async () => {
    const reader = await Reader.start(options);
    const { ring } = reader;
    await reader.ask('n3', 'SET a 1', 'RENAME a b', `EVAL "redis.call('mset','c',1,'d',1)" 2 c d`, 'SET e 1 PX 100');
    for (const level of ['one', 'local_one', 'all'])
      for (const id of ['n1', 'n2', 'n3']) await reader.ask(id, `TORC.LEVEL WRITE ${level}`, `SET ${level}:${id} 1`);
    await ring.world.pass(5000);
    const changes = (await reader.read()).split(',');
    assert.deepEqual(changes.slice(0, 4), ['1', 'delete a', 'expiry e', 'write a']);
    assert.equal(changes.length, 3 + 5 + 9);
    await reader.ask('n1', 'CONFIG SET maxmemory-policy allkeys-lru maxmemory 1');
    await ring.world.pass(10_000);
    assert.match(await reader.read(), /delete b,delete c,delete d/);
    for (const id of ['n1', 'n2', 'n3'])
      assert.equal(ring.node(id).node.engine.formatVersion, FORMAT_VERSION_WITH_FEEDS);
  });

  test(`a cursor survives failovers, and a returning replica gets the trimmed feed: ${layout}`, async () => {
    const reader = await Reader.start(options, 20);
    const { ring } = reader;
    const leader = ring.leader('k') as string;
    const [other = ''] = ['n1', 'n2', 'n3'].filter((id) => id !== leader);
    await reader.ask(other, 'SET k 1');
    ring.sim(leader).crash('process');
    await ring.world.pass(3000);
    await reader.ask(other, 'SET l 1');
    assert.equal(await reader.read(other), '1,write k,write l');
    await ring.world.pass(30_000);
    await ring.startNode(leader);
    await ring.world.pass(10_000);
    await reader.ask(leader, 'SET m 1');
    assert.equal(await reader.read(leader), '1,write m');
    assert.equal(ring.node(leader).node.engine.valueCount(feedBucketOf(0)), 1024 + 1);
  });
}

test('the other partitions are read while one has no leader, but no page is current', async () => {
  const reader = await Reader.start({ nodes: 5, unsharded: [] });
  const { ring } = reader;
  const keys = Array.from({ length: 40 }, (_, n) => `k${n}`);
  await reader.ask('n1', ...keys.map((key) => `SET ${key} 1`));
  const down = ring.replicas('k0').slice(0, 2);
  const [up = ''] = ring.replicas('k0').slice(2);
  for (const id of down) ring.sim(id).crash('process');
  await ring.world.pass(3000);
  const first = (await reader.read(up)).split(',');
  assert.deepEqual([first[0], first.length > 1, first.includes('write k0')], ['0', true, false]);
  assert.equal(await reader.read(up), '-UNAVAILABLE');
  for (const id of down) await ring.startNode(id);
  await ring.world.pass(5000);
  const rest = (await reader.read(up)).split(',');
  assert.deepEqual([rest[0], first.length + rest.length], ['1', keys.length + 2]);
});

test('a cursor from before a restore or an accepted loss is refused', async () => {
  const reader = await Reader.start({ unsharded: [] });
  const { ring } = reader;
  await reader.ask('n3', 'TORC.RECOVER ACCEPT-LOSS');
  await ring.world.pass(2000);
  assert.equal(await reader.read(), '-RESYNC');

  reader.cursor = await reader.ask('n1', 'TORC.FEED CURSOR');
  for (const member of ring.world.members) {
    member.disk.create(RESTORED_FILE).close();
    member.disk.syncDirectory('cluster');
    member.crash('process');
  }
  for (const { id } of ring.world.members) await ring.startNode(id);
  assert.match(await reader.read(), /^-(RESYNC|UNAVAILABLE)$/);
  await ring.world.pass(10_000);
  assert.equal(await reader.read(), '-RESYNC');
  reader.cursor = await reader.ask('n1', 'TORC.FEED CURSOR');
  await reader.ask('n3', 'SET k v');
  assert.equal(await reader.read(), '1,write k');
});

test('a cursor is refused after each fork, even if all members crash as soon as they have stored it', async () => {
  const reader = await Reader.start({ unsharded: [], partitionsPerMember: 0 });
  const { ring } = reader;
  const { world } = ring;
  for (const forked of [0, 1]) {
    const classes = classesInGeneration(world.topology, (_, partition) => Number(partition === forked));
    const next = withNextEpoch(world.topology, { classes });
    const adoptions = world.members.map((one) => one.running.ring.adopt(next).then(() => one.crash('process')));
    await world.settle(Promise.all(adoptions));
    for (const { id } of world.members) await ring.startNode(id);
    await world.pass(5000);
    assert.equal(await reader.read(), '-RESYNC');
    reader.cursor = await reader.ask('n1', 'TORC.FEED CURSOR');
    assert.equal(await reader.read(), '1');
  }
});

for (const isLogFull of [false, true]) {
  test(`a member without room for the ${isLogFull ? 'note' : 'topology'} of a fork waits, and cursors stay valid`, async (t) => {
    const reader = await Reader.start({ unsharded: [], partitionsPerMember: 0 });
    const { ring } = reader;
    const { world } = ring;
    const { disk, running } = ring.sim('n3');
    const create = disk.create.bind(disk);
    const failure = isLogFull
      ? t.mock.method(running.node.engine, 'setState', () => false)
      : t.mock.method(disk, 'create', (path: string) => {
          if (path.startsWith(TOPOLOGY_FILE)) throw new DiskError('full', path, 'no space left');
          return create(path);
        });
    if (isLogFull) assert.match(String(await reader.ask('n3', 'TORC.RECOVER ACCEPT-LOSS')), /^-DISKFULL/);
    const classes = classesInGeneration(world.topology, (_, partition) => Number(partition === 1));
    const next = withNextEpoch(world.topology, { classes });
    await world.settle(ring.node('n1').ring.adopt(next));
    await world.pass(5000);
    assert.deepEqual([await reader.read(), running.ring.epoch], ['-RESYNC', next.epoch - 1]);
    reader.cursor = await reader.ask('n1', 'TORC.FEED CURSOR');
    await world.pass(5000);
    assert.equal(await reader.read(), '1');

    failure.mock.restore();
    await world.settle(running.ring.adopt(next).then(() => ring.sim('n3').crash('process')));
    await ring.startNode('n3');
    await world.pass(10_000);
    assert.equal(await reader.read(), '-RESYNC');
    reader.cursor = await reader.ask('n3', 'TORC.FEED CURSOR');
    assert.equal(await reader.read('n3'), '1');
  });
}

test('a command whose names do not fit beside its changes is logged as `all`', async () => {
  const reader = await Reader.start({ limits: { ...DEFAULT_NODE_OPTIONS.limits, changeBytes: 50_000 } });
  const mset = (count: number) =>
    `MSET ${Array.from({ length: count }, (_, n) => `${n}`.padEnd(1000, '.')).join(' v ')} v`;
  assert.equal(await reader.ask('n3', mset(20)), 'OK');
  assert.equal((await reader.read()).split(',').length, 1 + 20);
  assert.equal(await reader.ask('n3', mset(40)), 'OK');
  assert.equal(await reader.read(), '1,all ');
});

test('the writes of a pipeline share an entry in each append, and every replica has the same log', async () => {
  const reader = await Reader.start();
  const { ring } = reader;
  // The large values close appends early, and the long names are too many to be deferred.
  const sets = Array.from({ length: 300 }, (_, n) =>
    n % 100 === 50 ? `EVAL "redis.call('set',KEYS[1],string.rep('v',600000))" 1 key${n}` : `SET key${n} v`,
  );
  const longNames = Array.from({ length: 40 }, (_, n) => `${n}`.padEnd(1000, '.'));
  for (const id of ['n1', 'n2', 'n3']) {
    await reader.ask(id, ...sets.slice(0, 120), `MSET ${longNames.join(' v ')} v`, 'TORC.FEED START KEEP 7200');
    await reader.ask(id, ...sets.slice(120));
    const changes = (await reader.ask(id, `TORC.FEED READ ${String(reader.cursor)} COUNT 1000`)) as PlainReply[];
    reader.cursor = changes[0] ?? null;
    assert.equal((changes[2] as PlainReply[]).length, 340);
  }
  await ring.world.pass(1000);
  const nodes = ['n1', 'n2', 'n3'].map((id) => ring.node(id).node);
  const entries = nodes.reduce((sum, { feeds }) => sum + feeds.writer.appendedEntries, 0);
  assert.ok(entries < 100, `${entries} entries for 900 writes`);
  for (const { engine } of nodes) assert.equal(engine.valueCount(feedBucketOf(0)), 1024 + entries);
});

test('a user sees only readable keys, and cannot stop the feed', async () => {
  const reader = await Reader.start();
  await reader.ask('n1', 'ACL SETUSER app on nopass +@read ~app:* %W~log:*', 'MSET app:1 v log:1 v secret v');
  await reader.ask('n1', 'SET later v');
  const guess = async (prefix: string) => {
    const read = `TORC.FEED READ ${String(reader.cursor)} PREFIX ${prefix} COUNT 1`;
    const [cursor, ...page] = (await reader.ask('n1', 'AUTH app x', read)) as [string, ...PlainReply[]];
    return [{ ...decodeFeedCursor(Buffer.from(cursor, 'base64url')), scope: undefined }, ...page];
  };
  assert.deepEqual(await guess('sec'), await guess('sed'));
  assert.equal(await reader.read('n1', 'AUTH app x'), '1,write app:1');
  assert.match(String(await reader.ask('n1', 'AUTH app x', 'TORC.FEED STOP')), /^-NOPERM/);
});
