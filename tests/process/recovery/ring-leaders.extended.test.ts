/** Rings of processes whose nodes die or restart: counters stay exact, and scans complete. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { LEADER_OPTIONS } from '@torc/cluster/replication/protocol-context';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import { waitUntilJoined, waitUntilReplicasCaughtUp, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const ELECTED_MS = 60_000;
const KEYS = 8;

const keyOf = (n: number): string => `counter-${n}`;

/** Waits until every partition that the test uses has a leader. */
async function waitForLeaders(client: RawRespClient): Promise<void> {
  await until('every key has a leader', ELECTED_MS, async () => {
    const replies = await Promise.all(Array.from({ length: KEYS }, (_, n) => client.command('INCRBY', keyOf(n), '0')));
    return replies.every((reply) => typeof reply === 'number');
  });
}

describe('a ring whose nodes die and restart', { skip: skipUnlessTorc }, () => {
  let ring: TorcRing;
  before(async () => {
    ring = await TorcRing.start({ layout: 'sharded' });
  });
  after(async () => {
    await ring[Symbol.asyncDispose]();
  });

  test("after the leader's lease has expired, each pipelined GET gets exactly one, correct reply", async () => {
    for (const port of ring.ports) {
      using client = await RawRespClient.connect(port);
      await waitForLeaders(client);
      for (let n = 0; n < KEYS; n += 1) await client.command('SET', `read-${n}`, String(n));
      // Nothing is written for so long that every lease has run out.
      await sleep(2 * LEADER_OPTIONS.leaseMs);
      const replies = await Promise.all(Array.from({ length: KEYS }, (_, n) => client.command('GET', `read-${n}`)));
      assert.deepEqual(
        replies.map(String),
        Array.from({ length: KEYS }, (_, n) => String(n)),
      );
      assert.equal(await client.command('PING'), 'PONG');
    }
  });

  test('no increment is lost or applied twice while nodes die and return', async () => {
    using client = await RawRespClient.connect(ring.node(1).port);
    await waitForLeaders(client);
    const acknowledged = new Array<number>(KEYS).fill(0);
    const unknown = new Array<number>(KEYS).fill(0);
    let isOver = false;
    const counting = acknowledged.map(async (_, n) => {
      using counter = await RawRespClient.connect(ring.node(1).port);
      while (!isOver) {
        const reply = await counter.command('INCR', keyOf(n));
        if (typeof reply === 'number') acknowledged[n] = (acknowledged[n] as number) + 1;
        else if (reply instanceof ErrorReply && reply.message.startsWith('UNKNOWN'))
          unknown[n] = (unknown[n] as number) + 1;
      }
    });
    for (const number of [2, 3]) {
      const node = ring.node(number);
      await node.kill();
      await waitForLeaders(client);
      await node.restart();
      await waitUntilJoined(node);
      await ring.waitForNodesUp(1, 3);
      using back = await RawRespClient.connect(node.port);
      await waitForLeaders(back);
    }
    isOver = true;
    await Promise.all(counting);
    for (const [n, least] of acknowledged.entries()) {
      const value = Number(await client.command('INCRBY', keyOf(n), '0'));
      const isExact = least > 0 && value >= least && value <= least + (unknown[n] as number);
      assert.ok(isExact, `${keyOf(n)} is ${value}: ${least} were acknowledged, ${unknown[n]} are unknown`);
    }
  });

  test('a rolling restart fails no request on the nodes that are running', async () => {
    const keys = Array.from({ length: 40 }, (_, n) => `rolling-${n}`).sort();
    let rounds = 0;
    for (const [at, node] of ring.nodes.entries()) {
      using client = await RawRespClient.connect(ring.node(((at + 1) % 3) + 1).port);
      await waitUntilReplicasCaughtUp(ring.nodes);
      let isBack = false;
      const restart = async (): Promise<void> => {
        await node.stop();
        await node.restart();
        await waitUntilJoined(node);
      };
      const serve = async (): Promise<void> => {
        while (!isBack) {
          rounds += 1;
          assert.deepEqual(
            await Promise.all(keys.map((key) => client.command('INCR', key))),
            keys.map(() => rounds),
          );
          assert.deepEqual(
            String((await client.command('KEYS', 'rolling-*')) as Buffer[])
              .split(',')
              .sort(),
            keys,
          );
        }
      };
      await Promise.all([serve(), restart().finally(() => (isBack = true))]);
    }
  });

  test('without a majority the surviving replica answers DBSIZE, except at strict consistency', async () => {
    using client = await RawRespClient.connect(ring.node(1).port);
    await client.command('SELECT', '7');
    await client.command('TORC.LEVEL', 'write', 'all');
    await until(
      'every replica has the keys',
      ELECTED_MS,
      async () => (await client.command('MSET', 'a', '1', 'b', '2', 'c', '3')) === 'OK',
    );
    await Promise.all([ring.node(2).kill(), ring.node(3).kill()]);
    for (const level of ['quorum', 'one']) {
      await client.command('TORC.LEVEL', 'read', level);
      assert.equal(await client.command('DBSIZE'), 3);
    }
    await client.command('TORC.LEVEL', 'read', 'strict');
    const reply = await client.command('DBSIZE');
    assert.ok(reply instanceof ErrorReply && reply.message.startsWith('UNAVAILABLE'));
  });
});
