/** What a command has found expired stays expired under a leader with a slower clock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { KeyReadResultView } from '@torc/node/store/views';
import { SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { sendPipeline } from '@torc/sim/workloads/list-client';
import { memberAt } from './stored-lists.ts';

const AHEAD_MS = 60_000;
const TTL_MS = 2000;

const names = (count: number): string[] => Array.from({ length: count }, (_, n) => `f${n}`);

/** A hash with the field `kept`, and `count` fields that expire. */
function hash(key: string, count: number): string[] {
  const pairs = names(count).map((name) => `${name} v`);
  return [`HSETEX ${key} PX ${TTL_MS} FIELDS ${count} ${pairs.join(' ')}`, `HSET ${key} kept v`];
}

interface Case {
  readonly setup: readonly string[];
  /** Commands that find something expired, and the last reply. */
  readonly finds: readonly [...string[], string];
  /** A command that must not find it again, and its reply. */
  readonly check: readonly [string, string];
}

function commandCases(): Case[] {
  const ofHash = (name: string, count: number, check: string, ...finds: Case['finds']): Case => {
    const key = `{t}${name}`;
    const named = finds.map((line) => line.replace('KEY', key)) as [...string[], string];
    return { setup: hash(key, count), finds: named, check: [check.replace('KEY', key), check === LENGTH ? '1' : '0'] };
  };
  const LENGTH = 'HLEN KEY';
  const [gone, other] = [`{t}gone`, `{t}other`];
  return [
    ofHash('get', 1, LENGTH, 'HGET KEY f0', 'null'),
    ofHash('ttl', 1, LENGTH, 'HTTL KEY FIELDS 1 f0', '-2'),
    ofHash('last', 900, 'HEXISTS KEY f99', 'HEXISTS KEY f99', '0'),
    ofHash('delete', 100, 'HEXISTS KEY f99', `HSET KEY x v`, 'HDEL KEY f99 x', '1'),
    ofHash('length', 900, LENGTH, 'HLEN KEY', '1'),
    ofHash('all', 900, LENGTH, 'HGETALL KEY', 'kept v'),
    ofHash('scan', 3, LENGTH, 'HSCAN KEY 0', '0 kept v'),
    ofHash('multi', 3, LENGTH, 'MULTI', `SET ${other} v`, 'HLEN KEY', 'EXEC', 'OK 1'),
    ofHash('sort', 1, LENGTH, `RPUSH {t}list sort`, `SORT {t}list BY nosort GET {t}*->f0`, 'null'),
    {
      setup: [`SET ${gone} v PX ${TTL_MS}`],
      finds: [`SET ${other} v`, `DEL ${gone} ${other}`, '1'],
      check: [`EXISTS ${gone}`, '0'],
    },
  ];
}

/** Finds the cases expired through the leader or a follower, and checks them after the leader's death. */
async function play(cases: readonly Case[], through: 'leader' | 'follower'): Promise<void> {
  const { world } = await SimRing.start(SMALL_SHARDED);
  await sendPipeline(world, memberAt(world, 0), 'SET first v');
  const leader = world.members.find(({ actor, running }) => running.router.leaderOf(0) === actor) ?? assert.fail();
  const follower = world.members.find((member) => member !== leader) ?? assert.fail();
  leader.clock.jumpWall(AHEAD_MS);
  await sendPipeline(world, leader, ...cases.flatMap(({ setup }) => setup));
  await world.pass(TTL_MS);
  for (const { finds } of cases) {
    const replies = await sendPipeline(world, through === 'leader' ? leader : follower, ...finds.slice(0, -1));
    assert.equal(replies.at(-1), finds.at(-1), finds.join());
  }
  leader.crash('process');
  await world.until(() => ![undefined, leader.actor].includes(follower.running.router.leaderOf(0)));
  const checks = cases.map(({ check }) => check);
  const replies = await sendPipeline(world, follower, ...checks.map(([line]) => line));
  assert.deepEqual(
    checks.map(([line], at) => [line, replies[at]]),
    checks,
  );
}

for (const through of ['leader', 'follower'] as const) {
  test(`once a command sent to the ${through} has seen data as expired, a failover does not bring it back`, () =>
    play(commandCases(), through));
}

test('an expired key that KEYS has omitted stays absent after a failover', () =>
  play([{ setup: [`SET key v PX ${TTL_MS}`], finds: ['KEYS k*', ''], check: ['EXISTS key', '0'] }], 'follower'));

test("a running command is marked outdated when another client's GET expires a key that it has read", async () => {
  const { world } = await SimRing.start(SMALL_SHARDED);
  await sendPipeline(world, memberAt(world, 0), `SET key v PX ${TTL_MS}`);
  const leader = world.members.find(({ actor, running }) => running.router.leaderOf(0) === actor) ?? assert.fail();
  const lock = leader.running.node.keyLocks.open({ partition: 0 });
  lock.run(() => assert.ok(lock.keyspace.read(0, asciiBytes('key'), 0, 3, new KeyReadResultView())));
  await world.pass(2 * TTL_MS);
  assert.equal(lock.end, undefined);
  await sendPipeline(world, leader, 'GET key');
  assert.deepEqual([leader.running.node.engine.valueCount(0), lock.end], [0, 'outdated']);
});
