/** node-redis (the package `redis`) against a real node, in RESP2 and in RESP3. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import { createClient, RESP_TYPES } from 'redis';
import { TcpRelay } from '@torc/testkit/processes/tcp-relay';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { until } from '@torc/testkit/until';

describe('node-redis', () => {
  let torc: TorcProcess;
  const ends: (() => void)[] = [];

  /** Returns a connected client. It is destroyed after the tests, because it would otherwise reconnect forever. */
  async function client(options: { RESP?: 2 | 3; name?: string; database?: number; port?: number } = {}) {
    const { port = torc.port, ...rest } = options;
    const made = createClient({ ...rest, socket: { host: '127.0.0.1', port, reconnectStrategy: () => 20 } });
    // Errors also reject the affected command. Without a listener, an error event would end the process.
    made.on('error', () => undefined);
    ends.push(() => made.isOpen && made.destroy());
    await made.connect();
    return made;
  }

  before(async () => (torc = await TorcProcess.start()));
  after(async () => {
    for (const end of ends) end();
    await torc.remove();
  });

  for (const RESP of [2, 3] as const) {
    test(`RESP${RESP}: SET and GET work with EX, PX, NX and XX`, async () => {
      const redis = await client({ RESP, name: `tests-${RESP}` });
      const key = `nr:${RESP}`;
      assert.equal(await redis.get(key), null);
      assert.equal(await redis.set(key, '1', { expiration: { type: 'EX', value: 100 } }), 'OK');
      assert.ok((await redis.ttl(key)) > 90);
      assert.equal(await redis.set(key, '2', { condition: 'NX' }), null);
      assert.equal(await redis.set(key, '3', { condition: 'XX', expiration: { type: 'PX', value: 200_000 } }), 'OK');
      assert.ok((await redis.pTTL(key)) > 190_000);
      assert.equal(await redis.get(key), '3');
      const at = new Date(Date.now() + 1_000_000);
      assert.equal(await redis.set(key, '4', { expiration: { type: 'PXAT', value: at.getTime() } }), 'OK');
      assert.ok((await redis.ttl(key)) > 900);
      assert.equal(await redis.exists([key, 'nr:none']), 1);
      assert.equal(await redis.del([key, 'nr:none']), 1);
      assert.equal(await redis.ttl(key), -2);
      assert.equal(await redis.clientGetName(), `tests-${RESP}`);
      assert.equal(await redis.echo('hello'), 'hello');
      await redis.close();
    });

    test(`RESP${RESP}: binary values and long pipelines work`, async () => {
      const redis = await client({ RESP });
      const binary = redis.withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer });
      const everyByte = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
      await binary.set(everyByte, everyByte);
      assert.deepEqual(await binary.get(everyByte), everyByte);
      const names = Array.from({ length: 3000 }, (_, n) => `nr:p:${n}`);
      await Promise.all(names.map((name) => redis.set(name, name)));
      assert.deepEqual(await Promise.all(names.map((name) => redis.get(name))), names);
      redis.destroy();
    });

    test(`RESP${RESP}: a subscriber gets a published message`, async () => {
      const [subscriber, publisher] = [await client({ RESP }), await client({ RESP })];
      const messages = new EventEmitter();
      await subscriber.subscribe(`news${RESP}`, (message) => messages.emit('message', message));
      const heard = once(messages, 'message');
      assert.equal(await publisher.publish(`news${RESP}`, 'x'), 1);
      assert.deepEqual(await heard, ['x']);
      subscriber.destroy();
      publisher.destroy();
    });
  }

  test('the option `database` selects a separate database', async () => {
    const [zero, three] = await Promise.all([client(), client({ database: 3 })]);
    await three.set('nr:db', 'three');
    assert.equal(await zero.get('nr:db'), null);
    assert.equal(await three.get('nr:db'), 'three');
  });

  test('reconnects automatically after a restart, and finds its data', async () => {
    await using relay = await TcpRelay.to(() => torc.port);
    const redis = await client({ port: relay.port });
    assert.equal(await redis.set('nr:restart', 'before'), 'OK');
    await torc.kill();
    await until('the client notices', 60_000, () => !redis.isReady);
    await torc.restart();
    await until('the client is back', 60_000, () => redis.isReady);
    assert.equal(await redis.get('nr:restart'), 'before');
    assert.equal(await redis.set('nr:restart', 'after'), 'OK');
    redis.destroy();
  });
});
