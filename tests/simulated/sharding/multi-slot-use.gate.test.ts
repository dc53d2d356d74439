/** The record of the uses that sharding would affect, on a standalone node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { COUNT_SAVE_INTERVAL_MS } from '@torc/node/usage/multi-slot-usage-record';
import { MAX_GROUPS } from '@torc/node/usage/usage-document';
import { MAX_GROUPS_PER_COMMAND } from '@torc/node/usage/usage-tally';
import { STATE_BOOT_COUNT } from '@torc/storage/state-variable-ids';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

async function run(world: RespWorld, ...commands: string[]): Promise<void> {
  const client = new PlainClient(world);
  client.send(...commands);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === commands.length, 10_000));
  await world.scheduler.settle(world.node.uses.document.save());
}

/** Restarts the node after a power loss. */
function restarted(world: RespWorld): Promise<RespWorld> {
  return RespWorld.open({ hasLedger: false, disk: { image: world.disk.snapshot('dropped') } });
}

test('a recorded cross-slot command has truncated, escaped keys and no values, and survives a restart', async () => {
  const world = await RespWorld.open({ hasLedger: false });
  await run(world, 'MULTI', 'SELECT 2', `APPEND \x1b[2J\n\xff secret`, `APPEND ${'k'.repeat(1000)} secret`, 'EXEC');
  const { uses } = (await restarted(world)).node;
  assert.deepEqual(uses.of(2), world.node.uses.of(2));
  assert.equal(uses.of(2).slower?.example, `MULTI of APPEND with keys '\\x1b[2J\\x0a\\xff' and '${'k'.repeat(40)}...'`);
  assert.equal(uses.of(0).verdict, 'safe');
});

function listed({ node }: RespWorld): string[] {
  const { commands } = node.uses.of(0);
  return commands.map(({ effect, count, command, keyPrefixes }) => [effect, count, command, ...keyPrefixes].join(' '));
}

test('uses are counted by command and key prefix, across restarts, with one save for each new group', async () => {
  const first = await RespWorld.open({ hasLedger: false });
  let saveCount = 0;
  first.node.uses.onChange = () => (saveCount += 1);
  await run(first, ...Array.from({ length: 500 }, (_, n) => `RENAME new:${n} job:${n}`), 'SINTER a1 all', 'MGET u1 u2');
  assert.equal(saveCount, 3);
  await first.scheduler.runFor(COUNT_SAVE_INTERVAL_MS + 1000);
  const world = await restarted(first);
  await run(world, 'RENAME job:x new:x');
  assert.deepEqual(listed(world), ['slower 501 RENAME job:* new:*', 'slower 1 MGET u*', 'slower 1 SINTER a* all']);

  await run(world, 'RENAME job:x new:x', 'TORC.DB CLEARUSES 0', 'MGET u1 u2');
  await world.scheduler.runFor(COUNT_SAVE_INTERVAL_MS);
  assert.deepEqual(listed(world), ['slower 1 MGET u*']);
});

test('random prefixes and scripts are counted in a bounded list, and do not displace earlier groups', async () => {
  const world = await RespWorld.open({ hasLedger: false });
  await run(world, 'SINTER a b', ...Array.from({ length: 50 }, (_, n) => `RENAME ${n}:a b`));
  assert.equal(listed(world).length, 1 + MAX_GROUPS_PER_COMMAND);
  await run(world, ...Array.from({ length: 50 }, (_, n) => `EVAL return(${n}) 2 a b`));
  await world.scheduler.runFor(COUNT_SAVE_INTERVAL_MS);
  assert.equal(listed(world).length, MAX_GROUPS);
  assert.deepEqual(listed(world).slice(0, 2), ['slower 43 RENAME *', 'slower 28 * *']);
  assert.ok(listed(world).includes('slower 1 SINTER a b'));
});

test('a transaction in several databases is recorded in the one whose keys span slots', async () => {
  const world = await RespWorld.open({ hasLedger: false });
  await run(world, 'MULTI', 'INCR c', 'SELECT 2', 'INCR a', 'INCR b', 'EXEC');
  assert.deepEqual([world.node.uses.of(0).verdict, world.node.uses.of(2).verdict], ['safe', 'slower']);
});

test('data with unknown uses stays unknown after COPY, MOVE and SWAPDB', async () => {
  const world = await RespWorld.open({ hasLedger: false });
  await run(world, 'SET a 1', 'COPY a a DB 1', 'TORC.DB MARKUNKNOWN 0', 'COPY a a DB 2', 'MOVE a 3', 'SWAPDB 4 3');
  const verdicts = [1, 2, 3, 4].map((db) => world.node.uses.of(db).verdict);
  assert.deepEqual(verdicts, ['safe', 'unknown', 'unknown', 'unknown']);
});

test('after an older release ran, sharding safety is reported as unknown until TORC.DB CLEARUSES', async () => {
  const old = await RespWorld.open({ hasLedger: false });
  old.node.engine.setState(STATE_BOOT_COUNT, old.node.identity.boot + 1);
  const world = await restarted(await restarted(old));
  assert.equal(world.node.uses.of(0).verdict, 'unknown');
  await run(world, 'TORC.DB CLEARUSES 0');
  const { uses } = (await restarted(world)).node;
  assert.deepEqual([uses.of(0).verdict, uses.of(1).verdict], ['safe', 'unknown']);
});

test('with a corrupt record of cross-slot commands, startup succeeds and sharding safety is unknown', async () => {
  const world = await RespWorld.open({ hasLedger: false });
  await run(world, 'RENAME a b');
  world.disk.flipBit('uses', 20, 0);
  assert.equal((await restarted(await restarted(world))).node.uses.of(0).verdict, 'unknown');
});

for (const [how, always] of [
  ['in one turn', []],
  ['in slices', ['script-runs-long']],
] as const) {
  test(`a script's access to an undeclared key is recorded as cross-slot usage if it runs ${how}`, async () => {
    const world = await RespWorld.open({ hasLedger: false, always });
    await run(world, 'MULTI', "EVAL return(redis.call('INCR','a')) 0", 'EXEC');
    assert.match(world.node.uses.of(0).slower?.example ?? '', /^script \w+ across slots with key 'a'$/);
  });
}

for (const [command, verdict] of [
  ['MSET u:{a}:1 x u:{a}:2 y', 'safe'],
  ['MGET x{a} y{a} a', 'safe'],
  ['MGET {a}1 {a}2 {b}3', 'slower'],
  ['MGET {a}1 {a', 'slower'],
  ['MGET {}1 {}2', 'slower'],
  ['MSET {a}1 {a}x {b}2 {a}y', 'slower'],
  ['RENAME {a}1 {ab}2', 'slower'],
  ['BLPOP a b 0.01', 'loses-atomicity'],
] as const) {
  test(`after ${command}, the predicted effect of sharding the database is "${verdict}"`, async () => {
    const world = await RespWorld.open({ hasLedger: false });
    await run(world, command);
    assert.equal(world.node.uses.of(0).verdict, verdict);
  });
}
