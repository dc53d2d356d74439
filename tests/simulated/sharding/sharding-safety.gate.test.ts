/** The record of the uses that sharding would affect, on a ring. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { withChecksum } from '@torc/node/documents/small-file';
import { assessShardingSafety } from '@torc/control/layout/sharding-safety';
import type { DatabaseMultiSlotUsage } from '@torc/node/usage/multi-slot-usage-record';
import { MembershipApi } from '@torc/control/moves/membership-api';
import type { NodeStatus } from '@torc/server/status';
import { SimRing } from '@torc/testkit/sim-ring';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { runPipeline, SHARDED, BOTH_LAYOUTS, UNSHARDED, type CommandArgs } from '../databases/two-layouts.ts';

const setting = (...keys: string[]): string => keys.map((key) => `redis.call('SET', '${key}', 1)`).join(' ');

const REJECTION = /CROSSSLOT|not allowed inside a transaction|a script cannot run/;

const CASES: readonly (readonly [DatabaseMultiSlotUsage['verdict'], ...CommandArgs[]])[] = [
  ['safe', 'SET a 1', 'GET b', 'DEL a', 'MGET {a}1 {a}2', 'SINTER {a}1 {a}2', 'KEYS *', 'DBSIZE', 'FLUSHDB'],
  ['safe', 'WATCH {a}1', 'MULTI', 'INCR {a}1', 'INCR {a}2', 'PING', 'EXEC'],
  ['safe', 'WATCH a b', 'UNWATCH', 'MULTI', 'RENAME a b', 'DISCARD'],
  ['safe', ['EVAL', setting('{a}undeclared'), '1', 'a'], ['EVAL', setting('{b}1', '{b}2'), '0']],
  ['safe', 'SORT {a}list BY {a}weight*'],
  ['slower', 'MSET a 1 b 2'],
  ['slower', 'MGET a b'],
  ['slower', 'DEL a b'],
  ['slower', 'LCS a b'],
  ['loses-atomicity', 'BLPOP l1 l2 0.01'],
  ['slower', 'MULTI', 'SET a 1', 'GET b', 'EXEC'],
  ['loses-atomicity', 'MULTI', 'SET a 1', 'DBSIZE', 'EXEC'],
  ['fails', 'MULTI', 'KEYS *', 'EXEC'],
  ['fails', 'MULTI', 'FLUSHDB', 'EXEC'],
  ['fails', ['EVAL', `${setting('a', 'b')} return redis.call('RANDOMKEY')`, '0']],
  ['fails', 'MULTI', 'INCR a', 'TORC.GET b', 'EXEC'],
  ['fails', 'MULTI', 'TORC.GET a', ['EVAL', setting('b'), '1', 'a'], 'EXEC'],
  ['fails', ['EVAL_RO', "return redis.call('DBSIZE')", '0']],
  ['slower', 'RENAME a b'],
  ['slower', 'MSETNX a 1 b 2'],
  ['slower', 'BLMOVE l1 l2 LEFT LEFT 0.01'],
  ['slower', 'XREAD STREAMS s1 s2 0 0'],
  ['slower', 'SORT list BY weight*'],
  ['slower', 'MULTI', 'INCR a', 'INCR b', 'EXEC'],
  ['slower', 'MULTI', 'SINTER s1 s2', 'EXEC'],
  ['slower', 'WATCH a', 'MULTI', 'SET b 1', 'EXEC'],
  ['slower', ['EVAL', 'return 1', '2', 'a', 'b']],
  ['slower', ['EVAL', setting('b'), '1', 'a']],
  ['slower', ['EVAL', setting('a', 'b'), '0']],
  ['slower', ['EVAL', "return redis.call('MGET', 'a', 'b')", '0']],
  ['slower', 'MULTI', ['EVAL', setting('a'), '0'], 'EXEC'],
  ['slower', ['EVAL', "return redis.call('SCAN', 0)", '0']],
];

function verdicts({ members }: ClusterWorld): (string | undefined)[] {
  return members.map(({ member }) => member?.node.uses.of(UNSHARDED).verdict);
}

async function agreeOn(world: ClusterWorld, verdict: string, message = `the verdict is not ${verdict}`): Promise<void> {
  await world.scheduler.runUntil(() => verdicts(world).every((one) => one === verdict), 10_000);
  assert.deepEqual(verdicts(world), [verdict, verdict, verdict], message);
}

test('an unsharded database records exactly those commands that would fail if it were sharded', async () => {
  const { world } = await SimRing.start(BOTH_LAYOUTS);
  for (const member of world.members) {
    for (const [verdict, ...commands] of CASES) {
      const name = `${member.id}: ${commands.join('; ')}`;
      const sharded = await runPipeline(world, member, SHARDED, ...commands);
      assert.equal(REJECTION.test(sharded.join()), verdict === 'fails', name);
      assert.doesNotMatch(
        (await runPipeline(world, member, UNSHARDED, ...commands)).join(),
        /CROSSSLOT|ERR (?!no such key)/,
        name,
      );
      await agreeOn(world, verdict, name);
      await runPipeline(world, member, UNSHARDED, `TORC.DB CLEARUSES ${UNSHARDED}`);
      assert.deepEqual(verdicts(world), ['safe', 'safe', 'safe'], name);
    }
  }
  assert.equal(world.members[0]?.running.node.uses.of(SHARDED).verdict, 'safe');
});

for (const [name, options, verdict, ...commands] of [
  ['--multi-over-slots each', { multiOverSlots: 'each' }, 'loses-atomicity', 'MULTI', 'SET a 1', 'GET b', 'EXEC'],
  ['--multi-over-slots each', { multiOverSlots: 'each' }, 'loses-atomicity', 'MGET a b'],
  ['--write-level sloppy', { levels: { write: 'sloppy' } }, 'loses-atomicity', 'MSET a 1 b 2'],
  ['--read-level one', { levels: { read: 'one' } }, 'loses-atomicity', 'MGET a b'],
  ['--multi-over-slots refuse', { multiOverSlots: 'refuse' }, 'fails', 'MULTI', 'SET a 1', 'GET b', 'EXEC'],
] as const) {
  test(`with ${name}, the verdict of ${commands.join('; ')} is ${verdict}`, async () => {
    const { world } = await SimRing.start({ ...BOTH_LAYOUTS, ...options });
    await runPipeline(world, world.members[0] as SimMember, UNSHARDED, ...commands);
    await agreeOn(world, verdict);
  });
}

test('the record of cross-slot commands survives crashes, and stays cleared when a down member returns', async () => {
  const { world } = await SimRing.start(BOTH_LAYOUTS);
  const [n1, n2, n3] = world.members as [SimMember, SimMember, SimMember];
  await runPipeline(world, n1, UNSHARDED, 'RENAME a b');
  await world.pass(1000);
  for (const member of world.members) member.crash('dropped');
  n3.loseDisk();
  await world.start();
  await world.pass(3000);
  await agreeOn(world, 'slower');
  const { safe, warnings } = await world.settle(assessShardingSafety(n3.running.node, [UNSHARDED]));
  assert.deepEqual(safe, [UNSHARDED]);
  assert.match(warnings.join(), /^database 1 has run commands that would be slower .* mostly RENAME$/);

  n3.crash('process');
  await runPipeline(world, n2, UNSHARDED, `TORC.DB CLEARUSES ${UNSHARDED}`);
  await world.settle(n3.start());
  await agreeOn(world, 'safe');
});

test('the pre-sharding safety check passes after a cross-slot MGET, but fails with most members down', async () => {
  const { world } = await SimRing.start(BOTH_LAYOUTS);
  const [n1, ...others] = world.members as [SimMember, SimMember, SimMember];
  await runPipeline(world, n1, UNSHARDED, 'MGET a b');
  const safety = await world.settle(assessShardingSafety(n1.running.node, [UNSHARDED]));
  assert.deepEqual([safety.safe, safety.warnings.length], [[UNSHARDED], 1]);
  for (const member of others) member.crash('process');
  assert.deepEqual((await world.settle(assessShardingSafety(n1.running.node, [UNSHARDED]))).safe, []);
});

test('a member of release 0.6 is told that its record is current, although that has daily peaks too', async () => {
  const ring = await SimRing.start(BOTH_LAYOUTS);
  const entry = `${UNSHARDED} slower 1735689600250 RENAME with keys 'a' and 'b'\n`;
  const document = asciiBytes(withChecksum(`torc uses 3\n${UNSHARDED} day-keys 1735689600000 2\n${entry}`));
  const deadlineMs = ring.sim('n1').clock.monotonicMs() + 1000;
  const asked = ring.node('n1').peers.ask(ring.sim('n2').actor, { kind: 'merge-uses', document }, deadlineMs);
  const reply = await ring.world.settle(asked);
  assert.ok(typeof reply === 'object' && reply.kind === 'uses-merged');
  assert.equal(reply.document, undefined);
  await agreeOn(ring.world, 'slower');
});

test('a transaction that selects an unsharded database is recorded there, through any member', async () => {
  const { world } = await SimRing.start(BOTH_LAYOUTS);
  for (const member of world.members) {
    const replies = await runPipeline(world, member, SHARDED, 'MULTI', `SELECT ${UNSHARDED}`, 'SINTER a b', 'EXEC');
    await agreeOn(world, 'slower', `${member.id}: ${replies.join()}`);
    await runPipeline(world, member, UNSHARDED, `TORC.DB CLEARUSES ${UNSHARDED}`);
  }
});

test('TORC.DB shows keys and their prefixes only to users who may read all keys', async () => {
  const ring = await SimRing.start(BOTH_LAYOUTS);
  const send = ring.pipeline('n1');
  await send(`SELECT ${UNSHARDED}`, 'RENAME secret:1 secret:2', 'ACL SETUSER watcher on >pw ~public:* +torc.db');
  await agreeOn(ring.world, 'slower');
  assert.match(String(await send('TORC.DB LIST')), /"keyPrefixes":\["secret:\*"\]/);
  await send('AUTH watcher pw');
  for (const reply of await send('TORC.DB LIST', 'TORC.DB CLEARUSES 0', 'TORC.DB UNCACHE 0')) {
    assert.match(String(reply), /"command":"RENAME"/);
    assert.doesNotMatch(String(reply), /secret/);
  }
});

test('after RESTORE, a permission does not shard database 0, and the plan moves whole copies or nothing', async () => {
  const { world } = await SimRing.start({ partitionBits: 3 });
  const [n1] = world.members as [SimMember];
  const [, payload = ''] = await runPipeline(world, n1, 0, `SET a ${'v'.repeat(20_000)}`, 'DUMP a');
  assert.deepEqual(await runPipeline(world, n1, 0, ['RESTORE', 'b', '0', payload]), ['OK']);
  await world.pass(500);
  const { rack = '', dc = '', weight = 1 } = world.topology.members[0] ?? {};
  const node = { id: 'n4', host: 'n4', address: 'n4', rack, dc, weight };
  const growth = new MembershipApi(n1.running, n1.clock);
  const plan = await world.settle(growth.plan({ kind: 'add', node }, { mayShard: [0] }));
  assert.ok('members' in plan, JSON.stringify(plan));
  assert.deepEqual(plan.shards, []);
  assert.match(plan.warnings.join(), /database 0 stays unsharded.*restored or imported/);
  const copyBytes = plan.members[0]?.bytesBefore ?? 0;
  assert.deepEqual(
    plan.members.map(({ bytesAfter }) => bytesAfter / copyBytes).sort((a, b) => a - b),
    [0, 1, 1, 1],
  );

  await runPipeline(world, n1, 5, 'SET a 1');
  assert.match(
    JSON.stringify(await world.settle(growth.plan({ kind: 'add', node }))),
    /"database 0, 5 stays unsharded/,
  );
});

test('TORC.STATUS names the latest command that got CROSSSLOT', async () => {
  const { world } = await SimRing.start({ ...BOTH_LAYOUTS, multiOverSlots: 'refuse' });
  const after = async (...commands: CommandArgs[]): Promise<string | undefined> => {
    await runPipeline(world, world.members[0] as SimMember, SHARDED, ...commands);
    const [json = ''] = await runPipeline(world, world.members[0] as SimMember, SHARDED, 'TORC.STATUS');
    return (JSON.parse(json) as NodeStatus).crossSlotError?.command;
  };
  assert.equal(await after('MGET a b', 'RENAME {a}1 {a}2'), undefined);
  assert.equal(await after('RENAME a b'), 'RENAME');
  assert.equal(await after('BLMOVE a b LEFT LEFT 1'), 'BLMOVE');
  assert.equal(await after(['EVAL', setting('a', 'b'), '0']), 'EVAL');
  assert.equal(await after('MULTI', ['EVAL', setting('b'), '1', 'a'], 'EXEC'), 'EXEC');
});
