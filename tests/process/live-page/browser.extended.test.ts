/** The live page in Chromium, against real nodes. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { DashboardFeedClient, dashboardUrlOf } from '@torc/testkit/clients/dashboard-feed';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { launchChromium, chromiumMissing } from '@torc/testkit/processes/chromium';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import type { Browser } from 'playwright-core';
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
    await client.command('JSON.GET', 'json');
    await visit
      .card('Errors')
      .getByText(/^Unknown commands: .*JSON\.GET/)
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
    const signIn = async (password: string): Promise<void> => {
      await visit.page.getByLabel('User').fill('ann');
      await visit.page.getByLabel('Password').fill(password);
      await visit.page.keyboard.press('Enter');
    };
    await visit.says('Sign in to Torc');
    assert.equal(visit.faults.join(), '');
    await signIn('wrong');
    await visit.page.getByRole('alert').getByText('The password is wrong').waitFor();
    await visit.assertAccessible('light');
    await signIn('pä:ss');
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
