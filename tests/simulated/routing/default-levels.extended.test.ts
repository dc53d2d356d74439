/** Default levels with each kind of command, and through changes of the ring. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberChangeRequest } from '@torc/ring/membership/change-results';
import { RingApi } from '@torc/control/ring-api';
import { nodesInDc, type SimRing } from '@torc/testkit/sim-ring';
import { expectReplies, FAILOVER_MS, setLevels, startRing } from './default-levels.ts';

const SCRIPT = `EVAL "return redis.call('SET', KEYS[1], 'v')" 1 k`;

function apiOf(ring: SimRing, id = 'n1'): RingApi {
  return new RingApi(ring.node(id), ring.sim(id).clock);
}

async function apply(ring: SimRing, request: MemberChangeRequest): Promise<string> {
  const outcome = await ring.world.settle(apiOf(ring).growth.apply(request));
  return 'refused' in outcome ? outcome.message : 'OK';
}

function replicas(replicaCount: number): MemberChangeRequest {
  return { kind: 'replicas', factor: { replicaCount, replicaCountByDc: [] } };
}

for (const [layout, options] of Object.entries({ unsharded: {}, sharded: { unsharded: [] } })) {
  test(`${layout}: every write that uses a database has its level, at the leader and when forwarded`, async () => {
    const ring = await startRing({ ...options, multiOverSlots: 'atomic' }, '1 WRITE all');
    await expectReplies(ring.pipeline('n1'), ['SET k v; MOVE k 1', '1'], ['SELECT 1; RPUSH list a', '1']);
    await ring.stopNode('n3');
    await ring.world.pass(FAILOVER_MS);
    for (const client of [ring.pipeline('n1'), ring.pipeline('n2')]) {
      await expectReplies(
        client,
        [SCRIPT, 'OK'],
        ['SELECT 1; MULTI; SELECT 0; SET k v; SELECT 2; SET k v; EXEC', 'OK OK OK OK'],
        ...[
          'SELECT 1; SET k w',
          'MSET a 1 b 2',
          SCRIPT,
          'BLPOP list 1',
          'FLUSHDB',
          'WATCH k; SELECT 0; MULTI; SET k w; EXEC',
          'SELECT 0; MULTI; SET k w; SELECT 1; SET k w; EXEC',
          'SELECT 0; COPY k k DB 1 REPLACE',
          'SET m v; MOVE m 1',
          'FLUSHALL',
        ].map((commands) => [commands, 'UNAVAILABLE'] as const),
        ['SELECT 1; GET k', 'v'],
      );
    }
  });

  test(`${layout}: a node that is cut off serves no read and keeps no hint for a strict database`, async () => {
    const ring = await startRing(options, '1 READ strict WRITE strict', '0 READ one WRITE one');
    await expectReplies(ring.pipeline('n1'), ['SADD set a', '1'], ['SELECT 1; SET k v', 'OK'], ['WAIT 2 1000', '2']);
    const cut = ring.cutOff('n3');
    await ring.world.pass(FAILOVER_MS);
    const client = ring.pipeline('n3');
    await expectReplies(client, ['SMEMBERS set', 'a']);
    await client('MULTI', 'SET k w', 'SELECT 1', 'SET k w', 'EXEC');
    for (const command of ['MGET a b', 'EXISTS k', 'SCAN 0', 'KEYS *', 'TORC.GET k', 'TORC.PUT k w', 'UNLINK k'])
      await expectReplies(client, [`SELECT 1; ${command}`, 'UNAVAILABLE']);
    cut.heal();
    await ring.world.pass(FAILOVER_MS);
    await expectReplies(client, ['GET k', 'v']);
  });
}

test('a flush does not take its list of keys from a stale replica', async () => {
  const settings = ['0 READ one', '1 WRITE strict', '2 READ one WRITE local_quorum', '3 WRITE local_quorum'];
  const ring = await startRing({ unsharded: [] }, ...settings);
  const cut = ring.cutOff('n3');
  await ring.world.pass(FAILOVER_MS);
  for (const db of [0, 1, 2, 3]) await expectReplies(ring.pipeline('n1'), [`SELECT ${db}; SET k v`, 'OK']);
  for (const db of [0, 1, 2, 3]) await expectReplies(ring.pipeline('n3'), [`SELECT ${db}; FLUSHDB`, 'UNAVAILABLE']);
  cut.heal();
  await ring.world.pass(FAILOVER_MS);

  const lag = ring.cutOff('n3');
  await expectReplies(ring.pipeline('n1'), ['SET late v', 'OK']);
  ring.world.clock.setTimer(100, () => lag.heal());
  await expectReplies(ring.pipeline('n3'), ['FLUSHDB', 'OK']);
  await expectReplies(ring.pipeline('n1'), ['TORC.LEVEL READ strict; EXISTS k late', '0']);
});

const THREE_DCS = {
  members: [...nodesInDc('a', 2), ...nodesInDc('b', 2), ...nodesInDc('c', 1)],
  replicaCount: 5,
  replicaCountByDc: Object.entries({ a: 2, b: 2, c: 1 }).map(([dc, replicaCount]) => ({ dc, replicaCount })),
  unsharded: [],
};

for (const setting of ['0 WRITE local_quorum', '0 READ local_quorum']) {
  test(`a flush asks the leader if only one of its levels allows the local replica: ${setting}`, async () => {
    const ring = await startRing(THREE_DCS, setting);
    const key = ['k', 'l', 'm', 'n', 'o', 'p'].find((one) => ring.leader(one) !== 'c1');
    const lag = ring.cutOff('c1');
    await expectReplies(ring.pipeline('a1'), [`TORC.LEVEL WRITE strict; SET ${key} v`, 'OK']);
    ring.world.clock.setTimer(100, () => lag.heal());
    await expectReplies(ring.pipeline('c1'), ['FLUSHDB', 'OK']);
    await ring.world.pass(FAILOVER_MS);
    await expectReplies(ring.pipeline('a1'), [`TORC.LEVEL READ strict; EXISTS ${key}`, '0']);
  });
}

test('without a leader, a scan at local_quorum needs a local majority, and a flush fails', async () => {
  const ring = await startRing(THREE_DCS, '0 READ local_quorum', '1 WRITE local_quorum');
  const client = ring.pipeline('a1');
  await expectReplies(client, ['SET k v', 'OK']);
  await ring.world.pass(FAILOVER_MS);
  ring.cutOff('a1', 'a2');
  await ring.world.pass(FAILOVER_MS);
  await expectReplies(client, ['GET k', 'v'], ['KEYS *', 'k'], ['SELECT 1; FLUSHDB', 'UNAVAILABLE']);
  await ring.stopNode('a2');
  await ring.world.pass(FAILOVER_MS);
  for (const command of ['FLUSHDB', 'SELECT 0; GET k', 'KEYS *']) await expectReplies(client, [command, 'UNAVAILABLE']);
});

test('a change reaches open connections, an absent member and a new one, and survives a crash', async () => {
  const ring = await startRing({}, '0 READ one WRITE one');
  const changed = ['TORC.LEVEL', 'read quorum write strict'] as const;
  const open = ring.pipeline('n2');
  await expectReplies(open, ['TORC.LEVEL', 'read one write one']);
  await ring.stopNode('n3');
  assert.equal(await setLevels(ring, '0 READ default WRITE strict'), 'OK');
  await expectReplies(open, changed);
  await ring.startNode('n3');
  await ring.world.pass(FAILOVER_MS);
  const node = { id: 'n4', host: 'n4', rack: 'r', dc: 'a', weight: 100, address: 'n4:7379' };
  assert.equal(await apply(ring, { kind: 'add', node }), 'OK');
  await ring.world.pass(FAILOVER_MS);
  for (const id of ['n3', 'n4']) await expectReplies(ring.pipeline(id), changed);
  ring.cutOff('n1');
  ring.sim('n1').crash('process');
  await ring.startNode('n1');
  assert.match(await setLevels(ring, '0 WRITE one'), /too few members can be reached: nothing was changed/);
  await expectReplies(ring.pipeline('n1'), changed);
});

test('a level above N is refused, and so is a change that leaves too few replicas for a level', async () => {
  const ring = await startRing({ levels: { read: 'two', write: 'quorum' } }, '5 WRITE three');
  assert.match(await setLevels(ring, '5 READ 4'), /the read level 4 needs 4 replicas, but the ring has 3/);
  for (const request of [replicas(2), { kind: 'remove', node: 'n3', allowsFewerCopies: true } as const])
    assert.match(
      await apply(ring, request),
      /write level three of database 5 needs 3 replicas, but the ring would have 2/,
    );
  assert.equal(await setLevels(ring, '5 WRITE all'), 'OK');
  const refusal = await ring.world.settle(apiOf(ring, 'n2').growth.plan(replicas(1)));
  assert.match(JSON.stringify(refusal), /--read-level or --write-level of n1 needs 2 replicas/);
  assert.equal(await apply(ring, replicas(2)), 'OK');
  assert.match(await setLevels(ring, '5 WRITE three'), /but the ring has 2/);
});

test('the plan of an evacuation warns of a level that the remaining replicas cannot meet', async () => {
  const replicaCountByDc = ['a', 'b'].map((dc) => ({ dc, replicaCount: 2 }));
  const members = [...nodesInDc('a', 2), ...nodesInDc('b', 2)];
  const ring = await startRing({ members, replicaCount: 4, replicaCountByDc }, '0 WRITE three');
  const plan = await ring.world.settle(apiOf(ring, 'a1').dcs.plan({ action: 'evacuate', dc: 'b' }));
  assert.match('warnings' in plan ? plan.warnings.join() : plan.message, /would have 2: its commands fail/);
});

test('a local level fails only on the nodes of a data centre without replicas', async () => {
  const members = [...nodesInDc('a', 1), ...nodesInDc('b', 1)];
  const settings = ['0 WRITE local_one', '1 WRITE local_quorum', '2 WRITE each_quorum'];
  const ring = await startRing({ members, replicaCount: 1 }, ...settings);
  for (const db of [0, 1, 2]) {
    for (const { id } of members) {
      const isMet = db === 2 || ring.replicas('k', db).includes(id);
      await expectReplies(ring.pipeline(id), [`SELECT ${db}; SET k v`, isMet ? 'OK' : 'LEVEL']);
    }
  }
});

test('a blocking read goes to the leader, which confirms its leadership at strict and all', async () => {
  const read = 'XREAD BLOCK 10000 STREAMS s 0';
  for (const [ofDatabase, ofConnection, role, expected] of [
    ['one', 'default', 'follower', 'UNAVAILABLE'],
    ['one', 'default', 'leader', 's,1-0,f,v'],
    ['strict', 'default', 'leader', 'UNAVAILABLE'],
    ['all', 'default', 'leader', 'UNAVAILABLE'],
    ['strict', 'quorum', 'leader', 's,1-0,f,v'],
    ['default', 'all', 'leader', 'UNAVAILABLE'],
  ] as const) {
    const ring = await startRing({}, `0 READ ${ofDatabase} WRITE all`);
    const id = ring.replicas('s').find((one) => (one === ring.leader('s')) === (role === 'leader')) as string;
    const client = ring.pipeline(id);
    await expectReplies(client, [`XADD s 1 f v; ${read}`, 's,1-0,f,v']);
    // A leader's lease is still valid just after the cut.
    ring.cutOff(id);
    await expectReplies(client, [`TORC.LEVEL READ ${ofConnection}; ${read}`, expected]);
  }
});

test('a starting member fetches the levels that it missed, or keeps its stored levels if it is cut off', async () => {
  const ring = await startRing({});
  const writeLevelAtStart = async (): Promise<unknown> => {
    await ring.startNode('n3');
    const { levels, node } = ring.node('n3');
    return ring.world.settle(levels.catchUp().then(() => node.levels.of(0).write));
  };
  await ring.stopNode('n3');
  assert.equal(await setLevels(ring, '0 WRITE strict'), 'OK');
  assert.equal(await writeLevelAtStart(), 'strict');
  await ring.stopNode('n3');
  assert.equal(await setLevels(ring, '0 WRITE all'), 'OK');
  const cut = ring.cutOff('n3');
  assert.equal(await writeLevelAtStart(), 'strict');
  cut.heal();
  await ring.world.pass(FAILOVER_MS);
  await expectReplies(ring.pipeline('n3'), ['TORC.LEVEL', 'read quorum write all']);
});
