/** Budgets and eviction policies on a standalone node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError, Refusal } from '@torc/base/errors';
import { DiskGuard } from '@torc/node/eviction/disk-guard';
import { SizeCensus } from '@torc/node/eviction/size-census';
import { type Shard, SizeLedger } from '@torc/node/eviction/size-ledger';
import { BackgroundWorkPacer } from '@torc/node/pacing/background-work-pacer';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';

const OOM = /^OOM command not allowed when used memory > 'maxmemory'\./;
const VALUE = '.'.repeat(140);
/** With the key and the record's metadata. */
const KEY_BYTES = 200;
const SET_KILOBYTE = `SET # ${VALUE.repeat(7)}`;
/** Small files without compression. */
const engine = { memtableBytes: 32_768, segmentBytes: 16_384, tableBytes: 32_768, codec: 0, bottomCodec: 0 } as const;

class Cache {
  readonly world: RespWorld;
  readonly #client: PlainClient;

  constructor(world: RespWorld) {
    this.world = world;
    this.#client = new PlainClient(world);
  }

  static async open(settings: string, options: RespWorldOptions = {}): Promise<Cache> {
    const cache = new Cache(await RespWorld.open({ hasLedger: false, engine: { memtableBytes: 65_536 }, ...options }));
    if (settings !== '') assert.deepEqual(await cache.run(`CONFIG SET ${settings}`), ['OK']);
    return cache;
  }

  /** Returns the replies, after the background work that the commands have caused. */
  async run(...commands: string[]): Promise<string[]> {
    const { replies } = this.#client;
    this.#client.send(...commands);
    assert.ok(await this.world.scheduler.runUntil(() => replies.length === commands.length, 10_000));
    await this.world.scheduler.runFor(1000);
    return replies.splice(0);
  }

  /** Runs a command for each of `count` keys, which replace its `#`. */
  each(command: string, prefix: string, count: number): Promise<string[]> {
    const keys = Array.from({ length: count }, (_, n) => `${prefix}${n}`.padEnd(8, '_'));
    return this.run(...keys.map((key) => command.replace('#', key)));
  }

  /** Adds keys without a TTL, 25 KB in each round. */
  async grow(prefix: string, rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round += 1) await this.each(SET_KILOBYTE, `${prefix}${round}.`, 25);
  }

  async present(prefix: string, count: number): Promise<number> {
    return (await this.each('EXISTS #', prefix, count)).filter((reply) => reply === '1').length;
  }

  get usedBytes(): number | null | undefined {
    return this.world.node.evictor.status().budgets[0]?.liveBytes;
  }

  restarted(): Promise<Cache> {
    return Cache.open('', { disk: { image: this.world.disk.snapshot('dropped') } });
  }
}

test('CONFIG SET takes the units and policies of Redis, shows in INFO, and survives a restart', async () => {
  const first = await Cache.open('maxmemory 2GB maxmemory-policy Volatile-LFU');
  const [size, policy] = await first.run('CONFIG SET maxmemory 1x', 'CONFIG SET maxmemory 1 maxmemory-policy lru');
  assert.match(size ?? '', /argument must be a memory value/);
  assert.match(policy ?? '', /must be one of the following: noeviction, volatile-lru/);
  const [settings, info] = await (await first.restarted()).run('CONFIG GET maxmemory maxmemory-policy', 'INFO memory');
  assert.match(settings ?? '', /maxmemory\W+2147483648\W+maxmemory-policy\W+volatile-lfu/);
  assert.match(info ?? '', /maxmemory:2147483648\r\nmaxmemory_human:2.00G\r\nmaxmemory_policy:volatile-lfu/);
});

