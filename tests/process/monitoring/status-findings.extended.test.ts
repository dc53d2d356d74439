/** Tests that `torc status` reports differing flags, levels that cannot be met, and the loss of an only replica. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { DashboardFeedClient, dashboardUrlOf } from '@torc/testkit/clients/dashboard-feed';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { type TorcCliProcess, TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { until } from '@torc/testkit/until';

const place = new TorcShellSandbox();
after(() => place.remove());

test('torc status is not silent about a misconfigured or damaged ring', { timeout: 400_000 }, async () => {
  const port = await freePortRange(3);
  const peers = [1, 2, 3].map((n) => `n${n}=127.0.0.1:${port + 10_000 + n - 1}`).join();
  const start = (n: number): Promise<TorcCliProcess> => {
    const flags = n === 3 ? '--write-level one' : `--zone z${n} --write-level strict`;
    const line = `start --node n${n} --peers ${peers} --bootstrap --partitions 64 --data n${n} --reserve 1mb --http-port 0 ${flags}`;
    return place.start(/^torc ready/m, ...line.split(' '));
  };
  const statusWith = async (wanted: RegExp, code: number): Promise<string> => {
    let text = '';
    await until(`the status matches ${String(wanted)}`, 60_000, async () => {
      const result = await place.sh('torc status', port);
      text = result.text;
      return wanted.test(text) && result.code === code;
    });
    return text;
  };
  const [first, , third] = await Promise.all([1, 2, 3].map(start));

  const mixed = await statusWith(/^replication factor 3, 2 zones, 1 member without a zone, 1 data centre$/m, 0);
  assert.match(mixed, /^warning: n3 has no zone/m);
  assert.match(mixed, /^warning: --write-level differs between members \(strict on n1 and n2; one on n3\)/m);

  assert.equal((await place.sh('torc db levels 1 --write all', port)).code, 0);
  await third?.stop();
  await statusWith(/^problem: writes at the level all fail in database 1, because n3 is unavailable/m, 1);
  using feed = await DashboardFeedClient.open(dashboardUrlOf({ output: first?.output ?? '' }));
  await feed.next(
    'the page says so too',
    ({ headline: { tone, sentence } }) => tone === 'critical' && sentence.includes('Writes at the level all fail'),
  );

  const restarted = await start(3);
  await statusWith(/^warning/m, 0);
  assert.equal((await place.sh('torc replicas 1 --yes', port)).code, 0);
  await restarted.stop();
  await statusWith(/^problem: \d+ partitions have no available replica/m, 1);
  await place.sh('rm -r n3');
  await start(3);
  await statusWith(/^problem: n3 has lost data of \d+ partitions .* torc recover --accept-loss/m, 1);
  await feed.next('the page reports the loss', ({ headline }) => headline.sentence.startsWith('n3 has lost data'));
  assert.equal((await place.sh('torc recover', port)).code, 1);
  assert.equal((await place.sh('torc recover --accept-loss', port)).code, 0);
  await statusWith(/^warning/m, 0);
});
