/**
 * Tests consistency levels through RESP on three data centres, each with two nodes and one copy of every key. The tests
 * run with all data centres up, with one killed, and after it returns.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

const KEYS = 40;
/** The data centres. n1 and n2 are in the first, n3 and n4 in the second, and n5 and n6 in the third. */
const DCS = ['east', 'south', 'west'] as const;
const WEST = [5, 6];

function dcOf(number: number): string {
  return DCS[Math.floor((number - 1) / 2)] as string;
}

describe('three data centres', { skip: skipUnlessTorc || redisCliMissing }, () => {
  let ring: TorcRing;
  before(
    async () =>
      (ring = await TorcRing.start({
        nodes: 6,
        layout: 'sharded',
        attributesOf: ({ number }) => `/dc=${dcOf(number)}`,
      })),
  );
  after(() => ring[Symbol.asyncDispose]());

  /** Runs `work` on a new connection to node `number`, with the given read and write consistency levels. */
  async function at<T>(number: number, read: string, write: string, work: (ask: Ask) => Promise<T>): Promise<T> {
    using client = await RawRespClient.connect(ring.node(number).port);
    const ask: Ask = async (...words) => replyToText(await client.command(...words));
    assert.equal(await ask('torc.level', 'read', read, 'write', write), `[read, ${read}, write, ${write}]`);
    return await work(ask);
  }

  async function setAll(ask: Ask, name: string, value: string): Promise<void> {
    for (let n = 0; n < KEYS; n += 1) assert.equal(await ask('set', `${name}:${n}`, value), 'OK', `${name}:${n}`);
  }

  async function expectAll(ask: Ask, name: string, value: string): Promise<void> {
    for (let n = 0; n < KEYS; n += 1) assert.equal(await ask('get', `${name}:${n}`), value, `${name}:${n}`);
  }

  test('a write at each_quorum is readable from the local replica of every data centre', async () => {
    await at(1, 'local_one', 'each_quorum', async (ask) => {
      await setAll(ask, 'each', 'v');
      const put = await ask('torc.put', 'each:0', 'v');
      const replicas = [...(/homes, \[([^\]]*)\]/.exec(put)?.[1] ?? '').matchAll(/n(\d)/g)].map(([, n]) =>
        dcOf(Number(n)),
      );
      assert.deepEqual(replicas.sort(), [...DCS], put);
    });
    for (const number of [1, 2, 3, 4, 5, 6]) {
      await at(number, 'local_one', 'local_one', (ask) => expectAll(ask, 'each', 'v'));
      await at(number, 'local_quorum', 'local_quorum', (ask) => expectAll(ask, 'each', 'v'));
    }
  });

  test('with one data centre down, local levels and quorum work, and each_quorum writes are rejected', async () => {
    await Promise.all(WEST.map((number) => ring.node(number).kill()));
    for (const number of [1, 2, 3, 4]) await ring.waitForNodesUp(number, 4);
    await at(1, 'local_quorum', 'local_quorum', async (ask) => {
      await setAll(ask, 'local', 'east');
      // The other node in this data centre sees the writes too, because the data centre's single copy has them.
      await at(2, 'local_quorum', 'local_one', (other) => expectAll(other, 'local', 'east'));
      await expectAll(ask, 'each', 'v');
    });
    // Wait for failover. Until then, a `quorum` write may be stored as a hint on two nodes of one data centre.
    await ring.waitForFailover();
    await at(3, 'quorum', 'quorum', async (ask) => {
      await setAll(ask, 'most', 'two of three');
      await at(2, 'local_one', 'quorum', (other) => expectAll(other, 'most', 'two of three'));
    });
    await at(4, 'each_quorum', 'each_quorum', async (ask) => {
      assert.match(await ask('set', 'each:0', 'lost?'), /^UNAVAILABLE .*nothing was written/);
      // The leader has the newest value, whichever data centres are up.
      assert.equal(await ask('get', 'each:0'), 'v');
    });
    await at(1, 'quorum', 'quorum', async (ask) => assert.equal(await ask('get', 'each:0'), 'v'));
  });

  test('a data centre that returns catches up, and each_quorum writes succeed again', async () => {
    await Promise.all(WEST.map((number) => ring.node(number).restart()));
    for (const number of [1, 2, 3, 4, 5, 6]) await ring.waitForNodesUp(number, 6);
    await ring.waitUntilBalanced();
    // These keys were written at `quorum`, so a `quorum` read through any node sees them at once.
    await at(5, 'quorum', 'quorum', (ask) => expectAll(ask, 'most', 'two of three'));
    await at(6, 'each_quorum', 'each_quorum', async (ask) => {
      await expectAll(ask, 'local', 'east');
      await setAll(ask, 'each', 'again');
    });
    await at(3, 'local_one', 'one', (ask) => expectAll(ask, 'each', 'again'));
    // Node 5 has caught up with the leaders, so the local copy alone has these writes.
    await at(5, 'local_one', 'one', (ask) => expectAll(ask, 'local', 'east'));
  });
});

type Ask = (...words: readonly string[]) => Promise<string>;
