/** A loss through an old copy of a disk is reported, whatever the database and the last writes, and nothing else is. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { flushAndCompactAllMembers } from '@torc/sim/cluster/convergence';
import { type Pipeline, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';
import { fork, savedLines } from './fork.ts';
import { isCaughtUp, start } from './ring.ts';

const CACHE = 'CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru';
const SHARDED = { unsharded: [], partitionBits: 2 };
const SIBLINGS = { buckets: DEFAULT_BUCKETS.map((bucket) => ({ ...bucket, conflict: 'siblings' as const })) };

const DATABASES: readonly (readonly [string, SimRingOptions, string])[] = [
  ['an unsharded database', {}, 'PING'],
  ['a sharded cache', SHARDED, CACHE],
  ['an unsharded cache with siblings', SIBLINGS, CACHE],
];

/** Stores so many keys that a flush writes marks. */
async function fill(send: Pipeline, count = 1500): Promise<void> {
  for (let first = 0; first < count; first += 500)
    await send(`MSET ${Array.from({ length: 500 }, (_, n) => `{k}filler:${first + n} 1`).join(' ')}`);
}

interface Loss {
  readonly before?: (send: Pipeline, ring: SimRing) => Promise<unknown>;
  readonly lost: (send: Pipeline, ring: SimRing) => Promise<unknown>;
  readonly saved: RegExp;
}

const SAVED_VALUE = /"{k}","type":"string",("expiresAtMs":\d{9,},)?"value":"new"/;

const LOSSES: Readonly<Record<string, Loss>> = {
  'a new key': { lost: (send) => send('SET {k} new'), saved: SAVED_VALUE },
  'an overwrite': { before: (send) => send('SET {k} old'), lost: (send) => send('SET {k} new'), saved: SAVED_VALUE },
  'a key with a TTL': { lost: (send) => send('SET {k} new EX 1000'), saved: SAVED_VALUE },
  'a delete': {
    before: (send) => send('SET {k} old'),
    lost: (send) => send('DEL {k}'),
    saved: /"{k}","type":"string","expiresAtMs":1,/,
  },
  'a write before keys that were created and deleted': {
    lost: async (send) => {
      await send('SET {k} new');
      for (let n = 0; n < 20; n += 1) await send(`SET {k}${n} 1`, `DEL {k}${n}`);
    },
    saved: SAVED_VALUE,
  },
  'a write before keys that have expired': {
    lost: async (send, { world }) => {
      await send('SET {k} new');
      for (let n = 0; n < 20; n += 1) await send(`SET {k}${n} 1 PX 100`);
      await world.pass(3000);
    },
    saved: SAVED_VALUE,
  },
  'a write after a flush': {
    before: async (send, { world }) => {
      await fill(send);
      await send('FLUSHDB');
      await world.pass(5000);
    },
    lost: (send) => send('SET {k} new'),
    saved: SAVED_VALUE,
  },
  'a small flush': {
    before: (send) => send('SET {k} old'),
    lost: (send) => send('FLUSHDB'),
    saved: /"{k}","type":"string","expiresAtMs":1,/,
  },
  'a large flush': {
    before: async (send, { world }) => {
      // A ring's first large flush needs every member, for a format upgrade.
      for (const command of ['FLUSHDB', 'PING']) await fill(send).then(() => send(command));
      await world.pass(5000);
    },
    lost: (send) => send('FLUSHDB'),
    saved: /"FLUSHDB of slots \d+-\d+","type":"string","expiresAtMs":1,/,
  },
};