test('used_memory reaches maxmemory when writes begin to fail, and falls with deletes', async () => {
  const cache = await Cache.open(`maxmemory ${100 * KEY_BYTES}`);
  const field = async (name: string): Promise<number> =>
    Number(new RegExp(`^${name}:(\\d+)`, 'm').exec((await cache.run('INFO memory')).join())?.[1]);
  assert.match((await cache.each(`SET # ${VALUE}`, 'k', 102)).at(-1) ?? '', OOM);
  assert.equal(await field('used_memory'), 101 * KEY_BYTES);
  await cache.each('DEL #', 'k', 100);
  assert.deepEqual([await field('used_memory'), await field('used_memory_peak')], [KEY_BYTES, 101 * KEY_BYTES]);
  assert.ok((await field('torc_process_memory')) > 2 ** 20);
  await cache.run('CONFIG SET maxmemory 0');
  assert.ok((await field('used_memory')) > 2 ** 20);
});

test('damaged settings stop the start', async () => {
  const cache = await Cache.open('maxmemory 1mb');
  cache.world.disk.flipBit('eviction', 20, 0);
  await assert.rejects(cache.restarted(), DamageError);
});

test('the live bytes follow every kind of write, and equal a new count after a restart', async () => {
  const cache = await Cache.open('maxmemory 1gb');
  await cache.each(`SET # ${VALUE}`, 'k', 500);
  assert.equal(cache.usedBytes, 500 * KEY_BYTES);
  await cache.each('SET # short', 'k', 300);
  await cache.each('PEXPIRE # 10', 'k', 100);
  await cache.each(`RPUSH list # ${VALUE.repeat(9)}`, 'e', 100);
  await cache.each(`HSET hash # ${VALUE}`, 'f', 100);
  await cache.each('ZADD ranks 1 #', 'm', 300);
  await cache.run('LPOP list 9', 'LTRIM list 50 -1', 'RENAME hash other', 'COPY list copy', 'DEL ranks', 'SWAPDB 0 1');
  const restarted = await cache.restarted();
  await restarted.run('PING');
  assert.equal(cache.usedBytes, restarted.usedBytes);
  await cache.run('FLUSHALL');
  assert.equal(cache.usedBytes, 0);
});

test('noeviction rejects the commands that add data, as Redis does', async () => {
  const cache = await Cache.open('');
  await cache.run('RPUSH list a b c', 'CONFIG SET maxmemory 1');
  for (const reply of await cache.run('SET a 1', 'LPUSH list a', "EVAL return(redis.call('SET','a',1)) 0"))
    assert.match(reply, OOM);
  assert.match((await cache.run('MULTI', 'LPOP list', 'SET a 1', 'EXEC'))[3] ?? '', /^EXECABORT.* OOM/);
  const popThenSet = "EVAL redis.call('LPOP','list')return(redis.call('SET','a',1)) 0";
  const allowed = "EVAL #!lua\tflags=allow-oom\nreturn(redis.call('SET','a',2)) 0";
  const replies = await cache.run(popThenSet, allowed, 'LPOP list', 'DEL list a', 'SET a 1');
  assert.deepEqual(replies, ['OK', 'OK', 'b', '2', 'OK']);
});

test('a transaction that selects a full database is rejected as a whole', async () => {
  const cache = await Cache.open('');
  await cache.run('SELECT 1', 'SET a old', 'SELECT 0', 'TORC.DB CACHE 1 1 noeviction');
  const replies = await cache.run('MULTI', 'SELECT 1', 'DEL a', 'SET a new', 'EXEC', 'SELECT 1', 'GET a');
  assert.match(replies[4] ?? '', /^EXECABORT.* OOM/);
  assert.equal(replies[6], 'old');
  assert.equal((await cache.run('MULTI', 'SELECT 0', 'SET a new', 'EXEC', 'GET a'))[4], 'new');
});

