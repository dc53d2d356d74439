/** What `torc status`, `torc replicas`, the metrics and the live page say about zones and data centres. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DashboardFeedClient, dashboardUrlOf } from '@torc/testkit/clients/dashboard-feed';
import { metricValueOf, requestFromMetricsServer, scrape } from '@torc/testkit/processes/metrics';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const LIMIT = { timeout: 300_000 };
const FLAGS = [...FEW_PARTITIONS, '--http-port', '0', '--metrics-port', '0'];

function waitUntilHealthy(ring: TorcRing): Promise<string> {
  return until('torc status exits with 0', 60_000, async () => {
    const { code, text } = await ring.place.sh('torc status', ring.node(1).port);
    return code === 0 ? text : undefined;
  });
}

test('zones a, a and b are healthy with a warning, and the loss of a is one problem', LIMIT, async () => {
  await using ring = await TorcRing.start({
    flags: FLAGS,
    attributesOf: ({ number }) => (number === 1 ? '/rack=b' : '/rack=a'),
  });
  const node = ring.node(1);
  const warning = /losing zone a would leave \d+ partitions without a majority/i;
  assert.match(await waitUntilHealthy(ring), warning);
  assert.match((await ring.run('torc replicas')).text, warning);
  assert.equal((await requestFromMetricsServer(node, '/ready')).status, 200);
  assert.match(await scrape(node), /^torc_ring_domain_partitions_at_risk\{dc="dc1",zone="a"\} [1-9]/m);
  using feed = await DashboardFeedClient.open(dashboardUrlOf(node));
  const { replication } = await feed.next('the page warns', ({ headline }) => warning.test(headline.sentence));
  assert.equal(replication, 'replication factor 3, 2 zones, 1 data centre');

  await Promise.all([ring.node(2).kill(), ring.node(3).kill()]);
  await feed.next('the page names the zone', ({ headline }) => /^Zone a has .* no majority/.test(headline.sentence));
  assert.match((await ring.run('torc status', 1)).text, /^problem: zone a is down \(n2, n3\): start/m);
  assert.match((await ring.run('torc replicas')).text, /There is no majority in \d+ partitions/);
});

test('a lost data centre is reported as one problem, with advice to fence it until it is fenced', LIMIT, async () => {
  const dcs = ['north', 'west', 'west', 'east', 'east'];
  await using ring = await TorcRing.start({
    nodes: dcs.length,
    flags: [...FLAGS, '--replicas', 'east=2,west=2,north=1'],
    attributesOf: ({ number }) => `/dc=${dcs[number - 1]}`,
  });
  const node = ring.node(1);
  const metrics = async (): Promise<unknown[]> => {
    const page = await scrape(node);
    return ['domain_up{dc="east",zone=""}', 'survivable_host_failures'].map((name) =>
      metricValueOf(page, `torc_ring_${name}`),
    );
  };
  assert.doesNotMatch(await waitUntilHealthy(ring), /losing/);
  assert.deepEqual(await metrics(), [1, 2]);

  await Promise.all([ring.node(4).kill(), ring.node(5).kill()]);
  using feed = await DashboardFeedClient.open(dashboardUrlOf(node));
  const page = await feed.next('the page names east', ({ headline }) =>
    headline.sentence.startsWith('Data centre east'),
  );
  assert.match(page.headline.advice, /torc dc fence east/);
  const { text } = await ring.run('torc status', 1);
  assert.match(text, /^problem: data centre east is down \(n4, n5\): .* still has a majority.* torc dc fence east/m);
  assert.doesNotMatch(text, /^problem: n[45] /m);
  const { text: replicas } = await ring.run('torc replicas');
  assert.match(replicas, /down: n4, n5.*survives no loss of a replica.*east is unreachable from this node/s);
  assert.doesNotMatch(replicas, /any 2 hosts/);
  assert.deepEqual(await metrics(), [0, 0]);

  await ring.run('torc dc fence east --yes');
  assert.match((await ring.run('torc status', 1)).text, /data centre east is down \(n4, n5\): it holds no replicas/);
  assert.deepEqual(await metrics(), [0, 1]);
});