for (const [database, options, setting] of DATABASES) {
  for (const [name, { before, lost, saved }] of Object.entries(LOSSES)) {
    test(`the loss of ${name} is reported in ${database}`, async () => {
      const ring = await SimRing.start(options);
      const send = ring.pipeline('n1');
      await send(setting);
      await before?.(send, ring);
      await ring.world.pass(500);
      await fork(ring, () => lost(send, ring));
      assert.match(JSON.stringify(savedLines(ring, 'n1')), saved);
    });
  }

  for (const isFlushed of [false, true])
    test(`a member that misses ${isFlushed ? 'a flush' : 'deletes'} and the purge reports no loss in ${database}`, async () => {
      const ring = await SimRing.start({ ...options, hintPolicy: { tombstoneGraceMs: 0 } });
      const { world } = ring;
      const send = ring.pipeline('n2');
      await send(setting);
      await fill(send);
      await send('FLUSHDB');
      await world.pass(1500);
      await send('SET {k}a 1', 'SET {k}b 1', 'SET {k}c 1 PX 2000', 'DEL {k}missing');
      await ring.stopNode('n1');
      await send('DEL {k}a {k}b');
      if (isFlushed) await fill(send).then(() => send('FLUSHDB'));
      await world.pass(8000);
      if (setting === CACHE)
        for (const id of ['n2', 'n3'])
          await world.settle(ring.node(id).node.evictor.settings.raiseHorizon(0, ring.sim(id).clock.wallMs() - 5000));
      await flushAndCompactAllMembers(world);
      await send('SET {k}b 2');
      // A restarted leader does not know which tombstones it has purged.
      for (const id of ['n2', 'n3']) await ring.stopNode(id);
      await start(ring, 'n2', 'n3');
      await world.pass(3000);
      await start(ring, 'n1');
      await world.pass(3000);
      await world.until(() => isCaughtUp(ring));
      assert.deepEqual([savedLines(ring, 'n1'), savedLines(ring, 'n1', 'uncertain')], [[], []]);
    });
}

/** Writes twice the budget of `SMALL_CACHE`. A third of the keys expire soon, and the others late. */
async function churn(send: Pipeline, prefix: string): Promise<void> {
  const setOf = (n: number): string => `SET ${prefix}${n} ${'.'.repeat(440)} PX ${n % 3 === 0 ? 2000 : 1e6}`;
  for (let first = 0; first < 200; first += 10) await send(...Array.from({ length: 10 }, (_, n) => setOf(first + n)));
}

const SMALL_CACHE = 'CONFIG SET maxmemory 50kb maxmemory-policy';

for (const policy of ['allkeys-lru', 'volatile-ttl']) {
  test(`the loss of a write is reported while ${policy} evicts on both sides`, async () => {
    const ring = await SimRing.start();
    const send = ring.pipeline('n1');
    await send(`${SMALL_CACHE} ${policy}`);
    await churn(send, 'a');
    const write = (): Promise<unknown> => churn(send, 'b').then(() => send('SET {k} new'));
    await fork(ring, write, () => churn(ring.pipeline('n2'), 'c'));
    assert.match(JSON.stringify(savedLines(ring, 'n1')), SAVED_VALUE);
  });

  test(`members whose keys ${policy} evicts, expires and purges in their absence report no loss`, async () => {
    const ring = await SimRing.start({ ...SHARDED, always: ['horizon-rises-early'] });
    const { world } = ring;
    await ring.pipeline('n1')(`${SMALL_CACHE} ${policy}`);
    for (const [absent, ...others] of [
      ['n1', 'n2', 'n3'],
      ['n2', 'n3', 'n1'],
      ['n3', 'n1', 'n2'],
    ] as const) {
      await churn(ring.pipeline(absent), 'a');
      await ring.stopNode(absent);
      for (const prefix of ['b', 'c']) await churn(ring.pipeline(others[0]), prefix).then(() => world.pass(7000));
      await churn(ring.pipeline(others[0]), 'd');
      await flushAndCompactAllMembers(world);
      assert.equal(ring.node(others[0]).node.evictor.settings.horizonOf(0) > 0, policy === 'allkeys-lru');
      for (const id of others) await ring.stopNode(id);
      await start(ring, ...others);
      await world.pass(3000);
      await start(ring, absent);
      await world.pass(3000);
      await world.until(() => isCaughtUp(ring));
      assert.deepEqual([savedLines(ring, absent), savedLines(ring, absent, 'uncertain')], [[], []]);
    }
  });
}
