/** The record of the uses that sharding would affect, on a standalone node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MULTI_SLOT_RECORDING_RATE_LIMIT } from '@torc/node/databases/multi-slot-usage-record';
import { STATE_BOOT_COUNT } from '@torc/storage/state-variable-ids';
import { PlainClient } from './plain-client.ts';
import { RespWorld } from './resp-world.ts';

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
  assert.equal(uses.of(2).fails?.example, `MULTI of APPEND with keys '\\x1b[2J\\x0a\\xff' and '${'k'.repeat(40)}...'`);
  assert.equal(uses.of(0).verdict, 'safe');
});

test('recording of cross-slot commands is rate-limited, and TORC.DB CLEARUSES resets that limit', async () => {
  const world = await RespWorld.open({ hasLedger: false });
  const example = (): string | undefined => world.node.uses.of(0).losesAtomicity?.example;
  await run(world, ...Array.from({ length: 1000 }, (_, n) => `MGET a b${n + 1}`));
  assert.equal(example(), `MGET with keys 'a' and 'b${MULTI_SLOT_RECORDING_RATE_LIMIT.uses}'`);
  await world.scheduler.runFor(MULTI_SLOT_RECORDING_RATE_LIMIT.windowMs);
  await run(world, ...Array<string>(1000).fill('DEL a b'));
  assert.equal(example(), "DEL with keys 'a' and 'b'");
  await run(world, 'TORC.DB CLEARUSES 0', 'EXISTS a b');
  assert.equal(example(), "EXISTS with keys 'a' and 'b'");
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
    assert.match(world.node.uses.of(0).fails?.example ?? '', /^script \w+ calling INCR on 'a' in another slot$/);
  });
}

for (const [command, verdict] of [
  ['MSET u:{a}:1 x u:{a}:2 y', 'safe'],
  ['MGET x{a} y{a} a', 'safe'],
  ['MGET {a}1 {a}2 {b}3', 'loses-atomicity'],
  ['MGET {a}1 {a', 'loses-atomicity'],
  ['MGET {}1 {}2', 'loses-atomicity'],
  ['MSET {a}1 {a}x {b}2 {a}y', 'loses-atomicity'],
  ['RENAME {a}1 {ab}2', 'fails'],
] as const) {
  test(`after ${command}, the predicted effect of sharding the database is "${verdict}"`, async () => {
    const world = await RespWorld.open({ hasLedger: false });
    await run(world, command);
    assert.equal(world.node.uses.of(0).verdict, verdict);
  });
}
