// A client for `clients.nightly.test.ts`. Arguments: "ioredis" or "node-redis", and the ports of the Sentinels.
import { createInterface } from 'node:readline';
import { Redis } from 'ioredis';
import { createSentinel } from 'redis';

const [library, ...ports] = process.argv.slice(2);
const name = 'mymaster';
const sentinels = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const client =
  library === 'ioredis' ? new Redis({ name, sentinels }) : createSentinel({ name, sentinelRootNodes: sentinels });
client.on('error', (error) => console.error(error));
if (library === 'node-redis') await client.connect();

for await (const key of createInterface({ input: process.stdin })) {
  try {
    await client.incr(key);
    console.log(await client.get(key));
  } catch (error) {
    console.log(`failed: ${error.message}`);
  }
}
