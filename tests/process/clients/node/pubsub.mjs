/** ioredis and node-redis, plain and in cluster mode, subscribe on one node and publish on another. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';

const host = '127.0.0.1';
const ports = process.argv.slice(2).map(Number);
const MESSAGES = Array.from({ length: 200 }, (_, n) => `message ${n}`);

/** Publishes a pipeline on a channel and on a shard channel. Each of the three subscriptions must get it in order. */
async function check(name, subscribe, publish, spublish) {
  const heard = { channel: [], pattern: [], shard: [] };
  await subscribe(name, heard);
  await Promise.all(MESSAGES.flatMap((message) => [publish(name, message), spublish(name, message)]));
  while (Object.values(heard).some(({ length }) => length < MESSAGES.length)) await sleep(10);
  assert.deepEqual(heard, { channel: MESSAGES, pattern: MESSAGES, shard: MESSAGES }, name);
}

async function checkIoredis(name, subscriber, publisher) {
  const subscribe = async (channel, heard) => {
    subscriber.on('message', (_channel, message) => heard.channel.push(message));
    subscriber.on('pmessage', (_pattern, _channel, message) => heard.pattern.push(message));
    subscriber.on('smessage', (_channel, message) => heard.shard.push(message));
    await subscriber.subscribe(channel, 'unused');
    await subscriber.psubscribe(`${channel}*`);
    await subscriber.ssubscribe(channel);
  };
  await check(name, subscribe, publisher.publish.bind(publisher), publisher.spublish.bind(publisher));
  await subscriber.unsubscribe();
  assert.deepEqual(await publisher.pubsub('NUMSUB', name), [name, 0]);
  for (const client of [subscriber, publisher]) client.disconnect();
}

async function checkNodeRedis(name, subscriber, publisher) {
  await Promise.all([subscriber.connect(), publisher.connect()]);
  const subscribe = async (channel, heard) => {
    await subscriber.subscribe(channel, (message) => heard.channel.push(message));
    await subscriber.pSubscribe(`${channel}*`, (message) => heard.pattern.push(message));
    await subscriber.sSubscribe(channel, (message) => heard.shard.push(message));
  };
  await check(name, subscribe, publisher.publish.bind(publisher), publisher.sPublish.bind(publisher));
  await Promise.all([subscriber.close(), publisher.close()]);
}

for (const protocol of [2, 3]) {
  const [first, second] = ports.map((port) => ({ host, port }));
  await checkIoredis(`ioredis ${protocol}`, new Redis({ ...first, protocol }), new Redis({ ...second, protocol }));
  const options = { shardedSubscribers: true, redisOptions: { protocol } };
  await checkIoredis(`cluster of ioredis ${protocol}`, new Cluster([first], options), new Redis(second));

  const plain = (socket) => createClient({ socket, RESP: protocol });
  await checkNodeRedis(`node-redis ${protocol}`, plain(first), plain(second));
  const cluster = createCluster({ rootNodes: [{ socket: first }], RESP: protocol });
  await checkNodeRedis(`cluster of node-redis ${protocol}`, cluster, plain(second));
}
console.log('done');
