/** The HTTP interface of a ring: the key resources, Upstash's form and libraries, and the OpenAPI examples. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { Ratelimit } from '@upstash/ratelimit';
import { Redis } from '@upstash/redis';
import { type ApiDocument, operationsOf, type Parameter } from './api-document.ts';
import { type HttpAnswer, HttpClient, httpPortOf } from '@torc/testkit/clients/http-client';

interface Page {
  readonly keys: readonly { readonly key: string; readonly path: string }[];
  readonly cursor: string | null;
}

const HOSTILE: readonly Buffer[] = [
  '<script>alert(1)</script>',
  '"quoted"',
  "it's",
  'a/b',
  '/',
  'a/../b',
  'a/siblings',
  'back\\slash',
  '...',
  '.',
  '..',
  '',
  '%',
  '%2F',
  '%2e%2e',
  '100%',
  'a+b c',
  'a?db=1#x',
  '\r\nSet-Cookie: a=b',
  '\0\x1b[2J\x7f',
  '\u202etxt.exe',
  '\ufeffé😀',
  '__proto__',
  '=',
  Buffer.from([0xff, 0xfe, 0xc0, 0x2f]),
  Buffer.from([0xed, 0xa0, 0x80]),
].map((key) => Buffer.from(key));

describe('HTTP on a ring', { timeout: 600_000 }, () => {
  let ring: TorcRing;
  let first: HttpClient;
  let second: HttpClient;
  let resp: RawRespClient;
  const urlOf = (node: number): string => `http://127.0.0.1:${httpPortOf(ring.node(node))}`;

  before(async () => {
    // With four nodes, each lacks some slots, for which a RESP client would get MOVED.
    const layout = ['--partitions', '16', '--unsharded', '1,3', '--bucket', 'db2:siblings', '--redirect', 'moved'];
    ring = await TorcRing.start({ nodes: 4, flags: ['--http-port', '0', ...layout] });
    await ring.waitUntilBalanced();
    first = new HttpClient(httpPortOf(ring.node(1)));
    second = new HttpClient(httpPortOf(ring.node(2)));
    resp = await RawRespClient.connect(ring.node(1).port);
  });
  after(async () => {
    for (const client of [first, second, resp]) client[Symbol.dispose]();
    await ring[Symbol.asyncDispose]();
  });

  async function scan(query: string): Promise<Page['keys']> {
    const keys: Page['keys'][number][] = [];
    let cursor: string | null = '0';
    while (cursor !== null) {
      const path: string = `/v1/keys?${query}&cursor=${cursor}`;
      const page = (await second.get(path)).json as Page;
      keys.push(...page.keys);
      cursor = page.cursor;
    }
    return keys;
  }

  test('a value is written, read on another node and deleted', async () => {
    const value = Buffer.from(Array.from({ length: 70_000 }, (_, at) => at % 256));
    const written = await first.put('/v1/keys/bytes', value);
    const read = await second.get('/v1/keys/bytes?level=strict');
    assert.deepEqual([written.status, read.status, read.bytes], [204, 200, value]);
    assert.equal(read.headers.etag, written.headers.etag);
    assert.equal(JSON.stringify(resultOf(await first.post('/', ['DIGEST', 'bytes']))), read.headers.etag);
    const head = await second.send('HEAD', '/v1/keys/bytes');
    assert.deepEqual([head.headers['content-length'], head.headers.etag], ['70000', read.headers.etag]);
    assert.equal((await second.send('DELETE', '/v1/keys/bytes')).outcome, '204');
    assert.equal((await second.send('DELETE', '/v1/keys/bytes')).outcome, '204');
    assert.equal((await first.get('/v1/keys/bytes')).outcome, '404 NOTFOUND');
  });

  test('HTTP requests are forwarded where RESP clients get MOVED, and a scan finds the keys of all nodes', async () => {
    const names = Array.from({ length: 40 }, (_, at) => `spread:${at}`);
    for (const name of names) assert.equal((await first.put(`/v1/keys/${name}`, '')).outcome, '204');
    const replies = await Promise.all(names.map((name) => resp.command('GET', name)));
    assert.match(JSON.stringify(replies), /MOVED/);
    assert.deepEqual(new Set((await scan('match=spread:*&count=7')).map(({ key }) => key)), new Set(names));
    assert.deepEqual(await scan('match=spread:*&type=hash'), []);
  });

  test('conditional requests compare the ETag', async () => {
    const path = '/v1/keys/conditional';
    const put = async (value: string, headers: Record<string, string>): Promise<number> =>
      (await first.put(path, value, headers)).status;
    const remove = async (tag: string): Promise<number> =>
      (await second.send('DELETE', path, { 'if-match': tag })).status;
    assert.deepEqual([await put('a', { 'if-match': '*' }), await remove('*')], [412, 412]);
    assert.deepEqual([await put('a', { 'if-none-match': '*' }), await put('b', { 'if-none-match': '*' })], [204, 412]);
    const tag = (await second.get(path)).headers.etag ?? '';
    assert.equal((await second.get(path, { 'if-none-match': `"other", W/${tag}` })).outcome, '304');
    assert.equal((await second.get(path, { 'if-none-match': '"other"' })).text, 'a');
    assert.equal((await second.get(path, { 'if-match': '"other"' })).outcome, '412 PRECONDITION');
    for (const other of ['"other"', `W/${tag}`]) assert.equal(await put('b', { 'if-match': other }), 412);
    assert.equal(await put('b', { 'if-match': tag.slice(1, -1) }), 400);
    assert.equal(await put('b', { 'if-none-match': tag }), 412);
    assert.deepEqual([await put('b', { 'if-match': tag }), await put('c', { 'if-match': tag })], [204, 412]);
    assert.deepEqual([await remove(tag), await remove('*')], [412, 204]);
  });

  test('concurrent conditional increments lose no update', async () => {
    await first.put('/v1/keys/counter', '0');
    const increment = async (client: HttpClient): Promise<void> => {
      for (let done = 0; done < 10;) {
        const { text, headers } = await client.get('/v1/keys/counter');
        const put = await client.put('/v1/keys/counter', String(Number(text) + 1), { 'if-match': headers.etag ?? '' });
        assert.match(put.outcome, /^(204|412)/);
        if (put.status === 204) done += 1;
      }
    };
    await Promise.all([increment(first), increment(second)]);
    assert.equal((await first.get('/v1/keys/counter')).text, '20');
  });

  test('parameters apply to their own request only, and invalid ones are rejected', async () => {
    assert.equal((await first.put('/v1/keys/scoped?db=1&ttl=9007199254740991', 'none')).status, 204);
    await first.put('/v1/keys/scoped?db=1&ttl=3600.5&level=all', 'one');
    assert.equal((await first.get('/v1/keys/scoped')).status, 404);
    const leftMs = Number(resultOf(await first.post('/db/1', ['PTTL', 'scoped'])));
    assert.ok(leftMs > 3_000_000 && leftMs <= 3_601_500, String(leftMs));
    assert.equal((await first.put('/v1/keys/scoped?level=9', 'x')).outcome, '422 LEVEL');
    assert.equal((await first.put('/v1/keys/scoped', 'x')).outcome, '204');
    for (const query of ['tll=1', 'ttl=0', 'ttl=', 'ttl=0x10', 'db=16', 'db=1&db=2', 'level=most', 'encoding=hex']) {
      assert.equal((await first.put(`/v1/keys/scoped?${query}`, 'x')).outcome, '400 ERR', query);
    }
    for (const path of ['100%', '%zz', '%2e%2e']) {
      assert.equal((await first.get(`/v1/keys/${path}`)).outcome, '400 ERR', path);
    }
    assert.equal((await first.get('/v1/keys/a*b?encoding=base64url')).outcome, '422 MISMATCH');
    assert.equal((await first.get('/v1/keys/a/../scoped')).outcome, '404 NOTFOUND');
    const posted = await first.post('/v1/keys/scoped', []);
    assert.deepEqual([posted.outcome, posted.headers.allow], ['405 METHOD', 'GET, PUT, DELETE, HEAD']);
    await first.post('/', ['LPUSH', 'a-list', 1]);
    assert.equal((await first.get('/v1/keys/a-list')).outcome, '409 WRONGTYPE');
  });

  test('siblings are read with their context, and replaced by a write that carries it', async () => {
    const read = async (): Promise<{ context: string; values: string[] }> =>
      (await second.get('/v1/keys/cart/siblings?db=2')).json as { context: string; values: string[] };
    const empty = await read();
    assert.deepEqual(empty.values, []);
    for (const item of ['milk', 'eggs']) await first.put(`/v1/keys/cart?db=2&context=${empty.context}`, item);
    const both = await read();
    assert.deepEqual(both.values.map(atob).sort(), ['eggs', 'milk']);
    await first.put(`/v1/keys/cart?db=2&context=${both.context}`, 'eggs, milk');
    assert.deepEqual((await read()).values.map(atob), ['eggs, milk']);
  });

  test('keys and values with unsafe bytes round-trip unchanged, and never appear in a response header', async () => {
    for (const key of HOSTILE) {
      const path = `/v1/keys/${key.toString('base64url') || '='}?db=3&encoding=base64url`;
      assert.equal((await first.put(path, key, { 'content-type': 'text/html' })).outcome, '204', path);
    }
    const values: Buffer[] = [];
    for (const { key, path } of await scan('db=3')) {
      assert.match(path, /^[\w/%.~:@?&=-]+$/);
      // `fetch` normalizes its URL as browsers do.
      const response = await fetch(urlOf(2) + path, { headers: { accept: 'text/html' } });
      const value = Buffer.from(await response.arrayBuffer());
      const {
        date: _date,
        etag,
        'content-length': _length,
        'keep-alive': _idle,
        ...fixed
      } = Object.fromEntries(response.headers);
      assert.match(etag ?? '', /^"[\da-f]{16}"$/, path);
      assert.deepEqual(fixed, {
        'cache-control': 'no-store',
        connection: 'keep-alive',
        'content-type': 'application/octet-stream',
        'cross-origin-resource-policy': 'same-origin',
        'x-content-type-options': 'nosniff',
      });
      assert.equal(key, value.toString());
      values.push(value);
    }
    const sorted = (list: readonly Buffer[]): string[] => list.map((one) => one.toString('hex')).sort();
    assert.deepEqual(sorted(values), sorted(HOSTILE));
    assert.equal((await first.get('/v1/keys/..?db=3')).text, '..');
    assert.equal((await scan('db=3&match=%FF%FE*')).length, 1);
    const refused = await first.post('/', ['<script>\r\nSet-Cookie: a=b']);
    assert.deepEqual([refused.outcome, refused.headers['set-cookie']], ['400 ERR', undefined]);
  });

  test("commands have the request and reply forms of Upstash's API", async () => {
    const big = await first.send('POST', '/', {}, '["INCRBY", "big", 9223372036854775807]');
    assert.equal(big.text, '{"result":9223372036854775807}');
    const batch = [['SET', 'flag', true], ['GET', 'flag'], ['INCR', 'flag'], ['MGET', 'nothing'], ['POST'], ['PING']];
    const replies = (await first.post('/pipeline', batch, { 'upstash-encoding': 'base64' })).json as object[];
    assert.deepEqual(
      replies.map((reply) => ('code' in reply ? reply.code : reply)),
      [{ result: 'OK' }, { result: btoa('true') }, 'ERR', { result: [null] }, 'ERR', { result: btoa('PONG') }],
    );
    for (const path of ['/pipeline', '/multi-exec']) assert.deepEqual((await first.post(path, [])).json, []);
  });

  test('a transaction with a rejected command writes nothing, and says why', async () => {
    const aborted = await first.post('/db/1/multi-exec', [
      ['SET', 'half', 1],
      ['SET', 'half'],
    ]);
    assert.match(aborted.text, /wrong number of arguments/);
    // Database 2 keeps siblings, so its commands cannot cross slots.
    const increments = ['x', 'y'].map((key) => ['INCR', key]);
    assert.equal((await first.post('/db/2/multi-exec', increments)).outcome, '400 CROSSSLOT');
    assert.equal((await first.get('/v1/keys/half?db=1')).status, 404);
  });

  test('a command that changes connection state fails its whole request', async () => {
    const commands = ['select 1', 'MULTI', 'WATCH k', 'SUBSCRIBE c', 'MONITOR', 'HELLO 3', 'Client Reply OFF', 'QUIT'];
    for (const command of commands) {
      const answer = await first.post('/pipeline', [['SET', 'unwritten', 1], command.split(' ')]);
      assert.match(answer.text, /needs a RESP connection/, command);
    }
    assert.equal((await first.get('/v1/keys/unwritten')).status, 404);
    assert.match(replyToText(await resp.command('CLIENT', 'LIST')), / lib-name=http /);
  });

  test('a blocking command waits for a write through another node', async () => {
    const popped = first.post('/', ['BLPOP', 'jobs', 0]);
    await second.post('/', ['RPUSH', 'jobs', 'resize']);
    assert.deepEqual(resultOf(await popped), ['jobs', 'resize']);
  });

  for (const responseEncoding of [false, 'base64'] as const) {
    test(`@upstash/redis works with the response encoding ${responseEncoding}`, async () => {
      const redis = new Redis({ url: urlOf(3), token: 'any', responseEncoding, retry: { retries: 0 } });
      const key = (name: string): string => `{${responseEncoding}}${name}`;
      const user = { name: 'Zoë 😀', tags: ['a'], age: 41 };
      assert.equal(await redis.set(key('user'), user, { ex: 600 }), 'OK');
      assert.deepEqual(await Promise.all([redis.get(key('user')), redis.get(key('none'))]), [user, null]);
      await redis.hset(key('hash'), { status: 'OK', count: 2 });
      assert.deepEqual(await redis.hgetall(key('hash')), { status: 'OK', count: 2 });
      await redis.zadd(key('scores'), { score: 1.5, member: 'a' });
      assert.deepEqual(await redis.zrange(key('scores'), 0, -1, { withScores: true }), ['a', 1.5]);
      await redis.xadd(key('events'), '1-1', { kind: 'login' });
      assert.deepEqual(await redis.xrange(key('events'), '-', '+'), { '1-1': { kind: 'login' } });
      assert.deepEqual(await redis.multi().set(key('n'), 1).incr(key('n')).type(key('n')).exec(), ['OK', 2, 'string']);
      assert.deepEqual(await redis.pipeline().incr(key('n')).ping().exec(), [3, 'PONG']);
      const script = redis.createScript("return {redis.call('SET', KEYS[1], ARGV[1]), ARGV[1]}");
      assert.deepEqual(await script.exec([key('n')], ['x']), ['OK', 'x']);
      await assert.rejects(redis.lpush(key('n'), 1), /WRONGTYPE/);
    });
  }

  for (const [name, limiter] of Object.entries({
    'fixed window': Ratelimit.fixedWindow(3, '36500 d'),
    'sliding window': Ratelimit.slidingWindow(3, '36500 d'),
    'token bucket': Ratelimit.tokenBucket(3, '36500 d', 3),
  })) {
    test(`@upstash/ratelimit's ${name} enforces one limit across nodes, and can be reset`, async () => {
      const onNode = (node: number): Ratelimit => {
        const redis = new Redis({ url: `${urlOf(node)}/db/1`, token: 'any' });
        return new Ratelimit({ redis, limiter, prefix: name, ephemeralCache: false, timeout: 0 });
      };
      const allowed: boolean[] = [];
      for (const node of [1, 2, 3, 4]) allowed.push((await onNode(node).limit('visitor')).success);
      assert.deepEqual(allowed, [true, true, true, false]);
      assert.equal((await onNode(1).getRemaining('visitor')).remaining, 0);
      await onNode(2).resetUsedTokens('visitor');
      assert.equal((await onNode(3).getRemaining('visitor')).remaining, 3);
    });
  }

  test('every example of the OpenAPI document succeeds as a request', async () => {
    const document = (await first.get('/openapi.json')).json as ApiDocument;
    assert.equal(document.openapi, '3.1.0');
    const operations = operationsOf(document);
    assert.equal(operations.length, 13);
    await first.post('/db/1', ['TORC.FEED', 'START']);
    for (const { method, path, parameters = [], requestBody, responses } of operations) {
      const examples = (place: Parameter['in']): [string, string][] =>
        parameters
          .filter((one) => one.in === place && one.schema.example !== undefined)
          .map(({ name, schema }) => [name, String(schema.example)]);
      const filled = examples('path').reduce((text, [name, value]) => text.replace(`{${name}}`, value), path);
      const [{ example } = { example: undefined }] = Object.values(requestBody?.content ?? {});
      const body = typeof example === 'string' ? example : JSON.stringify(example);
      await first.put('/v1/keys/greeting?db=1', 'hi');
      const url = `${filled}?${new URLSearchParams(examples('query')).toString()}`;
      // The body of this stream never ends.
      const verb = path === '/v1/changes' ? 'HEAD' : method;
      const { status, text } = await first.send(verb, url, Object.fromEntries(examples('header')), body);
      assert.ok(
        status < 300 && status in responses && !text.includes('"error"'),
        `${method} ${url}: ${status} ${text}`,
      );
    }
  });

  test('a proxy may not compress a stream of events', async () => {
    await first.post('/db/1', ['TORC.FEED', 'START']);
    const { status, headers } = await first.send('HEAD', '/v1/changes?db=1&cursor=');
    assert.deepEqual([status, headers['cache-control']], [200, 'no-store, no-transform']);
  });

  test('without a majority, a strict read gets 503 with Retry-After', async () => {
    await Promise.all([2, 3, 4].map((node) => ring.node(node).kill()));
    const { status, headers } = await first.get('/v1/keys/counter?level=strict');
    assert.deepEqual([status, headers['retry-after']], [503, '1']);
  });
});

function resultOf({ json }: HttpAnswer): unknown {
  return (json as { result: unknown }).result;
}
