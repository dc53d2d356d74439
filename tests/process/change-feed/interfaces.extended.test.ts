/** The change feed through the CLI and through server-sent events, and after the restore of a checkpoint. */
import assert from 'node:assert/strict';
import { chmodSync, chownSync, lstatSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { HttpClient, httpPortOf } from '@torc/testkit/clients/http-client';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { chromiumMissing, launchChromium } from '@torc/testkit/processes/chromium';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { metricValueOf, scrape } from '@torc/testkit/processes/metrics';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { until } from '@torc/testkit/until';

const LIMIT_MS = 60_000;

async function start(t: TestContext, ...flags: string[]) {
  const [node, place] = [await TorcProcess.start(...flags), new TorcShellSandbox()];
  t.after(() => Promise.all([node.remove(), place.remove()]));
  const ask = async (...words: string[]): Promise<string> => {
    using client = await RawRespClient.connect(node.port);
    return replyToText(await client.command(...words));
  };
  return { node, place, ask, sh: (line: string) => place.sh(line, node.port) };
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
