/** The change feed through the CLI and through server-sent events, and after the restore of a checkpoint. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync, chownSync, lstatSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import process from 'node:process';
import { Readable } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { HttpClient, httpPortOf } from '@torc/testkit/clients/http-client';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { chromiumMissing, launchChromium } from '@torc/testkit/processes/chromium';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { metricValueOf, scrape } from '@torc/testkit/processes/metrics';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { until } from '@torc/testkit/until';
import { connect } from 'torc/client';
import { documentedCodeBlocks } from '../manual/code-blocks.ts';

const LIMIT_MS = 60_000;
const RELEASE = installEarlierRelease('c59b188f');

async function start(t: TestContext, ...flags: string[]) {
  const [node, place] = [await TorcProcess.start(...flags), new TorcShellSandbox()];
  t.after(() => Promise.all([node.remove(), place.remove()]));
  const ask = async (...words: string[]): Promise<string> => {
    using client = await RawRespClient.connect(node.port);
    return replyToText(await client.command(...words));
  };
  return { node, place, ask, sh: (line: string) => place.sh(line, node.port) };
}

async function firstEvent(port: number, query: string): Promise<string> {
  const { body } = await fetch(`http://127.0.0.1:${port}/v1/changes?${query}`);
  for await (const text of body?.pipeThrough(new TextDecoderStream()) ?? []) return text;
  return assert.fail('the stream is empty');
}

test('torc changes continues from its cursor file, and torc db and the metrics show the feed', async (t) => {
  const { node, place, ask, sh } = await start(t, '--metrics-port', '0');
  const changes = 'torc changes --prefix k --cursor-file cursor --no-follow';
  const refused = await sh(changes);
  assert.deepEqual([refused.code, refused.text], [1, '']);
  assert.match(refused.err, /NOFEED .* torc db feed/);
  await ask('SET', 'k1', 'v');
  assert.match((await sh('torc db feed 0 --keep 2h')).text, /DB +FEED +KEEP.*\n +0 +on +2 h/);
  const listing = '{"event":"listing-begin"}\n{"event":"write","key":"k1"}\n{"event":"listing-end"}\n';
  assert.equal((await sh(changes)).text, listing);
  await ask('MSET', 'k\n2', 'v', 'other', 'v');
  await ask('DEL', 'k1');
  assert.equal((await sh(changes)).text, '{"event":"write","key":"k\\n2"}\n{"event":"delete","key":"k1"}\n');
  await sh(String.raw`printf '\357\273\277%s\r\n\r\n' "$(cat cursor)" > edited && mv edited cursor`);
  assert.deepEqual(await sh(changes).then(({ code, text }) => [code, text]), [0, '']);
  await until('the feed is measured', LIMIT_MS, async () =>
    metricValueOf(await scrape(node), 'torc_feed_bytes{db="0"}'),
  );

  writeFileSync(join(place.folder, 'cursor'), 'nonsense');
  assert.match((await sh(changes)).err, /invalid cursor/);
  assert.match((await sh('torc changes --cursor-file missing/cursor')).err, /cannot write the cursor file/);
  assert.equal((await sh('torc db unfeed 0')).code, 0);
  assert.match(await ask('TORC.FEED', 'CURSOR'), /NOFEED/);
});

test('torc changes keeps the link, mode and owner of its cursor file, and lists again for another prefix', async (t) => {
  const { place, ask, sh } = await start(t);
  await ask('TORC.FEED', 'START');
  await ask('MSET', 'shop:eu:1', 'v', 'shop:us:1', 'v');
  const changes = (prefix: string) => sh(`torc changes --prefix ${prefix} --cursor-file link --no-follow`);
  await sh('mkdir state && ln -s state/cursor link && echo mine > link.tmp');
  await changes('shop:eu:');
  assert.ok(lstatSync(join(place.folder, 'link')).isSymbolicLink());
  const file = join(place.folder, 'state/cursor');
  chmodSync(file, 0o664);
  if (process.getuid?.() === 0) chownSync(file, 1234, 5678);
  const before = statSync(file);
  assert.match((await changes('shop:')).text, /listing-begin.*shop:us:1.*listing-end/s);
  const { mode, uid, gid } = statSync(file);
  assert.deepEqual([mode, uid, gid], [before.mode, before.uid, before.gid]);
  assert.deepEqual([(await changes('shop:')).text, (await sh('cat link.tmp; ls state')).text], ['', 'mine\ncursor\n']);
});

test('idle readers send no commands, and leave none waiting', async (t) => {
  const { node, ask } = await start(t, '--http-port', '0');
  await ask('TORC.FEED', 'START');
  const figure = async (section: string, name: RegExp) => Number(name.exec(await ask('INFO', section))?.[1]);
  const blocked = (count: number) =>
    until(`${count} readers wait`, 5000, async () => (await figure('clients', /blocked_clients:(\d+)/)) === count);
  const reads = () => figure('commandstats', /torc.feed\|read:calls=(\d+)/);
  const leaving = new AbortController();
  const { signal } = leaving;
  t.after(() => leaving.abort());
  await using store = await connect(`redis://127.0.0.1:${node.port}`);
  const loop = Readable.from(store.changes({ signal })).toArray();
  const stream = await fetch(`http://127.0.0.1:${httpPortOf(node)}/v1/changes`, { signal });
  await blocked(2);
  const before = await reads();
  await setTimeout(1000);
  assert.equal(await reads(), before);
  leaving.abort();
  await Promise.all([loop, assert.rejects(stream.text()), blocked(0)]);
});

test('a listing may outlast the retention, but a reader whose single pages do gets an error', async (t) => {
  const { node } = await start(t);
  await using store = await connect(`redis://127.0.0.1:${node.port}`);
  const view = store.json<number>('k');
  await view.putMany(Array.from({ length: 8000 }, (_, n) => [String(n), n]));
  await store.startFeed({ keepSeconds: 2 });
  const copy = new Map<string, number | undefined>();
  let [listings, writes] = [0, 0];
  for await (const page of view.changes()) {
    assert.ok((listings += Number(page.beginsListing)) === 1, 'the listing starts again');
    for (const [id, value] of page.changes) copy.set(id, value);
    if (page.isCurrent) break;
    if (page.cursor !== undefined) continue;
    await view.put(String((writes += 1)), -writes);
    await setTimeout(300);
  }
  assert.ok(writes * 300 > 2200, 'the listing must outlast the retention');
  assert.deepEqual(copy, new Map((await Readable.from(view.entries()).toArray()) as [string, number][]));

  await store.startFeed({ keepSeconds: 1 });
  const reported: string[] = [];
  const slowly = async (): Promise<void> => {
    for await (const page of view.changes({ onRetry: ({ code }) => reported.push(code) })) {
      if (!page.beginsListing) continue;
      assert.ok((listings += 1) < 6, 'the listing starts again without end');
      const present = String(await store.command(['TORC.FEED', 'CURSOR']));
      await view.put('0', listings);
      await until('the change is trimmed', LIMIT_MS, () =>
        store.command(['TORC.FEED', 'READ', present]).then(
          () => false,
          () => true,
        ),
      );
    }
  };
  await assert.rejects(slowly(), { code: 'resync', message: /listed 3 times.*no longer has the changes.*--keep/ });
  assert.deepEqual(reported, ['resync', 'resync']);
});

test('a reader follows a node of 0.6, and waits after its upgrade', { skip: RELEASE.missing }, async () => {
  await using node = await TorcProcess.beginRelease(RELEASE.checkout, '--port', String(await freePorts(1)));
  await node.ready();
  await using store = await connect(`redis://127.0.0.1:${node.port}`);
  await store.startFeed();
  const view = store.json<number>('k');
  const seen: unknown[] = [];
  const loop = (async () => {
    for await (const page of view.changes()) seen.push(...(page.endsListing ? ['listed'] : []), ...page.changes.flat());
  })();
  await until('the listing ends', LIMIT_MS, () => seen.length === 1);
  await view.put('old', 1);
  await until('the change arrives', LIMIT_MS, () => seen.length === 3);
  assert.equal(await node.stop(), 0);
  await node.upgrade();
  await until('the reader waits', LIMIT_MS, async () =>
    String(await store.command(['INFO', 'clients'])).includes('blocked_clients:1'),
  );
  await view.put('new', 2);
  await until('the change arrives', LIMIT_MS, () => seen.length >= 5);
  await Promise.all([store.close(), loop]);
  assert.deepEqual(seen, ['listed', 'old', 1, 'new', 2]);
});

test('a waiting stream gets no change after its password is removed', async (t) => {
  const { node, ask } = await start(t, '--http-port', '0');
  await ask('TORC.FEED', 'START');
  await ask('ACL', 'SETUSER', 'app', 'on', '>old', '+@all', '~*');
  const headers = { authorization: `Basic ${btoa('app:old')}` };
  const stream = await fetch(`http://127.0.0.1:${httpPortOf(node)}/v1/changes`, { headers });
  await until('the stream waits', LIMIT_MS, async () => (await ask('INFO', 'clients')).includes('blocked_clients:1'));
  await ask('ACL', 'SETUSER', 'app', '<old', '>new');
  await ask('SET', 'secret', 'v');
  assert.match(await stream.text(), /"changes":\[\],"current":true}\n\nevent: failure\n.*NOAUTH/);
});

test('a restored checkpoint refuses the cursors from before it', async (t) => {
  const { node, ask } = await start(t);
  await ask('TORC.FEED', 'START');
  const cursor = await ask('TORC.FEED', 'CURSOR');
  await ask('SAVE');
  const [saved = ''] = readdirSync(join(node.folder, 'checkpoints'));
  await node.stop();
  await node.restart();
  assert.doesNotMatch(await ask('TORC.FEED', 'READ', cursor), /RESYNC/);
  await using restored = await TorcProcess.startOn(join(node.folder, 'checkpoints', saved));
  using client = await RawRespClient.connect(restored.port);
  assert.match(replyToText(await client.command('TORC.FEED', 'READ', cursor)), /RESYNC/);
});

test("a browser's EventSource resumes after a restart, and gets keys as text", { skip: chromiumMissing }, async (t) => {
  const [port = 0] = await freePorts(1);
  const { node, ask } = await start(t, '--http-port', String(port));
  using http = new HttpClient(httpPortOf(node));
  assert.equal((await http.get('/v1/changes')).outcome, '409 NOFEED');
  await ask('TORC.FEED', 'START');
  assert.equal((await http.get('/v1/changes?cursor=nonsense')).outcome, '400 ERR');
  const narrow = /^id: (.*)/m.exec(await firstEvent(port, 'prefix=shop:eu:'))?.[1];
  assert.match(await firstEvent(port, `prefix=shop:eu:&cursor=${narrow}`), /^event: changes/);
  assert.match(await firstEvent(port, `prefix=shop:&cursor=${narrow}`), /^event: resync/);

  await using browser = await launchChromium();
  const page = await browser.newPage();
  await page.goto(`http://127.0.0.1:${port}/`);
  await page.evaluate(`
    globalThis.seen = [];
    const source = new EventSource('/v1/changes?prefix=k');
    for (const name of ['resync', 'failure']) source.addEventListener(name, () => seen.push(name));
    source.addEventListener('changes', ({ data }) => seen.push(...JSON.parse(data).changes.map(({ key }) => key)));
  `);
  const seen: string[] = [];
  const expect = async (next: string): Promise<void> => {
    seen.push(next);
    await until(next, LIMIT_MS, async () => Number(await page.evaluate('seen.length')) >= seen.length);
    assert.deepEqual(await page.evaluate('seen'), seen);
  };
  await expect('resync');
  const hostile = 'k\n\nevent: failure\rdata: <script>é';
  await ask('MSET', hostile, 'v', 'other', 'v');
  await expect(hostile);
  assert.equal(await node.stop(), 0);
  await node.restart();
  await ask('SET', 'k while away', 'v');
  await expect('k while away');
  await ask('TORC.FEED', 'STOP');
  await expect('failure');
});

test("the manual's loop for browsers survives a proxy's 502 and a failed listing", {
  skip: chromiumMissing,
}, async (t) => {
  const [port = 0, proxyPort = 0] = await freePorts(2);
  const { node, ask } = await start(t, '--http-port', String(port));
  await ask('TORC.FEED', 'START');
  let refusals = 0;
  const proxy = createServer(({ url: path, headers }, outgoing) => {
    const upstream = request({ host: '127.0.0.1', port, path, headers }, (answer) => {
      // As compressing middleware does, hold back a body that may be transformed.
      const isHeld = path?.startsWith('/v1/changes') && !answer.headers['cache-control']?.includes('no-transform');
      if (!isHeld)
        answer.on('error', () => outgoing.destroy()).pipe(outgoing.writeHead(answer.statusCode ?? 0, answer.headers));
    });
    upstream.on('error', () => outgoing.writeHead(502).end(String((refusals += 1)))).end();
    outgoing.on('close', () => upstream.destroy());
  }).listen(proxyPort, '127.0.0.1');
  t.after(() => proxy.close().closeAllConnections());
  await once(proxy, 'listening');

  await using browser = await launchChromium();
  const page = await browser.newPage();
  await page.goto(`http://127.0.0.1:${proxyPort}/v1/keys`);
  const block = documentedCodeBlocks().find(
    ({ page, language }) => page.endsWith('using/change-feed.md') && language === 'js',
  );
  await page.evaluate(`
    globalThis.seen = [];
    ${block?.lines.join('\n')}
    const list = () => { if (seen.push('list') === 1) throw new Error('the first listing fails'); };
    void follow('a b', list, (changes) => seen.push(...changes.map(({ key }) => key)));
  `);
  const expect = async (...seen: string[]): Promise<void> => {
    await until(seen.join(), LIMIT_MS, async () => Number(await page.evaluate('seen.length')) >= seen.length);
    assert.deepEqual(await page.evaluate('seen'), seen);
  };
  await expect('list', 'list');
  await ask('SET', 'a b1', 'v');
  await expect('list', 'list', 'a b1');
  assert.equal(await node.stop(), 0);
  await until('the proxy answers 502 twice', LIMIT_MS, () => refusals >= 2);
  await node.restart();
  await ask('SET', 'a b2', 'v');
  await expect('list', 'list', 'a b1', 'a b2');
});
