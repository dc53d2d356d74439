/** The routes of the live page on a standalone node, without a browser: files, paging, limits and users' rights. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { KeyListPage, KeyContentsPage } from '@torc/dashboard/model';
import { DashboardFeedClient, dashboardUrlOf } from '@torc/testkit/clients/dashboard-feed';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { until } from '@torc/testkit/until';
import { MAX_STATUS_PAGE_VIEWERS } from '@torc/server/http/page/event-stream';
import { SAMPLE_INTERVAL_MS } from '@torc/server/http/page/load-history';

describe('the routes of the live page', { timeout: 300_000 }, () => {
  let node: TorcProcess;
  let client: RawRespClient;
  let url = '';
  let readyMs = 0;

  before(async () => {
    node = await TorcProcess.start('--http-port', '0');
    client = await RawRespClient.connect(node.port);
    url = dashboardUrlOf(node);
    await client.command('PING');
    readyMs = Date.now();
  });
  after(() => node.remove());

  function post(path: string, body: object, token = 'default:'): Promise<Response> {
    const headers = { authorization: `Bearer ${token}` };
    return fetch(`${url}page/${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify({ db: 0, cursor: null, ...body }),
    });
  }

  async function allPages<Page extends KeyListPage | KeyContentsPage>(
    path: string,
    body: object,
    token?: string,
  ): Promise<Page[]> {
    const pages: Page[] = [];
    do {
      const response = await post(path, { ...body, cursor: pages.at(-1)?.cursor ?? null }, token);
      assert.equal(response.status, 200);
      pages.push((await response.json()) as Page);
    } while (pages.at(-1)?.cursor !== null);
    return pages;
  }

  test('static files have a strict content security policy and their licences, and are revalidated', async () => {
    const page = await fetch(url);
    assert.match(page.headers.get('content-security-policy') ?? '', /^default-src 'none'; (?!.*(unsafe|\*))/);
    assert.match(await page.text(), /<title>Torc/);
    const script = await fetch(`${url}page/main.js`);
    assert.match(await script.text(), /includes preact:.*Permission is hereby.*includes uplot:.*Permission is hereby/s);
    const headers = { 'if-none-match': script.headers.get('etag') ?? '' };
    assert.equal((await fetch(`${url}page/main.js`, { headers })).status, 304);
    assert.equal((await fetch(`${url}page/style.css`, { headers })).status, 200);
  });

  test('paging through a collection of any type returns each element exactly once', async () => {
    // More elements than a compact collection has, because that comes in one page.
    const names = Array.from({ length: 520 }, (_, at) => `e${at + 100}`);
    await client.command('HSET', 'all:hash', ...names.flatMap((name) => [name, 'v']));
    await client.command('SADD', 'all:set', ...names);
    await client.command('RPUSH', 'all:list', ...names);
    await client.command('ZADD', 'all:zset', ...names.flatMap((name) => ['1.5', name]));
    await Promise.all(names.map((name, at) => client.command('XADD', 'all:stream', `${at + 1}-0`, name, 'v')));
    const lastRows = {
      hash: ['e319', 'v'],
      set: ['e319'],
      list: ['219', 'e319'],
      zset: ['219', 'e319', '1.5'],
      stream: ['220-0', 'e319: v'],
    };
    for (const [type, lastRow] of Object.entries(lastRows)) {
      const pages = await allPages<KeyContentsPage>('value', { key: `all:${type}` });
      const rows = pages.flatMap((page) => page.rows);
      assert.ok(Math.max(...pages.map((page) => page.rows.length)) < 100, type);
      assert.deepEqual([pages[0]?.type, pages[0]?.length], [type, 520]);
      assert.deepEqual(rows.map((row) => /e\d+/.exec(row.join())?.[0] ?? '').sort(), names, type);
      assert.deepEqual(
        rows.find((row) => row.join().includes('e319')),
        lastRow,
      );
    }
  });

  test('a hash of 512 fields, the most for the compact encoding, is returned in one page', async () => {
    const fields = Array.from({ length: 512 }, (_, at) => String(at).padEnd(64, 'x'));
    await client.command('HSET', 'compact:hash', ...fields.flatMap((field) => [field, field]));
    const pages = await allPages<KeyContentsPage>('value', { key: 'compact:hash' });
    assert.deepEqual(
      pages.map(({ rows }) => rows.length),
      [512],
    );
  });

  test('keys are listed by pattern, type and database, with their expiry and size', async () => {
    const names = Array.from({ length: 90 }, (_, at) => `many:${at + 10}`);
    await Promise.all(names.map((name) => client.command('SET', name, 'x'.repeat(1000), 'EX', '3600')));
    const list = async (query: object): Promise<KeyListPage['keys']> =>
      (await allPages<KeyListPage>('keys', { pattern: 'many:*', type: null, ...query })).flatMap(({ keys }) => keys);
    const keys = await list({});
    assert.deepEqual(keys.map(({ key }) => key).sort(), names);
    assert.ok(
      keys.every(({ type, ttlMs, sizeBytes }) => type === 'string' && Number(ttlMs) > 0 && Number(sizeBytes) > 1000),
    );
    assert.deepEqual([await list({ type: 'hash' }), await list({ db: 1 })], [[], []]);
  });

  test('a long string is truncated at a character boundary, and invalid queries are rejected', async () => {
    await client.command('SET', 'long', '€'.repeat(10_000));
    const [page] = await allPages<KeyContentsPage>('value', { key: 'long' });
    assert.deepEqual(page?.rows, [[`${'€'.repeat(5461)}… (13,617 more bytes)`]]);
    assert.equal((await allPages<KeyContentsPage>('value', { key: 'absent' }))[0]?.type, 'none');
    for (const body of [{}, { key: 1 }, { key: 'long', db: 99 }, { key: 'long', cursor: 'x' }]) {
      assert.equal((await post('value', body)).status, 400, JSON.stringify(body));
    }
  });

  test('a prefix is literal text, even with quotes or wildcards', async () => {
    const names = [String.raw`App\Models`, 'arr[0]', 'q?=*', '"quoted"', 'é['];
    await client.command('MSET', ...[...names, 'quoted', 'qx=1'].flatMap((name) => [`${name}.`, 'v']));
    for (const pattern of names) {
      const pages = await allPages<KeyListPage>('keys', { pattern, isPrefix: true, type: null });
      const shown = pattern === '"quoted"' ? String.raw`"\"quoted\"."` : `${pattern}.`;
      assert.deepEqual(
        pages.flatMap(({ keys }) => keys.map(({ key }) => key)),
        [shown],
      );
    }
  });

  test('line ends and joiners are text in elements too, and where a value is cut', async () => {
    const texts = [
      '{\r\n"a":1}',
      '👨‍👩‍👧 ❤️‍🔥 👩🏽‍💻',
      '🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}',
      'می\u200cخواهم',
    ];
    const cut = ['x'.repeat(505), `[${'x'.repeat(510)}`];
    await client.command('RPUSH', 'texts', ...texts, `${cut[0]}👩‍💻`, `${cut[1]}\r\n`, 'ad\u200dmin', 'a\r\n');
    const [page] = await allPages<KeyContentsPage>('value', { key: 'texts' });
    assert.deepEqual(
      page?.rows.map(([, text]) => text),
      [
        ...texts,
        `${cut[0]}👩… (7 more bytes)`,
        `${cut[1]}… (2 more bytes)`,
        String.raw`"ad\xe2\x80\x8dmin"`,
        String.raw`"a\r\n"`,
      ],
    );
  });

  test('a colon in a user name is sent as %3A, and a user is offered only its own databases', async () => {
    await client.command('ACL', 'SETUSER', 'a:%b', 'on', '>p:w', '~a*', '+@all', '-select', '+select|2');
    await client.command('ACL', 'SETUSER', 'c%3Ad', 'on', '>pw');
    await client.command('ACL', 'LOG', 'RESET');
    using encoded = await DashboardFeedClient.open(url, 'a%3A%25b:p:w');
    using literal = await DashboardFeedClient.open(url, 'c%3Ad:pw');
    const events = await Promise.all(
      [encoded, literal].map((feed) => until('an event', 60_000, () => feed.updates[0])),
    );
    assert.deepEqual(
      events.map(({ user, databases, mayScan }) => [user, databases, mayScan]),
      [
        ['a:%b', [0, 2], true],
        ['c%3Ad', [], false],
      ],
    );
    assert.equal((await post('replicas', { key: 'b', cursor: undefined }, 'a%3A%25b:p:w')).status, 403);
    assert.deepEqual(await client.command('ACL', 'LOG'), []);
  });

  test('history is recorded before the page is first opened', async () => {
    await until('the second sample is due', 60_000, () => Date.now() > readyMs + SAMPLE_INTERVAL_MS);
    using feed = await DashboardFeedClient.open(url);
    const { samples } = await until('an update', 60_000, () => feed.updates[0]);
    assert.ok(samples.length > 1 && samples.every(({ memoryBytes }) => memoryBytes > 0));
  });

  test('the feed has the databases, the free disk, the budgets and their changes, hits and clients', async (context) => {
    using feed = await DashboardFeedClient.open(url);
    await feed.next('a first snapshot', ({ budgets }) => budgets.length === 0);
    await client.command('COPY', 'long', 'copy', 'DB', '7');
    await client.command('CONFIG', 'SET', 'maxmemory', '1gb', 'maxmemory-policy', 'allkeys-lru');
    context.after(() => client.command('CONFIG', 'SET', 'maxmemory', '0', 'maxmemory-policy', 'noeviction'));
    await client.command('MGET', 'long', 'absent');
    const { budgets, databases, marks, nodes } = await feed.next('the live data', (one) =>
      Boolean(one.budgets[0]?.liveBytes),
    );
    assert.deepEqual(
      budgets.map(({ db, maxBytes, policy }) => [db, maxBytes, policy]),
      [[null, 2 ** 30, 'allkeys-lru']],
    );
    assert.deepEqual(
      databases?.map(({ db, layout }) => `${db} ${layout}`),
      ['0 unsharded', '7 unsharded'],
    );
    assert.equal(databases[1]?.keys, 1);
    assert.deepEqual(
      marks.map(({ text }) => text),
      ['maxmemory changed to 1.0 GiB, allkeys-lru'],
    );
    assert.ok(Number(nodes[0]?.freeDiskBytes) > 0 && Number(nodes[0]?.load?.clients) >= 1);
    assert.ok(Number(databases[1]?.liveBytes) >= 30_000);
    await until('hits and misses', 60_000, () =>
      feed.updates.flatMap(({ samples }) => samples).find((one) => one.hitsPerSecond > 0 && one.missesPerSecond > 0),
    );
  });

  test('evictions are charted', async () => {
    await using cache = await TorcProcess.start(
      '--http-port',
      '0',
      '--maxmemory',
      '1mb',
      '--maxmemory-policy',
      'allkeys-lru',
    );
    using writer = await RawRespClient.connect(cache.port);
    using feed = await DashboardFeedClient.open(dashboardUrlOf(cache));
    await feed.next('a first snapshot');
    for (let key = 0; key < 300; key += 1) await writer.command('SET', String(key), 'x'.repeat(10_000));
    await until('a sample with evictions', 60_000, () =>
      feed.updates.flatMap(({ samples }) => samples).find(({ evictionsPerSecond }) => evictionsPerSecond > 0),
    );
  });

  test("errors are listed by code and command, without the text of a script's error", async () => {
    using feed = await DashboardFeedClient.open(url);
    await feed.next('a first snapshot');
    await client.command('LPUSH', 'long', 'x');
    await client.command('EVAL', 'return {err = "card-4111 declined"}', '0');
    const { errors, headline } = await feed.next('both', (one) => one.errors.some(({ code }) => code === null));
    const { count, command } = errors.find(({ code }) => code === 'WRONGTYPE') ?? {};
    assert.deepEqual([count, command], [1, 'LPUSH']);
    assert.match(headline.advice, /clients got .*WRONGTYPE.* errors in the last minute/);
    assert.doesNotMatch(JSON.stringify(errors), /card/);
  });

  test('unknown commands and subcommands are named, without their arguments', async () => {
    using feed = await DashboardFeedClient.open(url);
    for (const line of ['ts.add key', 'pa55word', 'CLIENT NOSUCH x']) await client.command(...line.split(' '));
    const { unknownCommands } = await feed.next('the last', (one) => one.unknownCommands?.[0] === 'CLIENT NOSUCH');
    assert.deepEqual(unknownCommands, ['CLIENT NOSUCH', 'TS.ADD']);
  });

  test("the page's own reads, and the probes of client libraries, are not shown as activity", async () => {
    await using quiet = await TorcProcess.start('--http-port', '0');
    using library = await RawRespClient.connect(quiet.port);
    using feed = await DashboardFeedClient.open(dashboardUrlOf(quiet));
    await feed.next('a first snapshot');
    const body = JSON.stringify({ db: 0, key: 'viewed', cursor: null });
    for (let n = 0; n < 20; n += 1)
      assert.ok((await fetch(`${dashboardUrlOf(quiet)}page/value`, { method: 'POST', body })).ok);
    const probes = [
      'client maint_notifications on',
      'CLIENT CAPA redirect',
      'CLIENT SETINFO a b',
      'CLUSTER INFO',
      'HELLO 4',
    ];
    for (const line of ['SELECT x', ...probes, 'EVALSHA 0 0']) await library.command(...line.split(' '));
    const shown = await feed.next('the last error', ({ errors }) => errors.some(({ code }) => code === 'NOSCRIPT'));
    const errors = shown.errors.map(({ code, count, command }) => `${count} ${code} ${command}`).sort();
    assert.deepEqual([errors, shown.unknownCommands, shown.hotKeys], [['1 ERR SELECT', '1 NOSCRIPT EVALSHA'], [], []]);
    assert.equal(shown.nodes[0]?.load?.clients, 1);
    const info = ((await library.command('INFO', 'stats')) as Buffer).toString();
    assert.match(info, /^keyspace_misses:0\r$/m);
    assert.match(info, /^total_commands_processed:7\r$/m);
    assert.match(info, /^total_error_replies:7\r$/m);
  });

  test('a restricted user sees only permitted keys, and its event stream ends when access is revoked', async () => {
    await client.command('ACL', 'SETUSER', 'ann', 'on', '>pw', '~ann:*', '+@all');
    await client.command('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
    using all = await DashboardFeedClient.open(url);
    using ann = await DashboardFeedClient.open(url, 'ann:pw');
    await Promise.all(
      Array.from({ length: 600 }, (_, at) => client.command('INCR', at % 2 === 0 ? 'ann:n' : 'secret')),
    );
    await client.command('GET', 'secret');
    const [open, restricted] = await Promise.all(
      [all, ann].map((feed) =>
        feed.next(
          'the slow GET',
          ({ slowCommands }) => slowCommands?.some(({ command }) => command.startsWith('GET')) === true,
        ),
      ),
    );
    assert.ok(open?.hotKeys?.some(({ key }) => key === 'secret'));
    assert.ok(open?.slowCommands?.some(({ command }) => command === 'GET secret'));
    assert.deepEqual(
      restricted?.hotKeys?.map(({ key }) => key),
      ['ann:n'],
    );
    assert.doesNotMatch(JSON.stringify(ann.updates), /secret|many:/);
    assert.equal(restricted?.unknownCommands, null);

    const listed = await allPages<KeyListPage>('keys', { pattern: '*', type: null }, 'ann:pw');
    assert.deepEqual(
      listed.flatMap(({ keys }) => keys.map(({ key }) => key)),
      ['ann:n'],
    );
    assert.equal((await post('value', { key: 'secret' }, 'ann:pw')).status, 403);
    assert.equal((await post('replicas', { key: 'secret', cursor: undefined }, 'ann:pw')).status, 403);
    assert.equal((await post('value', { key: 'ann:n' }, 'ann:wrong')).status, 401);

    await client.command('ACL', 'SETUSER', 'ann', '-@admin');
    await ann.next(
      'no lists',
      ({ hotKeys, slowCommands, autoscaler }) => (hotKeys ?? slowCommands ?? autoscaler) === null,
    );
    await client.command('ACL', 'SETUSER', 'ann', '-torc.db|list');
    await ann.next('no databases', ({ databases }) => databases === null);
    await client.command('ACL', 'SETUSER', 'ann', '-torc.status');
    const bare = await until('no snapshot', 60_000, () => ann.updates.find(({ snapshot }) => snapshot === null));
    assert.deepEqual(bare.samples, []);
    await client.command('ACL', 'DELUSER', 'ann');
    await ann.ended;
  });

  for (const [change, rules] of Object.entries({ 'is disabled': ['off'], 'gets another password': ['<pw', '>new'] })) {
    test(`the feed ends when its user ${change}`, { timeout: 60_000 }, async () => {
      await client.command('ACL', 'SETUSER', 'bob', 'reset', 'on', '>pw', '+@all');
      using feed = await DashboardFeedClient.open(url, 'bob:pw');
      await client.command('ACL', 'SETUSER', 'bob', '>second');
      await feed.next('a snapshot while the password is still valid');
      await client.command('ACL', 'SETUSER', 'bob', ...rules);
      await feed.ended;
      await assert.rejects(DashboardFeedClient.open(url, 'bob:pw'), /^Error: 401 /);
    });
  }

  test('a feed without credentials ends when the default user gets a password', {
    timeout: 60_000,
  }, async (context) => {
    context.after(() => client.command('ACL', 'SETUSER', 'default', 'nopass'));
    using feed = await DashboardFeedClient.open(url);
    await client.command('ACL', 'SETUSER', 'default', '>pw');
    await feed.ended;
    await assert.rejects(DashboardFeedClient.open(url), /^Error: 401 /);
  });

  test('event streams share one status poll, are limited in number, and do not delay shutdown', async () => {
    const open = (): Promise<DashboardFeedClient> =>
      until('a free place', 60_000, () => DashboardFeedClient.open(url).catch(() => undefined));
    const feeds = await Promise.all(Array.from({ length: MAX_STATUS_PAGE_VIEWERS }, open));
    await assert.rejects(DashboardFeedClient.open(url), /^Error: 503 .*pages are open/);
    const [first, second] = feeds as [DashboardFeedClient, DashboardFeedClient];
    const { timeMs } = await first.next('a snapshot');
    await until('the same snapshot', 60_000, () => second.updates.find(({ snapshot }) => snapshot?.timeMs === timeMs));
    first[Symbol.dispose]();
    feeds.push(await open());
    assert.equal(await node.stop(), 0);
    await Promise.all(feeds.map(({ ended }) => ended));
  });
});
