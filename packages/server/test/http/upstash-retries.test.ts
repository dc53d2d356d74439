/** Tests the manual's advice on how to keep Upstash's client from sending a write twice. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { Redis } from '@upstash/redis';

test('with the documented option, the Upstash client does not retry after a network error', async (context) => {
  const manual = readFileSync(new URL('../../../../docs/using/http.md', import.meta.url), 'utf8');
  const option = /`retry: (.*?)` prevents that/.exec(manual)?.[1] ?? assert.fail('the manual names no option');
  const retry = JSON.parse(option.replaceAll(/(\w+):/g, '"$1":')) as false | { retries: number };
  assert.notEqual(retry, false, 'the installed client honours `false`, but version 1.35 repeats the request once');
  let requests = 0;
  const server = createServer((_, response) => {
    requests += 1;
    response.destroy();
  }).listen(0, '127.0.0.1');
  context.after(() => server.close());
  await once(server, 'listening');
  const redis = new Redis({ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, token: 'any', retry });
  await assert.rejects(redis.incr('visits'));
  assert.equal(requests, 1);
});
