/** The live page in Chromium, against real nodes. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { DashboardFeedClient, dashboardUrlOf } from '@torc/testkit/clients/dashboard-feed';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { launchChromium, chromiumMissing } from '@torc/testkit/processes/chromium';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import type { Browser } from 'playwright-core';
import { PrefixProxy } from './prefix-proxy.ts';
import { PageVisit } from './visit.ts';

const SCRIPT = '<script>alert(1)</script><img src=x onerror=alert(2)>';

/** Bytes that are used as a key and as its value, and the text that the page must show for them. */
const HOSTILE: readonly (readonly [bytes: string | Buffer, shown?: string])[] = [
  [SCRIPT],
  [`a'b"c/../%2F%zz?d#e&amp;\\`],
  ['שלום עולם'],
  ['"quoted"\0', String.raw`"\"quoted\"\x00"`],
  ['a\r\n\ndata: 1\u001b[31m', String.raw`"a\r\n\ndata: 1\x1b[31m"`],
  ['gpj.\u202eexe\u200f', String.raw`"gpj.\xe2\x80\xaeexe\xe2\x80\x8f"`],
  [Buffer.of(0xff, 0xc3, 0x3c), String.raw`"\xff\xc3<"`],
];

describe('the live page', { skip: chromiumMissing, timeout: 600_000 }, () => {
  let browser: Browser;
  let ring: TorcRing;
  let client: RawRespClient;
  let url = '';

  before(async () => {
    ring = await TorcRing.start({ flags: ['--http-port', '0', '--unsharded', '1-15'] });
    client = await RawRespClient.connect(ring.node(1).port);
    for (const key of ['star1', 'json']) await client.command('SET', key, 'v');
    url = dashboardUrlOf(ring.node(1));
    browser = await launchChromium();
  });
  after(() => Promise.all([browser?.close(), ring?.[Symbol.asyncDispose]()]));

  test('markup in keys and values is rendered as text', async () => {
    for (const [bytes] of HOSTILE) await client.command('SET', bytes, bytes);
    await using visit = await PageVisit.begin(browser, url);
    const keys = visit.card('Keys');
    for (const [bytes, shown = String(bytes)] of HOSTILE) {
      await keys.getByRole('button', { name: shown, exact: true }).click();
      await keys.getByRole('heading', { name: shown, exact: true }).waitFor();
      assert.equal(await keys.locator('pre').textContent(), shown);
    }
    await keys.getByRole('button', { name: 'Show replicas' }).click();
    await visit
      .card('Ring')
      .getByText(/ 3 bytes$/)
      .first()
      .waitFor();

    // The hot key and the slow command come from another member.
    using other = await RawRespClient.connect(ring.node(2).port);
    await other.command('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
    const hot = visit.card('Hot keys').getByText(SCRIPT);
    const slow = visit.card('Slow commands').getByText(`GET "${SCRIPT}"`).first();
    await until('the key is hot and slow', 60_000, async () => {
      await Promise.all(Array.from({ length: 50 }, () => other.command('GET', SCRIPT)));
      return (await hot.isVisible()) && (await slow.isVisible());
    });
    assert.equal(await visit.page.locator('main img, main script').count(), 0);
    assert.deepEqual(visit.faults, []);
  });

  test('replicas and values can be found by keyboard, and accessibility checks pass', async () => {
    await client.command('HSET', 'user:1', 'name', 'Ada');
    await using visit = await PageVisit.begin(browser, url);
    const { keyboard } = visit.page;
    await visit.says('All is well.');
    await visit.tabTo(visit.page.getByLabel('Find a key’s replicas'));
    await keyboard.type('user:1');
    const replicas = visit.page.getByRole('list', { name: 'Replicas' }).getByRole('listitem');
    await replicas
      .filter({ hasText: /same version.*n\d:\d+ hash/ })
      .nth(1)
      .waitFor();
    assert.equal(await replicas.filter({ hasText: 'leader' }).count(), 1);
    assert.equal(await visit.page.locator('.picture .lit').count(), 3);

    await visit.tabTo(visit.page.getByLabel('Prefix or pattern'));
    await keyboard.type('user');
    await visit.card('Keys').getByText('script').first().waitFor({ state: 'detached' });
    await visit.tabTo(visit.card('Keys').getByRole('button', { name: 'user:1' }));
    await keyboard.press('Enter');
    await visit.page.getByRole('row', { name: 'name Ada' }).waitFor();
    assert.equal(await visit.card('Last hour').locator('canvas').count(), 8);
    await visit.assertAccessible('light');
    assert.deepEqual(visit.faults, []);
  });

  test('shows the databases, the free disk and errors, and indents JSON', async () => {
    await using visit = await PageVisit.begin(browser, url);
    await visit
      .card('Disk and budgets')
      .getByText(/ used, .* free$/)
      .waitFor();
    await client.command('SET', 'json', '{"id":9007199254740993,"tags":["<b>"]}');
    await client.command('HINCRBY', 'json', 'field', '1');
    await client.command('BF.ADD', 'json');
    await visit
      .card('Errors')
      .getByText(/^Unknown commands: .*BF\.ADD/)
      .waitFor();
    await visit
      .card('Ring')
      .getByRole('row', { name: /^n1 up [1-9][\d,]* \d/ })
      .waitFor();
    await visit
      .card('Errors')
      .getByRole('row', { name: /^WRONGTYPE 1 HINCRBY .* on n1/ })
      .waitFor();
    await visit
      .card('Databases')
      .getByRole('row', { name: /^0 sharded several [1-9]/ })
      .waitFor();

    const keys = visit.card('Keys');
    await keys.getByLabel('Prefix or pattern').fill('json');
    await keys.getByRole('button', { name: 'json', exact: true }).click();
    assert.equal(
      await keys.locator('pre').textContent(),
      '{\n  "id": 9007199254740993,\n  "tags": [\n    "<b>"\n  ]\n}',
    );
    await visit.assertAccessible('dark');
    await keys.getByRole('button', { name: 'Show as stored' }).click();
    await keys.getByText('{"id":9007199254740993,"tags":["<b>"]}').waitFor();
    assert.deepEqual(visit.faults, []);
  });

  test('shows the size of one copy before the first flush, and fills the bar of a budget', async () => {
    using writer = await RawRespClient.connect(ring.node(1).port);
    await writer.command('SELECT', '2');
    await Promise.all(Array.from({ length: 30 }, (_, at) => writer.command('SET', `page:${at}`, 'x'.repeat(100_000))));
    await using visit = await PageVisit.begin(browser, url);
    const databases = visit.card('Databases');
    await databases.getByRole('row', { name: /^2 unsharded n\d 30 2\.9 MiB$/ }).waitFor();

    await writer.command('TORC.DB', 'CACHE', '2', '4mb', 'allkeys-lru');
    await databases.getByRole('columnheader', { name: 'Live per node' }).waitFor();
    await databases.getByRole('row', { name: /^2 unsharded n\d 30 2\.9 MiB 2\.9 MiB$/ }).waitFor();
    const budget = visit
      .card('Disk and budgets')
      .getByRole('listitem')
      .filter({ hasText: /^Database 2 allkeys-lru.*2\.9 MiB of 4\.0 MiB/ });
    const [bar, filled] = await Promise.all(['.bar', '.bar > span'].map((part) => budget.locator(part).boundingBox()));
    assert.equal((Number(filled?.width) / Number(bar?.width)).toFixed(1), '0.7');
    assert.equal(await budget.locator('.warning').count(), 0);

    await writer.command('TORC.DB', 'CACHE', '2', '3mb', 'noeviction');
    await visit
      .card('Disk and budgets')
      .getByRole('listitem')
      .filter({ hasText: 'Database 2' })
      .locator('.warning')
      .waitFor();
    await visit.assertAccessible('light');
    await writer.command('TORC.DB', 'UNCACHE', '2');
    assert.deepEqual(visit.faults, []);
  });

  test("the page's own commands are in no node's slow log, unlike other HTTP requests", async () => {
    const clients = await Promise.all(ring.ports.map((port) => RawRespClient.connect(port)));
    const all = (...args: string[]): Promise<unknown[]> => Promise.all(clients.map((one) => one.command(...args)));
    await all('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
    await all('SLOWLOG', 'RESET');
    const queries = {
      keys: { pattern: '*', type: null, cursor: null },
      value: { key: 'json', cursor: null },
      replicas: { key: 'json' },
    };
    for (const node of [1, 2, 3]) {
      for (const [path, query] of Object.entries(queries)) {
        const body = JSON.stringify({ db: 0, ...query });
        const response = await fetch(`${dashboardUrlOf(ring.node(node))}page/${path}`, { method: 'POST', body });
        assert.equal(response.status, 200, await response.text());
      }
    }
    await (await fetch(url, { method: 'POST', body: '["STRLEN", "json"]' })).text();
    // Each log has its own SLOWLOG RESET.
    assert.deepEqual((await all('SLOWLOG', 'LEN')).map(Number), [2, 1, 1]);
    for (const one of clients) one[Symbol.dispose]();
  });

  test('shows commands across slots once one has run, as does torc status', async () => {
    await using visit = await PageVisit.begin(browser, url);
    await client.command('SET', 'draft', 'v');
    await client.command('RENAME', 'draft', 'published');
    await visit.card('Commands across slots').getByText('No intent is waiting for its outcome.').waitFor();
    const { crossSlot } = JSON.parse((await ring.place.sh('torc status --json', ring.node(1).port)).text) as {
      crossSlot: { totals: { committed: number } };
    };
    assert.equal(crossSlot.totals.committed, 1);
    assert.deepEqual(visit.faults, []);
  });

  test('each search and each page starts at its beginning', async () => {
    await Promise.all(Array.from({ length: 200 }, (_, at) => client.command('SET', `app:${at}`, 'v')));
    await using visit = await PageVisit.begin(browser, url);
    const keys = visit.card('Keys');
    const list = keys.getByRole('group', { name: 'List of keys' });
    await visit.search('app:');
    await keys.getByText('json', { exact: true }).waitFor({ state: 'detached' });
    await list.getByRole('button', { name: /^app:/ }).nth(24).waitFor();
    const first = await list.getByRole('button').first().innerText();
    await list.getByRole('button').last().scrollIntoViewIfNeeded();
    await visit.button('Next').click();
    await visit.button(first).waitFor({ state: 'detached' });
    assert.equal(await list.evaluate((box: { scrollTop: number }) => box.scrollTop), 0);

    await visit.search('json');
    await visit.button('json').waitFor();
    await visit.search('app:');
    await visit.button(first).waitFor();
    await keys.getByText('Page 1').waitFor();

    // The keyboard keeps its place while pages load.
    for (const name of ['Next', 'Previous']) {
      await visit.button(name).and(keys.locator('[aria-disabled=false]')).press('Enter');
      await visit.button(first).waitFor({ state: name === 'Next' ? 'detached' : 'visible' });
      assert.equal(await visit.page.locator(':focus').innerText(), name);
    }
  });

  test('a search that is repeated after another one begins on its first page', async () => {
    await using visit = await PageVisit.begin(browser, url);
    await visit.open('json');
    await visit.search('app:');
    await visit.button('Next').click();
    await visit.open('json');
    await visit.search('app:');
    assert.equal(
      await visit
        .card('Keys')
        .getByText(/^Page \d$/)
        .innerText(),
      'Page 1',
    );
  });

  test('text is a prefix, unless the user asks for wildcards', async () => {
    const names = [String.raw`App\Models\User`, 'arr[0].x', 'cache:/search?q=1', 'star*1', String.raw`{a\b}*1`];
    for (const name of names) await client.command('SET', name, 'v');
    await using visit = await PageVisit.begin(browser, url);
    const found = visit.page.getByRole('group', { name: 'List of keys' }).getByRole('button');
    for (const name of names) {
      await visit.search(name.slice(0, -1));
      await until(`only ${name} is listed`, 60_000, async () => (await found.allInnerTexts()).join() === name);
    }
    await visit.search('st?r1');
    await visit.card('Keys').getByText('choose “Wildcards”').waitFor();
    await visit.page.getByLabel('Wildcards').check();
    await visit.button('star1').waitFor();
  });

  test('a value names its database, and is closed with it', async () => {
    await using visit = await PageVisit.begin(browser, url);
    const value = await visit.open('star1');
    await value.locator('pre').waitFor();
    const facts = await value.innerText();
    await visit.card('Keys').getByLabel('Database').selectOption('3');
    await value.getByText('Choose a key').waitFor();
    assert.match(facts, /Database\s+0/);
  });

  test('an expiry counts down, and choosing a key again reads it again', async () => {
    await client.command('SET', 'brief', 'old', 'EX', '3000');
    await using visit = await PageVisit.begin(browser, url);
    const value = await visit.open('brief');
    await value.getByText('old', { exact: true }).waitFor();
    await client.command('SET', 'brief', 'new', 'EX', '50');
    await visit.button('brief').click();
    await value.getByText('new', { exact: true }).waitFor();
    const expiry = await value.getByText(/^in \d+ s$/).innerText();
    await value.getByText(expiry).waitFor({ state: 'detached' });
    await value.getByText(/^Read \d+ s ago/).waitFor();
    await client.command('PEXPIRE', 'brief', '3000');
    await visit.button('brief').click();
    await value.getByText('The key no longer exists.').waitFor();
  });

  test('a collection that shrinks or changes its type while it is paged is shown as it is now', async () => {
    await Promise.all(Array.from({ length: 60 }, (_, at) => client.command('XADD', 'shifty', `${at + 1}-1`, 'f', 'v')));
    await using visit = await PageVisit.begin(browser, url);
    const value = await visit.open('shifty');
    await value.getByRole('button', { name: 'Next' }).click();
    await value.getByText('60-1').waitFor();
    await client.command('DEL', 'shifty');
    await client.command('RPUSH', 'shifty', ...Array.from({ length: 60 }, (_, at) => `e${at}`));
    await visit.button('Refresh').click();
    await value.getByRole('row', { name: '0 e0' }).waitFor();
    await value.getByText('Page 1').waitFor();
    await client.command('LTRIM', 'shifty', '0', '9');
    await value.getByRole('button', { name: 'Next' }).click();
    await value.getByText('There are no more elements.').waitFor();
  });

  test('JSON with CRLF or a joined emoji is indented, and a long name can be read on a phone', async () => {
    const name = `long:${'0123456789'.repeat(60)}:end`;
    await client.command('SET', name, '{\r\n"who":"👩‍💻"\r\n}');
    await using visit = await PageVisit.begin(browser, url);
    const value = await visit.open(name);
    assert.equal(await value.locator('pre').textContent(), '{\n  "who": "👩‍💻"\n}');
    await visit.page.setViewportSize({ width: 360, height: 800 });
    const heading = value.getByRole('heading').locator('bdi');
    assert.ok(
      await heading.evaluate(
        (box: { scrollHeight: number; clientHeight: number }) => box.scrollHeight <= box.clientHeight,
      ),
      'the name is clipped',
    );
    assert.equal(await visit.button(name).getAttribute('title'), name);
    await visit.assertAccessible('light');
  });

  test('a key that is missing, deleted, expired or flushed has no replicas with the same version', async () => {
    for (const line of ['SET deleted v', 'DEL deleted', 'SET expired v PX 1']) await client.command(...line.split(' '));
    await client.command('COPY', 'star1', 'flushed', 'DB', '9');
    await fetch(`${url}db/9`, { method: 'POST', body: '["FLUSHDB"]' });
    await using visit = await PageVisit.begin(browser, url);
    const card = visit.card('Ring');
    for (const [key, db] of Object.entries({ missing: '0', deleted: '0', expired: '0', flushed: '9' })) {
      await card.getByLabel('Database').selectOption(db);
      await card.getByLabel('Find a key’s replicas').fill(key);
      await card.getByRole('list', { name: 'Replicas' }).waitFor();
      assert.equal(await card.getByText('same version').count(), 0, key);
      await card.getByText(`${key} does not exist in database ${db}.`).waitFor();
    }
  });

  test('an answer is shown only for its own query, and a query without an answer fails', async () => {
    await using visit = await PageVisit.begin(browser, url);
    const [ringCard, keys] = [visit.card('Ring'), visit.card('Keys')];
    await ringCard.getByLabel('Find a key’s replicas').fill('star1');
    await ringCard.getByText('same version').first().waitFor();
    await visit.open('star1');
    const [releaseLookup] = [await visit.hold('replicas'), await visit.hold('keys')];
    await ringCard.getByLabel('Find a key’s replicas').fill('json');
    await visit.search('json');
    assert.deepEqual([await ringCard.getByText('same version').count(), await visit.button('star1').count()], [0, 0]);
    for (const card of [ringCard, keys]) await card.getByText('Loading…').first().waitFor();
    releaseLookup();
    await ringCard.getByText('json in database 0').waitFor();
    await keys.getByRole('alert').getByText('The node did not answer').waitFor();
  });

  test("the page's commands, even if they fail or are forwarded, are in no node's statistics", async () => {
    await client.command('ACL', 'SETUSER', 'narrow', 'on', '>pw', '~app:*', '+@all');
    const clients = await Promise.all(ring.ports.map((port) => RawRespClient.connect(port)));
    for (const one of clients) await one.command('CONFIG', 'RESETSTAT');
    const statusOf = async (path: string, query: object): Promise<number> => {
      const init = { method: 'POST', headers: { authorization: 'Bearer narrow:pw' } };
      return (await fetch(`${url}page/${path}`, { ...init, body: JSON.stringify({ db: 0, ...query }) })).status;
    };
    assert.equal(await statusOf('keys', { pattern: 'app:*', type: null, cursor: null }), 200);
    for (const key of ['app:1', 'app:2', 'app:3', 'app:4', 'app:none', 'json']) {
      const statuses = [await statusOf('value', { key, cursor: null }), await statusOf('replicas', { key })];
      assert.deepEqual(statuses, key === 'json' ? [403, 403] : [200, 200]);
    }
    for (const one of clients) {
      const info = ((await one.command('INFO', 'stats', 'commandstats')) as Buffer).toString();
      assert.deepEqual(
        info.match(/^(keyspace_(hits|misses)|total_error_replies):[^0].*|^cmdstat_(?!config).*/gm),
        null,
      );
      assert.match(info, /^total_commands_processed:[01]\r$/m);
      one[Symbol.dispose]();
    }
  });

  test("the manual's watcher is told what it may not do, and causes no denial", async () => {
    const rules = '+torc.status +torc.db|list +slowlog|get +torc.autoscale'.split(' ');
    await client.command('ACL', 'SETUSER', 'watcher', 'on', '>pw', ...rules);
    await client.command('ACL', 'LOG', 'RESET');
    await using visit = await PageVisit.begin(browser, url);
    await visit.open('star1');
    await visit.page.getByRole('button', { name: 'Sign in' }).click();
    await visit.signIn('watcher', 'pw');
    await visit.card('Keys').getByText('This user may not run SCAN.').waitFor();
    await visit.card('Ring').getByText('This user may not run TORC.EXPLAIN.').waitFor();
    assert.doesNotMatch(await visit.page.content(), /star1|NOPERM/);
    assert.deepEqual([await client.command('ACL', 'LOG'), visit.faults], [[], []]);
  });

  test('shows the feed and the key index of an empty database, and the lag of a reader', async () => {
    using writer = await RawRespClient.connect(ring.node(2).port);
    for (const line of ['SELECT 5', 'TORC.FEED START', 'SELECT 6', 'TORC.RANGE a'])
      await writer.command(...line.split(' '));
    await using visit = await PageVisit.begin(browser, url);
    const card = visit.card('Feeds and key indexes');
    const feed = card.getByRole('row', { name: /^5 on keeps 24 h.* none is behind none$/ });
    await feed.waitFor();
    await card.getByRole('row', { name: '6 none – complete', exact: true }).waitFor();
    await writer.command('SELECT', '5');
    const cursor = (await writer.command('TORC.FEED', 'CURSOR')) as Buffer;
    await writer.command('SET', 'unread', 'v');
    await until('the lag of a reader that makes no progress is shown', 60_000, async () => {
      await writer.command('TORC.FEED', 'READ', cursor);
      return card.getByText(/^\d+ s behind$/).isVisible();
    });
    await visit.assertAccessible('dark');
    await writer.command('TORC.FEED', 'STOP');
    await card.getByText('keeps 24 h').waitFor({ state: 'detached' });
  });

  test('works behind a proxy with a prefix, which fails and then switches to another node', async () => {
    using proxy = await PrefixProxy.start(url);
    await using visit = await PageVisit.begin(browser, proxy.url);
    await (await visit.open('star1')).locator('pre').waitFor();
    assert.deepEqual(visit.faults, []);
    proxy.switchTo(undefined);
    await visit.says(/^n1, which serves this page, has not answered/);
    await visit.button('Refresh').click();
    await visit.card('Keys').getByRole('alert').nth(1).getByText('The node did not answer').waitFor();
    proxy.switchTo(dashboardUrlOf(ring.node(2)));
    await visit.page.getByText('seen from n2').waitFor();
    // Failed queries are repeated when the feed is back.
    await visit.card('Keys').locator('pre').waitFor();
  });

  test('a tab that was hidden is not called live until it has new figures', async () => {
    await using visit = await PageVisit.begin(browser, url);
    const state = visit.page.getByRole('banner');
    await state.getByText('Live').waitFor();
    const release = await visit.hold('feed');
    for (const value of [true, false]) {
      await visit.page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${value}, configurable: true });
        document.dispatchEvent(new Event('visibilitychange'));
        new Promise((resolve) => setTimeout(resolve, 200))`);
    }
    assert.equal(await state.getByText('Live').count(), 0);
    await visit.page.getByText(/The figures below are from/).waitFor();
    release();
    await state.getByText('Live').waitFor();
  });

  test('works over HTTPS, for a user whose name and password have colons and accents', async () => {
    using authority = await TestCertificateAuthority.make();
    const tls = ['--tls-port', '0', '--tls-auth-clients', 'no', ...(await authority.node('n1')).flags];
    await using node = await TorcProcess.start('--http-port', '0', ...tls);
    using admin = await RawRespClient.connect(node.port);
    await admin.command('SET', 'k', 'over TLS');
    await admin.command('ACL', 'SETUSER', 'team:zoë', 'on', '>:pä:ss', '~*', '+@all');
    await admin.command('ACL', 'SETUSER', 'default', '>root');
    assert.match(dashboardUrlOf(node), /^https:/);
    await using visit = await PageVisit.begin(browser, dashboardUrlOf(node));
    await visit.signIn('team:zoë', ':pä:ss');
    await visit.page.getByRole('banner').getByText('team:zoë').waitFor();
    await (await visit.open('k')).getByText('over TLS').waitFor();
    assert.deepEqual(visit.faults, []);
  });

  test('shows a killed node, the loss of the majority, the recovery, and a CROSSSLOT error', async (t) => {
    await using visit = await PageVisit.begin(browser, url);
    using feed = await DashboardFeedClient.open(url);
    await visit.says('All is well.');
    // Let the first scan finish, because the kill could make it fail.
    await visit.card('Keys').getByRole('table').waitFor();
    await ring.node(3).kill();
    const [killedMs, seen] = [performance.now(), feed.updates.length];
    await visit.says(/^n3 has been down for \d+ s\. Nothing is lost/);
    t.diagnostic(`shown ${Math.round(performance.now() - killedMs)} ms after the kill`);
    // The limit of five seconds is counted in updates, which come once a second unless the machine is overloaded.
    const isWell = feed.updates.slice(seen).filter(({ snapshot }) => snapshot?.nodes[2]?.state !== 'down');
    assert.ok(isWell.length <= 3, `${isWell.length} updates missed the kill`);

    await ring.waitForFailover();
    await Promise.all(Array.from({ length: 40 }, (_, at) => client.command('SET', `missed:${at}`, 'v')));
    await visit.says(/it lacks at least \d+ writes\.$/);
    await visit.page.getByLabel('Find a key’s replicas').fill('missed:1');
    await visit.page
      .getByRole('listitem')
      .filter({ hasText: /^n3.*did not answer/ })
      .waitFor();
    await visit.assertAccessible('dark');

    await ring.node(2).kill();
    await visit.says(/^n2 and n3 have been down for \d+ s\. \d+ partitions have no majority\./);
    await client.command('TORC.PUT', 'hinted', 'v', 'LEVEL', 'sloppy');
    await visit.card('Moves, repairs and hints').getByText('Delivering hints').waitFor();
    await Promise.all([ring.node(2).restart(), ring.node(3).restart()]);
    await visit.says('All is well.');
    const marks = visit.page.getByRole('list', { name: 'Marked events' });
    for (const text of ['n3 went down', 'n2 went down', 'n3 restarted']) await marks.getByText(text).first().waitFor();

    // This comes last, because the warning stays for a minute.
    for (const line of ['MULTI', 'INCR a', 'TORC.PUT b v', 'EXEC']) await client.command(...line.split(' '));
    await visit.says('Clients got CROSSSLOT errors in the last minute, from EXEC.');
    assert.deepEqual(visit.faults, []);
  });

  test('prompts for a login, and reports when its own node is unreachable', async () => {
    const [port] = await freePorts(1);
    await using node = await TorcProcess.start('--http-port', String(port));
    using admin = await RawRespClient.connect(node.port);
    await admin.command('MSET', 'ann:1', 'v', 'secret', 'v');
    await admin.command('ACL', 'SETUSER', 'ann', 'on', '>pä:ss', '~ann:*', '+@all');
    await admin.command('ACL', 'SETUSER', 'default', '>root');
    await using visit = await PageVisit.begin(browser, dashboardUrlOf(node));
    await visit.says('Sign in to Torc');
    assert.equal(visit.faults.join(), '');
    await visit.signIn('ann', 'wrong');
    await visit.page.getByRole('alert').getByText('The password is wrong').waitFor();
    await visit.assertAccessible('light');
    await visit.signIn('ann', 'pä:ss');
    await visit.card('Keys').getByRole('button', { name: 'ann:1' }).click();
    await visit.page.getByRole('button', { name: 'Show replicas' }).click();
    await visit.page
      .getByRole('list', { name: 'Replicas' })
      .getByText(/1 bytes/)
      .waitFor();
    assert.doesNotMatch(await visit.page.content(), /secret/);

    await node.kill();
    await visit.says(/^The node has not answered for \d+ s\./);
    await node.restart();
    await visit.says('All is well.');
    await visit.page.getByRole('button', { name: 'Sign out' }).click();
    await visit.says('Sign in to Torc');
    assert.doesNotMatch(await visit.page.content(), /ann:1/);
    // Chromium itself reports the wrong password and the requests to the dead node.
    assert.deepEqual(
      visit.faults.filter((fault) => !fault.startsWith('Failed to load resource')),
      [],
    );
  });
});