test('an admitted transaction runs to its end, even if its database becomes full', async (context) => {
  const cache = await Cache.open('maxmemory 100kb');
  await cache.run('SET a old');
  // Other clients can fill the database between the slices of a long transaction.
  const requireRoom = context.mock.method(cache.world.node.evictor, 'requireRoom', (): void => {
    throw new Refusal('memory-full', 'full');
  });
  requireRoom.mock.mockImplementationOnce(() => {});
  const replies = await cache.run('MULTI', 'DEL a', 'SET a new', 'EXEC', 'GET a', 'SET b 1');
  assert.deepEqual(replies.slice(4), ['new', 'OOM full']);
});

test('COPY and MOVE are rejected if they would add data to another budget that is full', async () => {
  const cache = await Cache.open('');
  await cache.run('SELECT 1', 'SET full 1', 'SELECT 0', 'SET a 1', 'TORC.DB CACHE 1 1 noeviction');
  for (const reply of await cache.run('COPY a b DB 1', 'MOVE a 1')) assert.match(reply, OOM);
  assert.match((await cache.run('MULTI', 'MOVE a 1', 'EXEC'))[2] ?? '', /^EXECABORT.* OOM/);
  await cache.run('CONFIG SET maxmemory 1');
  assert.deepEqual(await cache.run('MOVE a 2'), ['1']);
});

for (const policy of ['allkeys-lru', 'allkeys-lfu']) {
  test(`${policy} keeps the keys that were read, and EXISTS does not count as a read`, async () => {
    const cache = await Cache.open(`maxmemory ${1000 * KEY_BYTES} maxmemory-policy ${policy}`);
    await cache.each(`SET # ${VALUE}`, 'read', 300);
    await cache.each(`SET # ${VALUE}`, 'idle', 700);
    await cache.each('GET #', 'read', 300);
    assert.equal(await cache.present('idle', 700), 700);
    await cache.each(`SET # ${VALUE}`, 'new', 300);
    assert.deepEqual([await cache.present('read', 300), await cache.present('new', 300)], [300, 300]);
    const evicted = 700 - (await cache.present('idle', 700));
    assert.ok(evicted >= 300 && evicted <= 310, `${evicted} keys were evicted`);
    const [info, idle, reads] = await cache.run('INFO stats', 'OBJECT IDLETIME read0___', 'OBJECT FREQ read0___');
    assert.match(info ?? '', new RegExp(`evicted_keys:${evicted}\r`));
    assert.equal(idle, '6');
    assert.match(reads ?? '', policy === 'allkeys-lfu' ? /^2$/ : /LFU maxmemory policy is not selected/);
  });
}

test('allkeys-lfu keeps busy counters, although newer keys have been read', async () => {
  const cache = await Cache.open(`maxmemory ${600 * KEY_BYTES} maxmemory-policy allkeys-lfu`);
  for (let round = 0; round < 20; round += 1) await cache.each('INCR #', 'count', 50);
  for (const prefix of ['a', 'b', 'c', 'd']) {
    await cache.each(`SET # ${VALUE}`, prefix, 250);
    await cache.each('GET #', prefix, 250);
  }
  assert.equal(await cache.present('count', 50), 50);
});

test('LFU counts each kind of write once, even if it changes nothing', async () => {
  const cache = await Cache.open('maxmemory-policy volatile-lfu');
  const strings = 'SET # 1,SETNX # 1,MSET # 1,INCRBYFLOAT # 1,APPEND # a,SETRANGE # 1 a,SETBIT # 1 1,TORC.PUT # 1';
  const others =
    'BITFIELD # INCRBY u8 0 1,PFADD # a,HINCRBY # f 1,HSET # f 1,RPUSH # a,SADD # a,ZADD # 1 a,XADD # * f 1';
  const miscounted: string[] = [];
  for (const [n, write] of `${strings},${others}`.split(',').entries()) {
    const replies = await cache.run(
      ...[write, write, write, 'OBJECT FREQ #'].map((line) => line.replace('#', `k${n}`)),
    );
    if (replies[3] !== '3') miscounted.push(`${write}: ${replies[3]}`);
  }
  assert.deepEqual(miscounted, []);
});

