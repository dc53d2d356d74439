/** The record of the uses that sharding would affect, on a ring. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assessShardingSafety } from '@torc/node/layout/sharding-safety';
import type { DatabaseMultiSlotUsage } from '@torc/node/databases/multi-slot-usage-record';
import { SimRing } from '@torc/testkit/sim-ring';
import type { ClusterWorld } from '../../src/cluster/cluster-world.ts';
import type { SimMember } from '../../src/cluster/sim-member.ts';
import { runPipeline, SHARDED, BOTH_LAYOUTS, UNSHARDED, type CommandArgs } from '../databases/two-layouts.ts';

const setting = (...keys: string[]): string => keys.map((key) => `redis.call('SET', '${key}', 1)`).join(' ');

const REJECTION = /CROSSSLOT .* torc db unshard 0|not allowed inside a transaction|a script cannot run/;

const CASES: readonly (readonly [DatabaseMultiSlotUsage['verdict'], ...CommandArgs[]])[] = [
  ['safe', 'SET a 1', 'GET b', 'DEL a', 'MGET {a}1 {a}2', 'SINTER {a}1 {a}2', 'KEYS *', 'DBSIZE', 'FLUSHDB'],
  ['safe', 'WATCH {a}1', 'MULTI', 'INCR {a}1', 'INCR {a}2', 'PING', 'EXEC'],
  ['safe', 'WATCH a b', 'UNWATCH', 'MULTI', 'RENAME a b', 'DISCARD'],
  ['safe', ['EVAL', setting('{a}undeclared'), '1', 'a'], ['EVAL', setting('{b}1', '{b}2'), '0']],
  ['safe', 'SORT {a}list BY {a}weight*'],
  ['loses-atomicity', 'MSET a 1 b 2'],
  ['loses-atomicity', 'MGET a b'],
  ['loses-atomicity', 'DEL a b'],
  ['loses-atomicity', 'LCS a b'],
  ['loses-atomicity', 'BLPOP l1 l2 0.01'],
  ['loses-atomicity', 'MULTI', 'SET a 1', 'GET b', 'EXEC'],
  ['loses-atomicity', 'MULTI', 'SET a 1', 'DBSIZE', 'EXEC'],
  ['fails', 'MULTI', 'KEYS *', 'EXEC'],
  ['fails', 'MULTI', 'FLUSHDB', 'EXEC'],
  ['fails', ['EVAL', "return redis.call('SCAN', 0)", '0']],
  ['fails', ['EVAL_RO', "return redis.call('DBSIZE')", '0']],
  ['fails', 'RENAME a b'],
  ['fails', 'MSETNX a 1 b 2'],
  ['fails', 'BLMOVE l1 l2 LEFT LEFT 0.01'],
  ['fails', 'XREAD STREAMS s1 s2 0 0'],
  ['fails', 'SORT list BY weight*'],
  ['fails', 'MULTI', 'INCR a', 'INCR b', 'EXEC'],
  ['fails', 'MULTI', 'SINTER s1 s2', 'EXEC'],
  ['fails', 'WATCH a', 'MULTI', 'SET b 1', 'EXEC'],
  ['fails', ['EVAL', 'return 1', '2', 'a', 'b']],
  ['fails', ['EVAL', setting('b'), '1', 'a']],
  ['fails', ['EVAL', setting('a', 'b'), '0']],
  ['fails', ['EVAL', "return redis.call('MGET', 'a', 'b')", '0']],
  ['fails', 'MULTI', ['EVAL', setting('a'), '0'], 'EXEC'],
];

function verdicts({ members }: ClusterWorld): (string | undefined)[] {
  return members.map(({ member }) => member?.node.uses.of(UNSHARDED).verdict);
}

async function agreeOn(world: ClusterWorld, verdict: string, message?: string): Promise<void> {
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

test('the record of cross-slot commands survives crashes, and stays cleared when a down member returns', async () => {
  const { world } = await SimRing.start(BOTH_LAYOUTS);
  const [n1, n2, n3] = world.members as [SimMember, SimMember, SimMember];
  await runPipeline(world, n1, UNSHARDED, 'RENAME a b');
  await world.pass(1000);
  for (const member of world.members) member.crash('dropped');
  n3.loseDisk();
  await world.start();
  await agreeOn(world, 'fails');
  const { isSafe, warnings } = await world.settle(assessShardingSafety(n3.running.node, UNSHARDED));
  assert.equal(isSafe, false);
  assert.match(warnings.join(), /^database 1 has run commands that would fail .* RENAME with keys 'a' and 'b'$/);

  n3.crash('process');
  await runPipeline(world, n2, UNSHARDED, `TORC.DB CLEARUSES ${UNSHARDED}`);
  await world.settle(n3.start());
  await agreeOn(world, 'safe');
});

test('the pre-sharding safety check passes after a cross-slot MGET, but fails with most members down', async () => {
  const { world } = await SimRing.start(BOTH_LAYOUTS);
  const [n1, ...others] = world.members as [SimMember, SimMember, SimMember];
  await runPipeline(world, n1, UNSHARDED, 'MGET a b');
  const safety = await world.settle(assessShardingSafety(n1.running.node, UNSHARDED));
  assert.deepEqual([safety.isSafe, safety.warnings.length], [true, 1]);
  for (const member of others) member.crash('process');
  assert.equal((await world.settle(assessShardingSafety(n1.running.node, UNSHARDED))).isSafe, false);
});
