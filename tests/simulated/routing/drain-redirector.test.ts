/**
 * Tests that a member about to be removed redirects node-redis cluster clients, and keeps serving all other clients.
 */
import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { type Pipeline, type PlainReply, SimRing } from '@torc/testkit/sim-ring';
import { SHARDED, drain } from '../../support/sharded-ring.ts';

const KEYS = Array.from({ length: 40 }, (_, n) => `k${n}`);

describe('a member that has handed over its last replica', () => {
  let ring: SimRing;
  /** `own` is a key whose master was n4. `foreign` is a key of which n4 had no replica. */
  let own: string, foreign: string;
  let cluster5: Pipeline, plain5: Pipeline, version6: Pipeline, otherLibrary: Pipeline;
  const pushes: Record<string, PlainReply[]> = {};

  async function connect(label: string, protocol: number, library: string, version: string): Promise<Pipeline> {
    const ask = ring.pipeline('n4', (push) => (pushes[label] ??= []).push(push));
    await ask(`HELLO ${protocol}`, `CLIENT SETINFO LIB-VER ${version}`, `CLIENT SETINFO LIB-NAME ${library}`);
    assert.deepEqual(await ask(`SET ${own} v`), ['OK']);
    return ask;
  }

  before(async () => {
    ring = await SimRing.start({ ...SHARDED, nodes: 4, partitionBits: 4 });
    const ask = ring.pipeline('n4');
    const [ranges] = (await ask('CLUSTER SLOTS')) as [[number, number, ...[string][]][]];
    const slots = (await ask(...KEYS.map((key) => `CLUSTER KEYSLOT ${key}`))) as number[];
    const hosts = slots.map((slot) => {
      const [, , ...nodes] = ranges.find(([from, to]) => from <= slot && slot <= to) ?? assert.fail();
      return nodes.map(([host]) => host);
    });
    own = KEYS[hosts.findIndex(([master]) => master === 'n4')] ?? assert.fail();
    foreign = KEYS[hosts.findIndex((all) => !all.includes('n4'))] ?? assert.fail();
    cluster5 = await connect('cluster5', 2, 'node-redis', '5.12.1');
    plain5 = await connect('plain5', 2, 'node-redis', '5.12.1');
    version6 = await connect('version6', 3, 'node-redis', '6.4.0');
    otherLibrary = await connect('other', 3, 'ioredis', '6.2.0');
    await plain5(`GET ${foreign}`);
    await drain(ring, 'n4');
  });

  test('redirects a node-redis 5 cluster client with MOVED for one second, and then serves it again', async () => {
    for (const reply of await cluster5(`SET ${own} 1`, `SET ${own} 2`)) {
      assert.match(reply as string, /^-MOVED \d+ n[123]:7379$/);
    }
    await ring.world.pass(1000);
    assert.deepEqual(await cluster5(`GET ${own}`), ['v']);
  });

  test('pushes SMIGRATED for all slots only to node-redis 6 clients, and keeps serving them', async () => {
    assert.deepEqual(Object.keys(pushes), ['version6']);
    const [[kind, , moves]] = pushes['version6'] as [[string, number, [string, string, string][]]];
    assert.equal(kind, 'SMIGRATED');
    assert.deepEqual(
      moves.map(([from, to]) => `${from} ${to}`).sort(),
      ['n1', 'n2', 'n3'].map((host) => `n4:7379 ${host}:7379`),
    );
    const ranges = moves.flatMap(([, , text]) => text.split(',')).map((range) => range.split('-').map(Number));
    assert.equal(
      ranges.reduce((sum, [from = 0, to = 0]) => sum + to - from + 1, 0),
      16384,
    );
    assert.deepEqual(await version6(`GET ${own}`), ['v']);
  });

  test('does not redirect clients other than node-redis, non-cluster clients or new connections', async () => {
    for (const ask of [otherLibrary, plain5, await connect('late', 2, 'node-redis', '5.12.1')]) {
      assert.deepEqual(await ask(`GET ${own}`), ['v']);
    }
  });
});
