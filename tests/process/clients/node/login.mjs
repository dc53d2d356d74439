/**
 * ioredis and node-redis as the user `app`. Arguments: "single" or "cluster", a URL, and for TLS the folder of the
 * certificates.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';

const [mode, url, folder] = process.argv.slice(2);
const { hostname: host, port, username, password } = new URL(url);
const pem = (name) => readFileSync(`${folder}/${name}`);
const tls = folder && { ca: pem('ca.crt'), cert: pem('app.crt'), key: pem('app.key') };

async function use(client, name) {
  for (let n = 0; n < 20; n += 1) {
    assert.equal(await client.set(`app:${name}:${n}`, String(n)), 'OK');
    assert.equal(await client.get(`app:${name}:${n}`), String(n));
  }
  await assert.rejects(client.get('other'), /NOPERM/);
}

const io =
  mode === 'single'
    ? new Redis(url, { tls })
    : new Cluster([{ host, port: Number(port) }], { redisOptions: { username, password, tls } });
await use(io, 'ioredis');
io.disconnect();

for (const RESP of [2, 3]) {
  const socket = tls && { tls: true, ...tls };
  const client =
    mode === 'single'
      ? createClient({ url, RESP, socket })
      : createCluster({ rootNodes: [{ url }], RESP, defaults: { username, password, socket } });
  await client.connect();
  await use(client, `node-redis${RESP}`);
  await client.close();
}
console.log('done');
