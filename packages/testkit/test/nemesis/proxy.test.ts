/** Tests that the nemesis proxy can hold one direction only, and delivers held bytes in order. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { freePorts } from '../../src/processes/free-ports.ts';
import { until } from '../../src/until.ts';
import { Proxy, OneWayProxyLink } from '../../src/nemesis/faults/proxy.ts';

const LIMIT_MS = 30_000;

test('the proxy holds back data and EOF in a blocked direction until it is unblocked; the other one flows', async (t) => {
  const [own = 0, target = 0] = await freePorts(2);
  const [forth, back] = [new OneWayProxyLink(), new OneWayProxyLink()];
  const proxy = new Proxy({ own, target }, forth, back);
  const server = createServer().listen(target, '127.0.0.1');
  t.after(() => {
    proxy.refuse();
    proxy.reset();
    server.close();
  });
  await Promise.all([once(server, 'listening'), proxy.listen()]);
  const near = connect({ host: '127.0.0.1', port: own });
  const [far] = (await once(server, 'connection')) as [Socket];
  let arrived = '';
  far.on('data', (chunk: Buffer) => (arrived += chunk.toString()));

  forth.delayMs = Infinity;
  near.write('one ');
  await until('the proxy has the bytes', LIMIT_MS, () => forth.delayedChunks > 0);
  near.end('two');
  far.write('back');
  assert.equal(String(await once(near, 'data')), 'back');
  assert.deepEqual([arrived, far.readableEnded, back.delayedChunks], ['', false, 0]);

  const losses = [true];
  back.isLost = () => losses.pop() === true;
  const sentMs = performance.now();
  far.write('again');
  assert.equal(String(await once(near, 'data')), 'again');
  assert.ok(performance.now() - sentMs >= 200, 'a lost chunk arrives after a retransmission timeout');

  forth.delayMs = 0;
  await once(far, 'end');
  assert.equal(arrived, 'one two');
});
