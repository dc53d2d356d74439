/**
 * Two socket.io servers with @socket.io/redis-adapter, each on its own node, and one browser-like client for each.
 * Arguments: the adapter (`classic` with ioredis, or `sharded` with node-redis) and the two ports.
 *
 * For each line of input, the program checks that the servers reach each other, and prints `ok`. Meanwhile a broadcast
 * runs all the time. The line `lossless` also checks that none of its messages has been lost so far.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { createAdapter, createShardedAdapter } from '@socket.io/redis-adapter';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { Server } from 'socket.io';
import { io as connect } from 'socket.io-client';

const [kind, ...ports] = process.argv.slice(2);

async function adapterOn(port) {
  const publisher =
    kind === 'classic' ? new Redis(Number(port), '127.0.0.1') : createClient({ url: `redis://127.0.0.1:${port}` });
  const clients = [publisher, publisher.duplicate()];
  for (const client of clients) client.on('error', () => {});
  if (kind === 'classic') return createAdapter(...clients);
  await Promise.all(clients.map((client) => client.connect()));
  return createShardedAdapter(...clients);
}

async function startSite(port) {
  const http = createServer();
  const server = new Server(http, { adapter: await adapterOn(port) });
  server.on('connection', (socket) => socket.join('room'));
  await once(http.listen(0, '127.0.0.1'), 'listening');
  const client = connect(`http://127.0.0.1:${http.address().port}`, { transports: ['websocket'] });
  const ticks = [];
  client.on('tick', (count) => ticks.push(count));
  client.on('question', (answer) => answer(port));
  await new Promise((resolve) => client.once('connect', resolve));
  return { server, ticks };
}

const sites = await Promise.all(ports.map(startSite));

/** A server waits for as many answers as PUBSUB NUMSUB reports, so this also checks that count. */
async function reachesBoth({ server }) {
  return (await server.in('room').fetchSockets()).length === 2;
}

async function untilConnected() {
  for (const site of sites) while (!(await reachesBoth(site).catch(() => false))) await sleep(50);
}

await untilConnected();
let sent = 0;
setInterval(() => sites[0].server.to('room').emit('tick', (sent += 1)), 5);

for await (const line of createInterface({ input: process.stdin })) {
  await untilConnected();
  for (const { server } of sites) {
    assert.deepEqual((await server.timeout(30_000).emitWithAck('question')).sort(), ports.toSorted());
  }
  const { ticks } = sites[1];
  for (const wanted = sent + 20; (ticks.at(-1) ?? 0) < wanted;) await sleep(10);
  assert.ok(
    ticks.every((count, at) => count > (ticks[at - 1] ?? 0)),
    'a message was repeated or reordered',
  );
  if (line === 'lossless') assert.equal(ticks.length, ticks.at(-1), 'a message was lost');
  console.log('ok');
}
process.exit(0);
