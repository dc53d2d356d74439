/**
 * The probe for the library that the argument names: `ioredis` or `node-redis`. cluster-probe.ts describes the
 * protocol.
 */
import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';

/** node-redis 5 waits for ever for a node that is gone. */
const COMMAND_TIMEOUT_MS = 20_000;

async function connect(port, readsReplicas) {
  const node = { host: '127.0.0.1', port };
  const cluster =
    process.argv[2] === 'ioredis'
      ? new Cluster([node], {
          lazyConnect: true,
          slotsRefreshTimeout: COMMAND_TIMEOUT_MS,
          scaleReads: readsReplicas ? 'slave' : 'master',
        })
      : createCluster({ rootNodes: [{ socket: node }], useReplicas: readsReplicas });
  cluster.on('error', () => {});
  await answered(cluster.connect());
  return cluster;
}

async function answered(command) {
  const timer = new AbortController();
  const timeout = sleep(COMMAND_TIMEOUT_MS, undefined, timer).then(() => assert.fail('no answer'));
  return Promise.race([command, timeout]).finally(() => timer.abort());
}

const opened = new Map();
const verbs = {
  async open(name, port) {
    opened.set(name, [await connect(Number(port), false), await connect(Number(port), true)]);
  },
  async round(name, value, ...keys) {
    const [writer, reader] = opened.get(name);
    for (const key of keys) {
      await answered(writer.set(key, value));
      assert.equal(await answered(writer.get(key)), value);
      await answered(reader.get(key));
    }
  },
  close(name) {
    for (const cluster of opened.get(name)) {
      if (cluster instanceof Cluster) cluster.disconnect();
      else cluster.destroy();
    }
    opened.delete(name);
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [verb, ...words] = line.split(' ');
  try {
    await verbs[verb](...words);
    console.log('ok');
  } catch (error) {
    console.log(JSON.stringify(String(error)));
  }
}
process.exit();
