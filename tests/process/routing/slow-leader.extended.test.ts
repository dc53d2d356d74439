/** A leader that is stopped most of the time hands over, says why, and leads again after it has recovered. */
import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeStatus } from '@torc/server/status';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { metricValueOf, scrape } from '@torc/testkit/processes/metrics';
import { starve } from '@torc/testkit/processes/starve';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

/** Three times the promised 10 s, for a busy machine. */
const HAND_OVER_MS = 30_000;
const RETURN_MS = 120_000;

// Other systems cannot tell a stopped process from one that shares its cores with the other members.
const skip = skipUnlessTorc || (process.platform !== 'linux' && 'needs the statistics of the Linux scheduler');

test('a starved leader hands over until it has recovered', { skip, timeout: 300_000 }, async () => {
  await using ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, '--metrics-port', '0'] });
  await ring.waitUntilBalanced();
  const [slow, healthy] = [ring.node(1), ring.node(2)];
  using client = await RawRespClient.connect(healthy.port);
  let acknowledged = 0;
  const leadsAfterWrite = async (): Promise<number | undefined> => {
    if (typeof (await client.command('INCR', 'counter')) === 'number') acknowledged += 1;
    await sleep(300);
    return leadsOf(slow);
  };
  assert.notEqual(await leadsAfterWrite(), 0);
  {
    await using _ = starve((name) => process.kill(slow.pid, name), { stoppedMs: 150, runningMs: 30 });
    await until('n1 leads nothing', HAND_OVER_MS, async () => (await leadsAfterWrite()) === 0);
    await healthy.waitForOutput(/member-slow.*n1.*paused/);
    assert.equal(metricValueOf(await scrape(slow), 'torc_ring_slow{cause="paused"}'), 1);
    const { text } = await ring.place.sh('torc status', healthy.port);
    assert.match(text.replaceAll(/\s+/g, ' '), /n1 is slow, .* because its process is paused \d+ % of the time/);
  }
  await until('n1 leads again', RETURN_MS, async () => (await leadsAfterWrite()) !== 0);
  await healthy.waitForOutput(/member-recovered.*n1/);
  assert.ok(Number(replyToText(await client.command('GET', 'counter'))) >= acknowledged);
});

async function leadsOf({ port }: TorcProcess): Promise<number | undefined> {
  using client = await RawRespClient.connect(port);
  return (JSON.parse(replyToText(await client.command('TORC.STATUS'))) as NodeStatus).ring?.leaders?.leads;
}
