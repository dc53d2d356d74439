/**
 * Tests the client library against a sharded ring of three processes, one of which is killed midway, and against a
 * standalone node.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { TorcError, UnknownOutcome } from '@torc/client/api/errors';
import { latest } from '@torc/client/api/resolvers';
import type { Store } from '@torc/client/api/store';
import { connectOnPlatform, type ConnectOptions } from '@torc/client/connect';
import { NODE_JS_PLATFORM } from '@torc/client/socket';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { okOrErrorCode } from '@torc/testkit/clients/ok-or-error-code';
import { redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { TcpRelay } from '@torc/testkit/processes/tcp-relay';
import { exchangeRawBytes } from '@torc/testkit/clients/raw-exchange';

function has(code: TorcError['code']): (error: unknown) => boolean {
  return (error) => error instanceof TorcError && error.code === code;
}

describe('the client and a ring of three processes', { skip: skipUnlessTorc || redisCliMissing }, () => {
  let ring: TorcRing;
  const opened: Store[] = [];

  async function connect(options: Partial<ConnectOptions> = {}): Promise<Store> {
    const nodes = ring.ports.map((port) => `127.0.0.1:${port}`);
    const store = await connectOnPlatform(NODE_JS_PLATFORM, { nodes, ...options });
    opened.push(store);
    return store;
  }

  before(async () => (ring = await TorcRing.start({ layout: 'sharded', flags: FEW_PARTITIONS })));
  after(async () => {
    await Promise.all(opened.map((store) => store.close()));
    await ring[Symbol.asyncDispose]();
  });

  test('a client with one seed node reads back binary and text values', async () => {
    const store = await connect({ nodes: [`127.0.0.1:${ring.ports[1]}`] });
    const every = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
    assert.equal((await store.put(every, every)).homes.length >= 2, true);
    assert.deepEqual(await store.get(every), every);
    await store.put('gr\u00fc\u00df', '\u{1f600}', { level: 'all' });
    assert.equal(String(await store.get(Buffer.from('gr\u00fc\u00df', 'utf8'), { level: 'one' })), '\u{1f600}');
    assert.equal(await store.delete('gr\u00fc\u00df'), true);
    assert.equal(await store.delete('gr\u00fc\u00df', { level: 'strict' }), false);
    assert.equal(await store.get('gr\u00fc\u00df'), undefined);
    await store.put('', '');
    assert.deepEqual(await store.get(''), Buffer.alloc(0));
  });

  test('a put that passes the version vector from a read replaces the versions that were read', async () => {
    const store = await connect();
    await store.put('ctx', 'one');
    const { context, values } = await store.read('ctx');
    assert.deepEqual(values.map(String), ['one']);
    await store.put('ctx', 'two', { context });
    assert.equal(String(await store.get('ctx', { resolver: latest })), 'two');
    await store.update('ctx', ([old]) => `${String(old)}, three`, { timeoutMs: 4000 });
    assert.equal(String(await store.get('ctx')), 'two, three');
  });

  test('a value is readable only until its expiry time', async () => {
    const store = await connect();
    await store.put('gone', 'x', { expiresAtMs: Date.now() - 1000 });
    assert.equal(await store.get('gone'), undefined);
    await store.put('stays', 'x', { expiresInMs: 3_600_000 });
    assert.equal(String(await store.get('stays')), 'x');
  });

  test('a batch returns an outcome for each operation, and keeps the order per key', async () => {
    const store = await connect();
    const results = await store.batch([
      { do: 'put', key: 'b1', value: '1' },
      { do: 'get', key: 'b1' },
      { do: 'delete', key: 'b1' },
      { do: 'get', key: 'b1' },
      { do: 'put', key: 'b2', value: Buffer.alloc(16 * 1024 * 1024 + 1) },
    ]);
    assert.deepEqual(
      results.map((result) => result.do),
      ['put', 'get', 'delete', 'get', 'failed'],
    );
    assert.equal(results[1]?.do === 'get' && String(results[1].value), '1');
    assert.equal(results[2]?.do === 'delete' && results[2].removed, true);
    assert.equal(results[3]?.do === 'get' && results[3].value, undefined);
    assert.equal(results[4]?.do === 'failed' && results[4].error.code, 'invalid');
  });

  test('invalid, aborted and unservable calls fail with their documented error codes', async () => {
    const store = await connect();
    await assert.rejects(store.put('x'.repeat(70_000), 'v'), has('invalid'));
    await assert.rejects(store.get('k', { level: 9 }), has('level-impossible'));
    await assert.rejects(store.put('k', 'v', { level: 'each_quorum', timeoutMs: 0 }), has('invalid'));
    await assert.rejects(store.get('k', { signal: AbortSignal.abort() }), has('aborted'));
    await assert.rejects(connect({ nodes: ['127.0.0.1:1'] }), has('unavailable'));
    const offered = await store.resolve('k', 'a1').catch((error: unknown) => error);
    assert.ok(offered === 'not-seen' || has('unsupported')(offered), String(offered));
  });

  test('a prefix scan returns all matching keys, unless the server does not support scans', async () => {
    const store = await connect({ bucket: 7 });
    const wanted = Array.from({ length: 30 }, (_, n) => `s${n}`);
    await Promise.all(wanted.map((key) => store.put(key, 'v')));
    const keys = new Set<string>();
    const walk = async (): Promise<void> => {
      for await (const key of store.scan({ prefix: 's' })) keys.add(String(key));
    };
    try {
      await walk();
    } catch (error) {
      assert.ok(has('unsupported')(error), String(error));
      return;
    }
    assert.deepEqual([...keys].sort(), wanted.toSorted());
  });

  test('a session reads its own writes at consistency level ONE', async () => {
    const session = (await connect({ readLevel: 'one', writeLevel: 'one' })).session();
    for (let n = 0; n < 50; n += 1) {
      await session.put('mine', String(n));
      assert.equal(String(await session.get('mine', { level: 'one' })), String(n));
    }
    assert.equal(await session.delete('mine'), true);
    assert.equal(await session.get('mine'), undefined);
  });

  // The delete needs another consistency level while its connection is at capacity, so it may be rejected as `busy`.
  for (const level of ['quorum', 'strict'] as const) {
    test(`a ${level} delete does not make 4096 concurrent puts end as unknown`, { timeout: 300_000 }, async () => {
      const store = await connect({ nodes: [`127.0.0.1:${ring.node(1).port}`], timeoutMs: 20_000 });
      await store.put('{a}', 'warm');
      // All keys share one hash tag, so they go to the same node.
      const puts = Array.from({ length: 4096 }, (_, n) => okOrErrorCode(store.put(`{a}${n}`, 'v')));
      await okOrErrorCode(store.delete('{a}', { level }));
      const codes = new Set(await Promise.all(puts));
      assert.equal(codes.has('unknown'), false, 'writes that were under way are answered');
    });
  }

  test('when a node is killed, acknowledged writes stay readable, and every failure is a TorcError', async () => {
    const store = await connect({ retryBlindWrites: true });
    const applied = new Set<string>();
    const unknown: UnknownOutcome[] = [];
    const lane = async (from: number): Promise<void> => {
      for (let n = from; n < 400; n += 8) {
        if (n === 100) void ring.node(2).kill();
        try {
          await store.put(`k${n}`, `v${n}`);
          applied.add(`k${n}`);
        } catch (error) {
          assert.ok(error instanceof TorcError, String(error));
          if (error instanceof UnknownOutcome) unknown.push(error);
        }
      }
    };
    await Promise.all(Array.from({ length: 8 }, (_, from) => lane(from)));
    assert.ok(applied.size >= 300, `${applied.size} of 400 applied, ${unknown.length} unknown`);
    for (const error of unknown) assert.notEqual(error.id, undefined);
    for (const key of applied) assert.equal(String(await store.get(key)), key.replace('k', 'v'));
    await assert.rejects(store.put('all', 'v', { level: 'all' }), (error) => error instanceof TorcError);
  });
});

describe('the client and a standalone node', { skip: skipUnlessTorc }, () => {
  test('consistency levels and write ids work, and the client connects only to the configured address', async () => {
    await using node = await TorcProcess.start();
    await using tunnel = await TcpRelay.to(() => node.port);
    const store = await connectOnPlatform(NODE_JS_PLATFORM, { nodes: [`127.0.0.1:${tunnel.port}`], bucket: 3 });
    try {
      await store.put('k', 'v', { expiresInMs: 60_000 });
      assert.equal(String(await store.get('k')), 'v');
      assert.equal(await store.delete('k'), true);
      assert.equal(await store.get('k'), undefined);
      assert.equal((await store.put('k', 'v', { level: 'one', id: 'a1' })).met, 'linearizable');
      await assert.rejects(store.delete('k', { level: 'two' }), has('level-impossible'));
      assert.equal(await store.resolve('k', 'a1'), 'applied');
      const { answer } = await exchangeRawBytes(node.port, 'CLIENT LIST\r\nQUIT\r\n');
      assert.equal(answer.match(/ db=3 /g)?.length, 1, 'no connection goes past the tunnel');
    } finally {
      await store.close();
    }
    await assert.rejects(store.get('k'), has('closed'));
  });
});
