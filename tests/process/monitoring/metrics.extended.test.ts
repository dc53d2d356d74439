/** Tests a node's monitoring output: Prometheus metrics, health, readiness and log lines. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { infoNumber } from '@torc/testkit/clients/info';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { requestFromMetricsServer, scrape, metricValueOf } from '@torc/testkit/processes/metrics';
import { alertsThatDoNotFire } from '@torc/testkit/processes/alert-cases';
import { promtool, promtoolMissing } from '@torc/testkit/processes/promtool';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { waitUntilJoined, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const waitMs = 60_000;

/** Waits for the first log line with this event after offset `from` of the output, and parses it. */
async function line(torc: TorcProcess, event: string, from: number = 0): Promise<Record<string, unknown>> {
  return until(`a line ${event}`, waitMs, () => {
    const found = torc.output
      .slice(from)
      .split('\n')
      .find((one) => one.endsWith('}') && one.includes(`"event":"${event}"`));
    return found === undefined ? undefined : (JSON.parse(found) as Record<string, unknown>);
  });
}

describe('monitoring a standalone node', { skip: skipUnlessTorc }, () => {
  let torc: TorcProcess;
  before(async () => (torc = await TorcProcess.start('--metrics-port', '0')));
  after(() => torc.remove());

  test('the first full disk, corruption, I/O error or stuck sync fires its alert', {
    skip: promtoolMissing,
  }, async () => {
    const silent = alertsThatDoNotFire(await scrape(torc), [
      { alert: 'TorcDiskFull', series: 'torc_errors_total{code="DISKFULL"}' },
      { alert: 'TorcDiskFull', series: 'torc_batches_refused_total' },
      { alert: 'TorcDamage', series: 'torc_errors_total{code="DAMAGED"}' },
      { alert: 'TorcDamage', series: 'torc_errors_total{code="IOERR"}' },
      { alert: 'TorcSyncStuck', series: 'torc_log_sync_pending_seconds' },
    ]);
    assert.deepEqual(silent, []);
  });

  test('the counters of every job kind are exported before the first job', async () => {
    const page = await scrape(torc);
    const failed = (kind: string): number | undefined =>
      metricValueOf(page, `torc_jobs_total{kind="${kind}",outcome="failed"}`);
    assert.deepEqual(['flush', 'compact', 'scrub', 'remove'].map(failed), [0, 0, 0, 0]);
  });

  test('metrics agree with INFO, and count commands by name', async () => {
    using client = await RawRespClient.connect(torc.port);
    for (let i = 0; i < 20; i += 1) await client.command('SET', `secret-key-${i}`, 'secret-value');
    await client.command('GET', 'secret-key-1');
    await client.command('GET');
    const page = await scrape(torc);
    assert.equal(metricValueOf(page, 'torc_command_duration_seconds_count{command="set"}'), 20);
    assert.equal(metricValueOf(page, 'torc_command_duration_seconds_bucket{command="set",le="+Inf"}'), 20);
    assert.equal(metricValueOf(page, 'torc_command_duration_seconds_count{command="get"}'), 1);
    assert.equal(metricValueOf(page, 'torc_commands_rejected_total{command="get"}'), 1);
    assert.equal(metricValueOf(page, 'torc_errors_total{code="ERR"}'), 1);
    assert.equal(metricValueOf(page, 'torc_keys{db="0"}'), 20);
    assert.ok(
      (metricValueOf(page, 'torc_log_sync_duration_seconds_count') ?? 0) >= 20,
      'each was synced before the next',
    );
    assert.ok((metricValueOf(page, 'torc_client_received_bytes_total') ?? 0) > 20 * 'secret-key-1secret-value'.length);
    assert.equal(metricValueOf(page, 'torc_memory_budget_bytes'), await infoNumber(client, 'torc_memory_budget_bytes'));
    assert.equal(
      metricValueOf(page, 'torc_connections_accepted_total'),
      await infoNumber(client, 'total_connections_received'),
    );
    assert.doesNotMatch(page, /secret/);
    assert.doesNotMatch(page, /torc_ring_/);
  });

  test('promtool accepts the metrics page', { skip: promtoolMissing }, async () => {
    assert.equal(promtool(['check', 'metrics'], await scrape(torc)), '');
  });

  test('the health checks succeed, and other methods and paths are rejected', async () => {
    assert.deepEqual(await requestFromMetricsServer(torc, '/health'), { status: 200, text: 'alive\n' });
    assert.deepEqual(await requestFromMetricsServer(torc, '/ready'), { status: 200, text: 'ready\n' });
    assert.deepEqual(await requestFromMetricsServer(torc, '/caught-up'), { status: 200, text: 'caught up\n' });
    assert.deepEqual(await requestFromMetricsServer(torc, '/can-stop'), { status: 200, text: 'can stop\n' });
    assert.equal((await requestFromMetricsServer(torc, '/metrics', 'POST')).status, 405);
    assert.equal((await requestFromMetricsServer(torc, '/other')).status, 404);
  });

  test('startup fails if the metrics port is in use, and the error names the flag', async () => {
    const taken = /^torc metrics http:\/\/127\.0\.0\.1:(\d+)/m.exec(torc.output)?.[1] ?? '';
    await assert.rejects(
      TorcProcess.start('--metrics-port', taken),
      /cannot listen on metrics port \d+.*--metrics-port/,
    );
  });

  test('the log records start, stop and recovery, but no keys or values', async () => {
    const fields = 'level time event host port metricsPort tookMs msg';
    assert.equal(Object.keys(await line(torc, 'ready')).join(' '), fields);
    assert.equal((await line(torc, 'starting'))['processId'], torc.pid);
    await line(torc, 'created');
    assert.equal(await torc.stop(), 0);
    await line(torc, 'stopping');
    assert.equal(typeof (await line(torc, 'stopped'))['tookMs'], 'number');
    assert.doesNotMatch(torc.output, /secret/);
    await torc.restart();
    assert.equal((await line(torc, 'recovered'))['keys'], 20);
  });
});