test('volatile-ttl evicts the keys that expire first, and then rejects writes', async () => {
  const cache = await Cache.open(`maxmemory ${300 * KEY_BYTES} maxmemory-policy volatile-ttl`);
  await cache.each(`SET # ${VALUE} EX 9000`, 'late', 100);
  await cache.each(`SET # ${VALUE} EX 1000`, 'soon', 200);
  await cache.each(`SET # ${VALUE}`, 'kept', 100);
  assert.equal(await cache.present('late', 100), 100);
  await cache.each(`SET # ${VALUE}`, 'kept', 301);
  assert.match((await cache.run('SET a 1'))[0] ?? '', OOM);
  assert.deepEqual(await cache.run('DBSIZE', 'EXPIRE kept0___ 100'), ['301', '1']);
  assert.deepEqual(await cache.run('DBSIZE', 'GET kept0___'), ['300', 'nothing']);
});

test('a volatile cache that once had nothing to evict accepts writes when it fills again', async () => {
  const cache = await Cache.open('', { engine: {} });
  // Sampling these keys takes more windows than the evictor reads before it rejects writes.
  for (let round = 0; round < 14; round += 1) await cache.each('SET # 1', `k${round}.`, 5000);
  // Without any TTL on the node, the evictor would reject writes without sampling.
  await cache.run('TORC.DB CACHE 1 1mb allkeys-lru', 'SELECT 1', 'SET other 1 EX 9000', 'SELECT 0');
  await cache.run(`CONFIG SET maxmemory ${300 * KEY_BYTES} maxmemory-policy volatile-lru`);
  assert.match((await cache.run('SET a 1'))[0] ?? '', OOM);
  await cache.run('FLUSHDB');
  assert.deepEqual(new Set(await cache.each(`SET # ${VALUE} EX 9000`, 'k', 400)), new Set(['OK']));
});

test('a cache with its own budget evicts whole collections, reports them, and leaves other databases alone', async () => {
  const cache = await Cache.open('notify-keyspace-events Ee');
  const subscriber = new PlainClient(cache.world);
  subscriber.send('SUBSCRIBE __keyevent@1__:evicted');
  await cache.each(`SET # ${VALUE}`, 'kept', 300);
  await cache.run('TORC.DB CACHE 1 50kb allkeys-random', 'SELECT 1');
  await cache.each(`RPUSH # ${`${VALUE} `.repeat(29)}end`, 'list', 30);
  const lengths = await cache.each('LLEN #', 'list', 30);
  const whole = lengths.filter((length) => length === '30').length;
  assert.ok(whole >= 9 && whole <= 10, lengths.join());
  assert.deepEqual(
    [lengths.filter((one) => one === '0').length, subscriber.replies.length - 1],
    [30 - whole, 30 - whole],
  );
  const [, count, info] = await cache.run('SELECT 0', 'DBSIZE', 'INFO memory');
  assert.equal(count, '300');
  assert.match(info ?? '', /maxmemory_policy:noeviction\r\ntorc_cache_db1:maxmemory=51200,policy=allkeys-random,used=/);
});

test('an eviction makes WATCH fail', async () => {
  const cache = await Cache.open('');
  await cache.run('SET a 1', 'WATCH a', 'CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru');
  assert.deepEqual(await cache.run('MULTI', 'GET a', 'EXEC'), ['OK', 'QUEUED', 'nothing']);
});

test('a policy without a budget evicts before the disk fills', async () => {
  const cache = await Cache.open('maxmemory-policy allkeys-lru', { engine });
  cache.world.fill(400_000);
  for (let round = 0; round < 50; round += 1)
    assert.deepEqual(new Set(await cache.each(SET_KILOBYTE, `k${round}.`, 25)), new Set(['OK']));
  assert.ok((cache.usedBytes ?? 0) > 120_000, `only ${cache.usedBytes} bytes are left`);
});

