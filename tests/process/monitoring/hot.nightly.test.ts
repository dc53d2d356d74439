/** Under skewed load, `torc hot` lists the hot keys, leaders spread out, and reads at `one` use all replicas. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { partitionOf, ringPositionOf } from '@torc/base/position';
import type { Store } from '@torc/client/api/store';
import { connectOnPlatform } from '@torc/client/connect';
import { NODE_JS_PLATFORM } from '@torc/client/socket';
import { fetchTorcProcessStatus, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import type { RingAccessStats } from '@torc/cli/hot-keys/access-stats';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

const LIMIT_MS = 120_000;

const place = new TorcShellSandbox();
let ring: TorcRing;
let store: Store;
before(async () => {
  ring = await TorcRing.start({ layout: 'sharded' });
  await ring.waitUntilBalanced();
  store = await connectOnPlatform(NODE_JS_PLATFORM, { nodes: [`127.0.0.1:${ring.node(1).port}`] });
});
after(async () => {
  await store.close();
  await Promise.all([ring[Symbol.asyncDispose](), place.remove()]);
});

async function heatWhen(what: string, holds: (heat: RingAccessStats) => boolean): Promise<RingAccessStats> {
  return until(what, LIMIT_MS, async () => {
    await sleep(1000);
    const heat = JSON.parse((await place.sh('torc hot --json', ring.node(2).port)).text) as RingAccessStats;
    return holds(heat) ? heat : undefined;
  });
}

/** Sends up to 3,000 requests per second while `during` runs. Any failed request fails the test. */
async function underLoad(request: (n: number) => Promise<unknown>, during: () => Promise<unknown>): Promise<void> {
  const stop = new AbortController();
  const load = async (): Promise<void> => {
    while (!stop.signal.aborted) await Promise.all([sleep(100), ...Array.from({ length: 300 }, (_, n) => request(n))]);
  };
  await Promise.all([load(), during().finally(() => stop.abort())]);
}

test('reads of a hot key at consistency level ONE are spread over its replicas', async () => {
  await store.put('famous', 'v', { level: 'all' });
  const isShared = ({ nodes }: RingAccessStats): boolean =>
    nodes.every(({ asked }) => asked > (nodes[0]?.asked ?? 0) / 2 + 50);
  await underLoad(
    async () => assert.equal(String(await store.get('famous', { level: 'one' })), 'v'),
    async () => {
      const { keys, partitions } = await heatWhen('all three are asked', isShared);
      assert.deepEqual([keys[0]?.key, partitions[0]?.reads], ['famous', 0]);
      assert.match((await place.sh('torc hot', ring.node(1).port)).text, /^ *[\d,]+ +0 +\d+ +"famous"$/m);
    },
  );
});

test('leaders of hot partitions move to different nodes under load, and move back when the load ends', async () => {
  const { actor, classes } = (await fetchTorcProcessStatus(ring.node(1))).ring ?? assert.fail();
  const leaders = classes[0]?.leaders ?? [];
  const partitionAt = (key: string): number =>
    partitionOf(ringPositionOf(Buffer.from(key), 0, key.length), Math.log2(leaders.length));
  const own = Array.from({ length: 50 }, (_, n) => `key-${n}`).filter((key) => leaders[partitionAt(key)] === actor);
  const keys = [...new Map(own.map((key) => [partitionAt(key), key])).values()].slice(0, 3);
  const isSpread = ({ nodes, keys: hottest }: RingAccessStats): boolean =>
    new Set(hottest.filter(({ key }) => key !== 'famous').map(({ leader }) => leader)).size === 3 &&
    hottest.every(({ key }) => key !== 'famous') &&
    nodes.every(({ asked }) => asked > 200);
  await underLoad(
    (n) => (n < 9 ? store.put(keys[n % 3] ?? '', 'v') : store.get(keys[n % 3] ?? '')),
    async () => {
      const { partitions } = await heatWhen('each node leads one, and is asked for it', isSpread);
      assert.equal(partitions.filter(({ leader, steeredTo }) => leader === steeredTo).length, 2);
    },
  );
  await ring.waitUntilBalanced();
});