describe('monitoring a ring member', { skip: skipUnlessTorc }, () => {
  let ring: TorcRing;
  before(async () => (ring = await TorcRing.start({ nodes: 2, layout: 'sharded', flags: ['--metrics-port', '0'] })));
  after(() => ring[Symbol.asyncDispose]());

  test('the counters of every request outcome are exported before the first request', async () => {
    const page = await scrape(ring.node(1));
    for (const end of ['write",outcome="unavailable', 'write",outcome="unknown', 'read",outcome="timed-out']) {
      assert.equal(metricValueOf(page, `torc_ring_requests_total{request="${end}"}`), 0, end);
    }
    assert.equal(metricValueOf(page, 'torc_ring_requests_total{request="read",outcome="applied"}'), undefined);
    assert.notEqual(metricValueOf(page, 'torc_ring_exchanges_total{outcome="aborted"}'), undefined);
  });

  test('metrics show the peers and the forwarded requests, and promtool accepts them', async (t) => {
    // Wait until leadership is balanced, because a command that overlaps a leadership transfer is counted by both
    // leaders.
    await ring.waitUntilBalanced();
    using client = await RawRespClient.connect(ring.node(1).port);
    for (let i = 0; i < 30; i += 1) assert.equal(await client.command('SET', `k${i}`, 'v'), 'OK');
    const page = await scrape(ring.node(1));
    assert.equal(metricValueOf(page, 'torc_ring_requests_total{request="write",outcome="applied"}'), 30);
    const [here = 0, forwarded = 0] = ['here', 'forwarded'].map((where) =>
      metricValueOf(page, `torc_ring_requests_carried_total{request="write",where="${where}"}`),
    );
    assert.equal(here + forwarded, 30);
    assert.ok(here > 0 && forwarded > 0, `${here} here, ${forwarded} forwarded`);
    const others = metricValueOf(
      await scrape(ring.node(2)),
      'torc_ring_requests_carried_total{request="write",where="for-peer"}',
    );
    assert.equal(others, forwarded);
    for (const name of [
      'messages_total{direction="sent"}',
      'messages_total{direction="received"}',
      'socket_writes_total',
    ]) {
      assert.ok((metricValueOf(page, `torc_ring_peer_${name}`) ?? 0) >= 30, name);
    }
    assert.equal(metricValueOf(page, 'torc_ring_member_up{member="n2"}'), 1);
    assert.equal(metricValueOf(page, 'torc_ring_seats'), 256);
    assert.equal(metricValueOf(page, 'torc_ring_standing{standing="sound"}'), 1);
    assert.equal(metricValueOf(page, 'torc_ring_peer_queue_bytes{member="n2",connection="bulk"}'), 0);
    if (promtoolMissing === false) assert.equal(promtool(['check', 'metrics'], page), '');
    else t.skip(promtoolMissing);
  });

  test('a command across slots is counted on one member, and its keys are not shown', async () => {
    using client = await RawRespClient.connect(ring.node(1).port);
    assert.equal(await client.command('MSETNX', 'secret-a', 'v', 'secret-b', 'v'), 1);
    const pages = await until('the command is counted', waitMs, async () => {
      const both = await Promise.all(ring.nodes.map((node) => scrape(node)));
      const counts = both.map((page) => metricValueOf(page, 'torc_cross_slot_commands_total{outcome="committed"}'));
      return counts.includes(0) && counts.includes(1) && both;
    });
    for (const page of pages) {
      assert.equal(metricValueOf(page, 'torc_cross_slot_keys_in_doubt'), 0);
      assert.doesNotMatch(page, /secret/);
    }
  });

  test('the loss and return of a peer are logged, and the node stays ready meanwhile', async () => {
    const [first, second] = [ring.node(1), ring.node(2)];
    assert.deepEqual((await line(first, 'joined'))['members'], 2);
    await second.kill();
    assert.deepEqual(
      [(await line(first, 'peer-lost'))['node'], (await line(first, 'peer-lost'))['peer']],
      ['n1', 'n2'],
    );
    await until(
      'n2 is shown as down',
      waitMs,
      async () => metricValueOf(await scrape(first), 'torc_ring_member_up{member="n2"}') === 0,
    );
    assert.equal((await requestFromMetricsServer(first, '/ready')).status, 200);
    assert.equal((await requestFromMetricsServer(first, '/caught-up')).status, 503);
    await second.restart();
    await waitUntilJoined(second);
    await until(
      'n2 has caught up',
      waitMs,
      async () => (await requestFromMetricsServer(second, '/caught-up')).status === 200,
    );
    assert.equal((await line(first, 'peer-back'))['peer'], 'n2');
  });
});