test('data that a volatile policy cannot evict do not slow writes down', async () => {
  const cache = await Cache.open('maxmemory-policy volatile-lru', { engine });
  const { node, scheduler } = cache.world;
  await cache.grow('k', 8);
  cache.world.fill(150_000);
  await cache.grow('more', 1);
  new PlainClient(cache.world).send('SET a 1 EX 100');
  assert.ok(await scheduler.runUntil(() => node.evictor.status().evictedKeys === 1, 1000));
  assert.equal(await scheduler.runUntil(() => node.engine.extraDelayMs > 0, 500), false);
});

test('removing the policy ends the delay of writes for disk space', async (t) => {
  const cache = await Cache.open('maxmemory-policy allkeys-lru', { engine });
  const { node, scheduler } = cache.world;
  t.mock.method(node.engine.parts.compactor, 'compactFully', () => new Promise(() => {}));
  await cache.grow('k', 8);
  cache.world.fill(60_000);
  new PlainClient(cache.world).send('SET a 1');
  assert.ok(await scheduler.runUntil(() => node.engine.parts.compactor.isUrgent, 5000));
  const free = t.mock.method(cache.world.disk, 'freeBytes', () => 0);
  await scheduler.runFor(500);
  assert.ok(node.engine.extraDelayMs > 0);
  free.mock.restore();
  // The report is reviewed at the end of the turn, when the policy is gone.
  node.evictor.receive(2, { diskLimitBytes: 0, pools: [], shards: [] });
  await scheduler.settle(node.evictor.settings.change({ policy: 'noeviction' }));
  await scheduler.runFor(1000);
  assert.equal(node.engine.extraDelayMs, 0);
});

test('garbage slows writes down only while the tables grow and the disk is short of space', async (t) => {
  const cache = await Cache.open('', { engine });
  const { clock, disk, node, probe } = cache.world;
  const guard = new DiskGuard({ ports: { clock, probe }, engine: node.engine }, () => {});
  const free = t.mock.method(disk, 'freeBytes', () => 1e9);
  const pressureWith = (freeBytes: number): number => {
    free.mock.mockImplementationOnce(() => freeBytes);
    guard.check(0);
    return guard.pressure;
  };
  t.mock.method(node.engine.parts.compactor, 'compactFully', () => new Promise(() => {}));
  guard.guard([0]);
  await cache.grow('k', 16);
  // All tables count as garbage, as after FLUSHDB.
  pressureWith(200_000);
  assert.deepEqual([guard.isCompacting, pressureWith(200_000)], [true, 0]);
  await cache.grow('more', 10);
  assert.deepEqual([pressureWith(200_000), pressureWith(1e9)], [1, 0]);
});

test('the tables of a replica that has moved away do not raise the estimate of the live bytes', async () => {
  const cache = await Cache.open('', { engine });
  const { clock, node, probe, scheduler } = cache.world;
  await cache.grow('k', 24);
  const ledger = new SizeLedger();
  const { scope } = node.backgroundWriter;
  const term = {};
  ledger.arrange(
    [0],
    { maxmemory: { maxBytes: 1, policy: 'noeviction' }, cacheOf: () => undefined },
    {
      ...scope,
      partitions: {
        ...scope.partitions,
        bitsOfDatabase: () => 1,
        at: (_db, position) => position >>> 31,
        replicasOf: (partition) => [1 + partition],
      },
      termOf: (partition) => (partition === 0 ? term : undefined),
    },
  );
  const shard = ledger.of(0)?.shards[0] as Shard;
  const deps = { ports: { clock, probe }, engine: node.engine, pacer: new BackgroundWorkPacer(clock, probe) };
  const estimates: number[] = [];
  await scheduler.settle(new SizeCensus(deps, ledger, () => false).run(1, () => estimates.push(shard.bytes)));
  assert.ok(estimates.length > 8 && Math.max(...estimates) < 1.2 * shard.bytes, estimates.join());
});
