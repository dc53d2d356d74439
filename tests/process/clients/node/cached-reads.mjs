// Answers each line of keys with a line of their values, which node-redis reads through its cache.
// Arguments: "single" (database 1) or "cluster", and the port of a node.
import { createInterface } from 'node:readline';
import { createClient, createCluster } from 'redis';

const [kind, port] = process.argv.slice(2);
const url = `redis://127.0.0.1:${port}`;
const options = { RESP: 3, clientSideCache: {} };
const client =
  kind === 'cluster'
    ? createCluster({ rootNodes: [{ url }], ...options })
    : createClient({ url, database: 1, ...options });
client.on('error', () => {});
await client.connect();

for await (const line of createInterface({ input: process.stdin })) {
  const values = await Promise.all(line.split(' ').map((key) => client.get(key).catch(() => 'error')));
  process.stdout.write(`${values.join(' ')}\n`);
}
