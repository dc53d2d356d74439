/** connect-redis with `ttl`, one web server for each node: active users stay logged in, and an idle one does not. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { RedisStore } from 'connect-redis';
import session from 'express-session';
import { createClient } from 'redis';

const TTL_SECONDS = 8;

async function startSite(port) {
  const client = await createClient({ url: `redis://127.0.0.1:${port}` }).connect();
  const store = new RedisStore({ client, ttl: TTL_SECONDS });
  // A session that did not change is not written again: only EXPIRE keeps it alive.
  const withSession = session({ store, secret: 'test', resave: false, saveUninitialized: false });
  const server = createServer((request, response) => {
    withSession(request, response, (error) => {
      assert.ifError(error);
      if (request.url !== '/') request.session.user = request.url.slice(1);
      response.end(request.session.user ?? 'nobody');
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { client, store, server, url: `http://127.0.0.1:${server.address().port}/` };
}

const sites = await Promise.all(process.argv.slice(2).map(startSite));
let requests = 0;

async function logIn(name) {
  const response = await fetch(sites[0].url + name);
  await response.text();
  return response.headers.get('set-cookie').split(';')[0];
}

async function visit(cookie) {
  const response = await fetch(sites[requests++ % sites.length].url, { headers: { cookie } });
  return response.text();
}

const names = ['ann', 'bob', 'cy', 'di'];
const active = await Promise.all(names.map(logIn));
// The last to log in: when this session ends, the others have outlived their first ttl.
const idle = await logIn('idle');
assert.equal(await visit(idle), 'idle');
while ((await sites[0].store.length()) > names.length) {
  assert.deepEqual(await Promise.all(active.map(visit)), names);
  await sleep(200);
}
assert.deepEqual(await Promise.all([...active, idle].map(visit)), [...names, 'nobody']);

await sites[1].store.clear();
assert.equal(await visit(active[0]), 'nobody');
for (const { client, server } of sites) {
  server.close();
  await client.close();
}
console.log('done');
