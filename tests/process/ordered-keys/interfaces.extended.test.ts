/** Listings in key order through the CLI, HTTP and the library, and what a node reports about its key index. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { KeyListPage } from '@torc/dashboard/model';
import { dashboardUrlOf } from '@torc/testkit/clients/dashboard-feed';
import { HttpClient, httpPortOf } from '@torc/testkit/clients/http-client';
import { metricValueOf, scrape } from '@torc/testkit/processes/metrics';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { connect } from 'torc/client';
import { collect } from '../library/typed/conformance.ts';

const namesOf = (count: number): string[] => Array.from({ length: count }, (_, n) => `k${String(n).padStart(6, '0')}`);

async function start(t: TestContext, names: readonly string[], ...flags: string[]) {
  const node = await TorcProcess.start('--http-port', '0', '--metrics-port', '0', ...flags);
  const place = new TorcShellSandbox();
  const store = await connect({ url: `redis://127.0.0.1:${node.port}`, timeoutMs: 1000 });
  t.after(() => store.close().then(() => Promise.all([node.remove(), place.remove()])));
  for (let at = 0; at < names.length; at += 1000)
    await store.command(['MSET', ...names.slice(at, at + 1000).flatMap((name) => [name, '1'])], { timeoutMs: 60_000 });
  return { node, store, sh: (line: string) => place.sh(line, node.port) };
}

test('torc scan lists in order, and torc db and the metrics show the index', async (t) => {
  const { node, store, sh } = await start(t, ['b', 'a:3', 'a:10', 'a:2']);
  await store.set('a:set').add('member');
  assert.doesNotMatch((await sh('torc db')).text, /KEY INDEX/);
  for (const [flags, expected] of [
    ['--sorted', 'a:10 a:2 a:3 a:set b'],
    ['--prefix a: --reverse --limit 2', 'a:set a:3'],
    ['--gt a:10 --lte b --type string', 'a:2 a:3 b'],
    ["--sorted --match 'a:?' --limit 1", 'a:2'],
  ])
    assert.equal((await sh(`torc scan ${flags}`)).text.trim().replaceAll('\n', ' '), expected, flags);
  const crossed = await sh('torc scan --gt b --lt a');
  assert.deepEqual([crossed.code, crossed.text], [1, '']);
  assert.match(crossed.err, /bound/);
  assert.match((await sh('torc db')).text, /KEY INDEX.*\n.*complete/);
  assert.equal(metricValueOf(await scrape(node), 'torc_key_index_built_ratio{db="0",state="complete"}'), 1);
});

test('HTTP and the key browser page through a prefix', async (t) => {
  const names = namesOf(60);
  const { node } = await start(t, [...names, 'other']);
  using http = new HttpClient(httpPortOf(node));
  const page = async (query: string) =>
    (await http.get(`/v1/range?prefix=k&${query}`)).json as { keys: { key: string }[]; cursor: string | null };
  const first = await page('reverse=true&limit=50');
  const second = await page(`reverse=true&limit=50&cursor=${first.cursor}`);
  assert.deepEqual([[...first.keys, ...second.keys].map(({ key }) => key), second.cursor], [names.toReversed(), null]);
  assert.deepEqual((await page('gt=k000001&lte=k000002')).keys, [{ key: 'k000002', path: '/v1/keys/k000002' }]);
  for (const query of [`cursor=${first.cursor}`, 'gt=k2&lt=k1', 'gt=other', 'limit=0'])
    assert.match((await http.get(`/v1/range?prefix=k&${query}`)).outcome, /^(400|422) /, query);

  const browsed: string[] = [];
  for (let cursor: string | null = null; cursor !== null || browsed.length === 0;) {
    const body: string = JSON.stringify({ db: 0, pattern: 'k*', type: null, cursor });
    const request = { method: 'POST', headers: { authorization: 'Bearer default:' }, body };
    const shown = (await (await fetch(`${dashboardUrlOf(node)}page/keys`, request)).json()) as KeyListPage;
    assert.ok(shown.keys.length <= 25);
    browsed.push(...shown.keys.map(({ key }) => key));
    ({ cursor } = shown);
  }
  assert.deepEqual(browsed, names);
});

test('all interfaces refuse a bound outside the prefix, and HTTP and the library share their cursors', async (t) => {
  const { node, store, sh } = await start(t, ['a:1', 'a:2', 'a:3', 'a:4', 'b']);
  using http = new HttpClient(httpPortOf(node));
  const refusal = /does not begin with the prefix/;
  await assert.rejects(store.command(['TORC.RANGE', 'a:', 'MIN', '(2']), refusal);
  await assert.rejects(store.keys({ prefix: 'a:', gt: '2' }).toArray(), refusal);
  for (const flags of ['--prefix a: --gt 2', "--match 'a:*' --lte 2"])
    assert.match((await sh(`torc scan ${flags}`)).err, refusal);

  const page = async (query: string) =>
    (await http.get(`/v1/range?${query}`)).json as { keys: { key: string }[]; cursor: string | null };
  const { cursor } = await page('prefix=a:&limit=2');
  assert.equal((await store.keys({ prefix: 'a:', cursor }).toArray()).join(), 'a:3,a:4');
  const cursorOfRelease6 = `a${Buffer.from('a:2').toString('base64url')}`;
  for (const [query, expected] of [
    [`cursor=${cursor}&gte=a:1`, 'a:3,a:4'],
    [`cursor=${cursor}&gte=a:4`, 'a:4'],
    [`cursor=${cursor}&lte=a:1`, ''],
    [`cursor=${cursorOfRelease6}`, 'a:3,a:4'],
  ])
    assert.equal((await page(`prefix=a:&${query}`)).keys.map(({ key }) => key).join(), expected, query);
  for (const path of [
    `range?prefix=a&cursor=${cursor}`,
    `range?cursor=${cursor}`,
    `range?prefix=a:&gt=2&cursor=${cursor}`,
    'range?cursor=a',
    'range?cursor=abc',
    'keys?cursor=9999999999999999',
  ])
    assert.match((await http.get(`/v1/${path}`)).outcome, /^(400|422) /, path);
  await assert.rejects(store.command(['TORC.SCAN', '9999999999999999']), /invalid cursor/);
});

test('a listing waits for a slow index beyond the timeout of the store, and delays no other call', async (t) => {
  const names = namesOf(100_000);
  const { store, sh } = await start(t, names, '--memtable', '2mb', '--compaction-rate', '400kb');
  for (let scans = 0; scans < 3; scans += 1) await store.command(['KEYS', 'k00000*'], { timeoutMs: 60_000 });
  assert.match((await sh('torc status')).text.replaceAll(/\s+/g, ' '), /with --key-index 0 on every node/);

  const view = store.json('k');
  await assert.rejects(view.range({ timeoutMs: 200 }).next(), { code: 'unavailable', message: /being built/ });
  const progress: number[] = [];
  const listed = view.range({ limit: 2, onIndexProgress: (percent) => progress.push(percent) }).toArray();
  assert.equal(await view.get('000007'), 1);
  const unordered = await collect(store.json('k00000').entries({ timeoutMs: 60_000 }));
  assert.equal(unordered.length, 10);
  assert.deepEqual(await listed, [
    ['000000', 1],
    ['000001', 1],
  ]);
  assert.ok(progress.length > 0);
  assert.doesNotMatch((await sh('torc status')).text, /--key-index/);
});
