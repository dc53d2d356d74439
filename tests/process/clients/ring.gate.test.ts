/** Tests a ring of three processes through popular clients, with one node killed midway. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';
import { exchangeRawBytes } from '@torc/testkit/clients/raw-exchange';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { redisCliOutput, redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { waitUntilJoined, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const LIMIT_MS = 60_000;

const BAD_INPUT: readonly (readonly [string, RegExp])[] = [
  ['set bad', /wrong number of arguments/],
  ['mset bad v elsewhere', /wrong number of arguments/],
  ['set bad v nx xx', /syntax error/],
  ['set bad v ex 0', /invalid expire time/],
  ['expire bad soon', /not an integer/],
  ['incr bad', /not an integer/],
  ['setrange bad -1 v', /offset is out of range/],
  ['move bad 99', /DB index is out of range/],
  ['copy bad {bad}2 db -1', /out of range/],
  ['rename elsewhere bad', /no such key/],
  ['scan first', /invalid cursor/],
  ['flushdb now', /syntax error/],
  ['torc.level read most', /unknown consistency level "most"/],
  ['torc.get bad level 4', /LEVEL /],
  ['torc.put bad v level 4', /LEVEL /],
  ['torc.put bad v context 00', /invalid context: pass the context that TORC.GET returned/],
  ['cluster meet', /CLUSTER HELP/],
];

describe('a ring of three processes', { skip: skipUnlessTorc || redisCliMissing }, () => {
  let ring: TorcRing;
  const ends: (() => void)[] = [];

  function single(port: number): Redis {
    const redis = new Redis({ host: '127.0.0.1', port, retryStrategy: () => 50, maxRetriesPerRequest: 40 });
    redis.on('error', () => undefined);
    ends.push(() => redis.disconnect());
    return redis;
  }

  before(async () => (ring = await TorcRing.start({ layout: 'sharded', flags: ['--max-value-bytes', '1mb'] })));
  after(async () => {
    for (const end of ends) end();
    await ring[Symbol.asyncDispose]();
  });

  test('a key set through one node is read, inspected and deleted through the others', async () => {
    const [one, two, three] = ring.ports.map(single) as [Redis, Redis, Redis];
    for (let n = 0; n < 60; n += 1) assert.equal(await one.set(`k${n}`, `v${n}`), 'OK');
    for (let n = 0; n < 60; n += 1) assert.equal(await (n % 2 === 0 ? two : three).get(`k${n}`), `v${n}`);
    assert.equal(await two.exists('k1', 'k2', 'k2', 'none'), 3);
    assert.equal(await three.del('k1', 'k1', 'k3', 'none'), 2);
    assert.equal(await one.get('k1'), null);
    assert.equal(await two.set('timed', 'v', 'PX', 200_000), 'OK');
    const leftMs = await three.pttl('timed');
    assert.ok(leftMs > 150_000 && leftMs <= 200_000, `${leftMs} ms left`);
    assert.equal(await one.ttl('k5'), -1);
    assert.equal(await one.ttl('none'), -2);
    assert.ok((await one.wait(1, 100)) >= 1);
  });

  test('keys and values are binary-safe, and databases are separate', async () => {
    const redis = single(ring.node(2).port);
    const every = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
    await redis.set(every, every);
    assert.deepEqual(await redis.getBuffer(every), every);
    await redis.set('', '');
    assert.equal(await redis.get(''), '');
    await redis.select(3);
    assert.equal(await redis.getBuffer(every), null);
    await redis.set('apart', '3');
    await redis.select(0);
    assert.equal(await redis.get('apart'), null);
  });

  test('a pipeline sees its own writes, and is answered in order', async () => {
    const redis = single(ring.node(3).port);
    const pipeline = redis.pipeline();
    const wanted: (string | number | null)[] = [];
    for (let n = 0; n < 300; n += 1) {
      pipeline
        .set(`p${n % 7}`, String(n))
        .get(`p${n % 7}`)
        .ping(String(n))
        .del(`q${n}`)
        .exists(`p${n % 7}`);
      wanted.push('OK', String(n), String(n), 0, 1);
    }
    const answers = await pipeline.exec();
    assert.deepEqual(
      answers?.map(([error, answer]) => error ?? answer),
      wanted,
    );
  });

  test('a transaction runs on any node, and WAIT reports at least a majority', async () => {
    for (const redis of ring.ports.map(single)) {
      assert.deepEqual(await redis.multi().set('inside', '1').incr('inside').exec(), [
        [null, 'OK'],
        [null, 2],
      ]);
      assert.equal(await redis.set('inside', 'other', 'NX'), null);
      await redis.set('waited', '1');
      assert.ok((await redis.wait(1, 100)) >= 1);
    }
  });

  // The same keys go through every node, so through their leader and through both followers.
  test('bad input gets the same error from a leader and through a follower, and changes nothing', async () => {
    for (const redis of ring.ports.map(single)) {
      await redis.set('bad', 'text');
      for (const [line, error] of BAD_INPUT) {
        const [name = '', ...args] = line.split(' ');
        await assert.rejects(redis.call(name, args), error, line);
      }
      await assert.rejects(redis.multi().set('bad', 'v').call('incr').exec(), /EXECABORT/);
      await assert.rejects(
        redis.multi().set('bad', 'v').call('torc.put', 'elsewhere', 'v').incr('n').exec(),
        /CROSSSLOT/,
      );
      assert.deepEqual([await redis.get('bad'), await redis.ttl('bad')], ['text', -1]);
    }
  });

  test('size limits apply at a leader and through a follower', async () => {
    const longest = 'k'.repeat(64 * 1024);
    for (const [n, redis] of ring.ports.map(single).entries()) {
      const value = Buffer.alloc(1024 * 1024, n);
      await assert.rejects(redis.set(`${longest}k`, 'v'), /ERR key too long \(at most 65536 bytes/);
      assert.equal(await redis.get(`${longest}k`), null);
      assert.equal(await redis.set(longest, value), 'OK');
      await assert.rejects(redis.set(longest, Buffer.alloc(value.length + 1)), /ERR value too long/);
      await assert.rejects(redis.append(longest, 'x'), /ERR .*(at most|maximum)/);
      assert.deepEqual(await redis.getBuffer(longest), value);
      await assert.rejects(redis.mset('fits', 'v', 'large', Buffer.alloc(value.length + 1)), /ERR value too long/);
      assert.equal(await redis.exists('fits', 'large'), 0);
    }
  });

  test('consistency levels are per connection, and a put with a version vector resolves conflicts', async () => {
    const redis = single(ring.node(1).port);
    const other = single(ring.node(2).port);
    assert.deepEqual(await redis.call('torc.level', 'read', 'all', 'write', '2'), ['read', 'all', 'write', '2']);
    assert.deepEqual(await other.call('torc.level'), ['read', 'quorum', 'write', 'quorum']);
    const [none] = (await redis.call('torc.get', 'doc')) as string[];
    await redis.call('torc.put', 'doc', 'one', 'context', none as string, 'id', 'first');
    await other.call('torc.put', 'doc', 'two', 'context', none as string, 'level', 'all');
    const siblings = (await redis.call('torc.siblings', 'doc')) as [string, string, number, string][];
    assert.deepEqual(siblings.map(([, value]) => value).sort(), ['one', 'two']);
    assert.equal(siblings.find(([, value]) => value === 'one')?.[3], 'first');
    const [context, winner] = (await redis.call('torc.get', 'doc', 'level', 'one')) as string[];
    assert.equal(winner, siblings[0]?.[1]);
    const put = (await other.call('torc.put', 'doc', 'three', 'context', context as string)) as [string, string];
    assert.match(put[1], /^n[123]:\d+$/);
    assert.equal(((await redis.call('torc.siblings', 'doc')) as unknown[]).length, 1);
    assert.equal(await redis.get('doc'), 'three');
  });

  test('TORC.RESOLVE finds a write by its id, and TORC.EXPLAIN shows every replica', async () => {
    const redis = single(ring.node(1).port);
    const other = single(ring.node(3).port);
    const put = (await redis.call('torc.put', 'traced', 'one', 'id', 'mine:1', 'level', 'all')) as [
      string,
      string,
      string,
      string[],
    ];
    assert.equal(await redis.wait(0, 0), put[3].length - 1);
    const resolved = (await other.call('torc.resolve', 'traced', 'mine:1', 'level', 'all')) as unknown[];
    assert.deepEqual(resolved.slice(0, 5), ['outcome', 'applied', 'dot', put[1], 'homes']);
    assert.deepEqual(put[3].toSorted(), ['n1', 'n2', 'n3']);
    // A read is confirmed by a majority, at every level.
    assert.ok((resolved[5] as string[]).length >= 2);
    const notSeen = (await other.call('torc.resolve', 'traced', '0x00ff')) as unknown[];
    assert.deepEqual(notSeen.slice(0, 4), ['outcome', 'not-seen', 'dot', null]);
    await assert.rejects(redis.call('torc.resolve', 'traced', 'mine:1', 'all'), /syntax error/);

    const lines = (await other.call('torc.explain', 'traced', 'level', 'all')) as string[];
    const replicas = lines.filter((line) => line.startsWith('replica '));
    assert.equal(replicas.length, 3);
    for (const replica of replicas)
      assert.match(replica, new RegExp(`n[123]( \\(this node\\))?, dc .*, up: ${put[1]} 3 bytes$`));
    assert.equal(replicas.filter((replica) => replica.includes('(this node)')).length, 1);
    assert.ok(lines.includes(`read at level all: ${put[1]} 3 bytes`));
    assert.match(lines.find((line) => line.startsWith('consistency levels met: ')) ?? '', /quorum.*all/);
    assert.ok(lines.some((line) => line.startsWith('this node: memtable: ')));
    const none = (await redis.call('torc.explain', 'never')) as string[];
    assert.equal(none.filter((line) => /^replica .*: no record$/.test(line)).length, 3);
  });

  test('DBSIZE, KEYS, SCAN and the slot commands cover the keys of all nodes exactly once', async () => {
    const redis = single(ring.node(2).port);
    await redis.select(5);
    const pairs = Array.from({ length: 400 }, (_, n) => [`w${n}`, 'v']).flat();
    const tagged = Array.from({ length: 50 }, (_, n) => [`{slot}:${n}`, 'v']).flat();
    assert.equal(await redis.mset(...pairs, ...tagged), 'OK');
    assert.ok((await redis.wait(1, 0)) >= 1);
    const other = single(ring.node(1).port);
    await other.select(5);
    assert.equal(await other.dbsize(), 450);
    assert.equal((await other.keys('w1*')).length, 111);
    const slot = Number(await redisCliOutput(ring.node(1).port, 'cluster', 'keyslot', '{slot}'));
    assert.equal(await other.cluster('COUNTKEYSINSLOT', slot), 50);
    assert.equal(((await other.call('cluster', 'getkeysinslot', slot, 7)) as string[]).length, 7);
    // Commands pipelined after FLUSHDB wait for it to finish, so the flush does not delete the new key.
    const answers = await other.pipeline().flushdb().set('behind', '1').dbsize().randomkey().exec();
    assert.deepEqual(
      answers?.map(([error, answer]) => error ?? answer),
      ['OK', 'OK', 1, 'behind'],
    );
    assert.equal(await redis.get('behind'), '1');
    await redis.select(0);
    assert.notEqual(await redis.dbsize(), 0);
  });

  test('Redis Cluster clients discover every slot, and read and write through its master', async () => {
    const slots = (await single(ring.node(1).port).call('cluster', 'slots')) as [number, number, ...unknown[][]][];
    assert.equal(
      slots.reduce((sum, [from, to]) => sum + to - from + 1, 0),
      16_384,
    );
    assert.ok(
      slots.every((range) => range.length === 5),
      'a master and two replicas',
    );
    const port = ring.node(2).port;
    assert.equal(await redisCliOutput(port, 'cluster', 'keyslot', '{user}:1'), '5474');
    const nodes = (await redisCliOutput(port, 'cluster', 'nodes')).trim().split('\n');
    assert.equal(nodes.length, 3);
    assert.match(
      nodes.find((line) => line.includes('myself')) ?? '',
      new RegExp(`^${await redisCliOutput(port, 'cluster', 'myid')} `),
    );

    const io = new Cluster([{ host: '127.0.0.1', port }]);
    ends.push(() => io.disconnect());
    for (let n = 0; n < 50; n += 1) assert.equal(await io.set(`c${n}`, `v${n}`), 'OK');
    for (let n = 0; n < 50; n += 1) assert.equal(await io.get(`c${n}`), `v${n}`);

    const cluster = createCluster({ rootNodes: [{ socket: { host: '127.0.0.1', port } }] });
    cluster.on('error', () => undefined);
    await cluster.connect();
    for (let n = 0; n < 50; n += 1) assert.equal(await cluster.get(`c${n}`), `v${n}`);
    cluster.destroy();
  });

  test('CLUSTER SLOTS lists no replicas to node-redis, which still works with useReplicas', async () => {
    const port = ring.node(1).port;
    const redis = single(port);
    for (const name of ['node-redis', 'node-redis(mine)']) {
      await redis.call('client', 'setinfo', 'lib-name', name);
      const slots = (await redis.call('cluster', 'slots')) as unknown[][];
      assert.ok(slots.length > 0 && slots.every((range) => range.length === 3));
    }
    const cluster = createCluster({ rootNodes: [{ socket: { host: '127.0.0.1', port } }], useReplicas: true });
    cluster.on('error', () => undefined);
    await cluster.connect();
    for (let n = 0; n < 20; n += 1) assert.equal(await cluster.set(`u${n}`, `v${n}`), 'OK');
    for (let n = 0; n < 20; n += 1) assert.equal(await cluster.get(`u${n}`), `v${n}`);
    cluster.destroy();
  });

  test('node-redis works in RESP3, and INFO reports a healthy cluster', async () => {
    const redis = createClient({ RESP: 3, socket: { host: '127.0.0.1', port: ring.node(3).port } });
    redis.on('error', () => undefined);
    await redis.connect();
    assert.equal(await redis.set('nr', '1'), 'OK');
    assert.equal(await redis.get('nr'), '1');
    assert.equal(await redis.get('nothing'), null);
    assert.match(
      await redis.info('cluster'),
      /cluster_enabled:1\r\ncluster_state:ok\r\n(?:.*\r\n)*torc_nodes_up:3\r\n/,
    );
    redis.destroy();
    assert.match(await redisCliOutput(ring.node(3).port, 'cluster', 'info'), /cluster_state:ok/);
  });

  test('a client that half-closes right after a pipeline gets all its replies', async () => {
    const asked = 'SET half 1\r\nGET half\r\nPING\r\nHELLO 9\r\nGET half\r\n';
    const { answer, ended } = await exchangeRawBytes(ring.node(2).port, asked, { halfClose: true });
    assert.equal(ended, 'closed');
    assert.equal(answer, '+OK\r\n$1\r\n1\r\n+PONG\r\n-NOPROTO unsupported protocol version\r\n$1\r\n1\r\n');
  });

  test('CLIENT REPLY SKIP and OFF suppress exactly the intended replies of forwarded commands', async () => {
    const asked = [
      'SET quiet 1\r\nCLIENT REPLY SKIP\r\nSET quiet 2\r\nGET quiet\r\n',
      'CLIENT REPLY OFF\r\nSET quiet 3\r\nGET quiet\r\nCLIENT REPLY ON\r\nGET quiet\r\nDBSIZE x\r\n',
    ];
    const { answer } = await exchangeRawBytes(ring.node(1).port, asked.join(''), { halfClose: true });
    const wrong = "-ERR wrong number of arguments for 'dbsize' command\r\n";
    assert.equal(answer, `+OK\r\n$1\r\n2\r\n+OK\r\n$1\r\n3\r\n${wrong}`);
  });

  test('with one node killed, reads and writes continue without loss, and the node catches up later', async () => {
    const [one, , three] = ring.ports.map(single) as [Redis, Redis, Redis];
    const written = new Map<string, string>();
    const unsure: string[] = [];
    let stop = false;
    const load = async (redis: Redis, name: string): Promise<void> => {
      for (let n = 0; !stop; n += 1) {
        const [key, value] = [`${name}:${n % 400}`, `${name} ${n}`];
        try {
          await redis.set(key, value);
          written.set(key, value);
        } catch (error) {
          // The outcome is unknown: the key may have the new value or the previous one.
          unsure.push(key);
          assert.match(String(error), /UNKNOWN|UNAVAILABLE|TIMEOUT/);
        }
      }
    };
    const loads = [load(one, 'a'), load(three, 'b')];
    await until('some writes', LIMIT_MS, () => written.size > 200);
    await ring.node(2).kill();
    const before = written.size;
    await ring.waitForFailover();
    await until('writes go on', LIMIT_MS, () => written.size > before + 100 || written.size === 800);
    // Multi-key and whole-keyspace commands also keep working without the killed node.
    const many = single(ring.node(3).port);
    await many.select(9);
    const pairs = Array.from({ length: 100 }, (_, n) => [`m${n}`, `v${n}`]).flat();
    assert.equal(await many.mset(...pairs), 'OK');
    assert.deepEqual(await many.mget('m0', 'none', 'm99'), ['v0', null, 'v99']);
    assert.equal(await many.dbsize(), 100);
    assert.equal(await many.unlink('m0', 'm1', 'none'), 2);
    assert.equal((await many.keys('*')).length, 98);
    const explained = (await many.call('torc.explain', 'm5')) as string[];
    assert.equal(explained.filter((line) => /^replica .*n2, .*, down: did not answer/.test(line)).length, 1);
    assert.equal(await many.flushdb(), 'OK');
    assert.equal(await many.dbsize(), 0);
    const slots = (await one.call('cluster', 'slots')) as [number, number, [string, number, string]][];
    assert.ok(
      slots.every(([, , [, port]]) => port !== ring.ports[1]),
      'a node that is down is no master',
    );
    await ring.node(2).restart();
    await waitUntilJoined(ring.node(2));
    await ring.waitForNodesUp(1, 3);
    stop = true;
    await Promise.all(loads);
    assert.ok(unsure.length < written.size, `${unsure.length} of ${written.size} are unsure`);
    const back = single(ring.node(2).port);
    for (const [key, value] of written) if (!unsure.includes(key)) assert.equal(await back.get(key), value, key);
  });
});
