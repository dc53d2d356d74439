/** The figures and the verdict that operators see for a slow disk, and the sizes of databases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { standaloneDatabases } from '@torc/control/status/database-status';
import { nodeStatusOf } from '@torc/server/admin/status';
import { standaloneProblems, standaloneWarnings } from '@torc/server/health/problems';
import type { NodeStatus } from '@torc/server/status';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

async function run(world: RespWorld, ...commands: string[]): Promise<void> {
  const client = new PlainClient(world);
  client.send(...commands);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === commands.length, 600_000));
}

/** Writes one key after another, while each disk operation takes `diskMs`. */
async function write(world: RespWorld, count: number, diskMs: number): Promise<void> {
  world.disk.faults.set({ nowMs: diskMs, laterMs: [diskMs, diskMs] });
  const client = new PlainClient(world);
  for (let sent = 1; sent <= count; sent += 1) {
    client.send('INCR n');
    assert.ok(await world.scheduler.runUntil(() => client.replies.length === sent, 600_000));
  }
  world.disk.faults.set({ nowMs: 0, laterMs: [0, 0] });
}

const open = (): Promise<RespWorld> => RespWorld.open({ hasLedger: false });
const statusOf = ({ node, server }: RespWorld): NodeStatus => nodeStatusOf(node, server.info, undefined);
const problemsOf = (world: RespWorld): string => standaloneProblems(statusOf(world)).join();

for (const fastCount of [0, 200]) {
  test(`three slow writes after ${fastCount} fast ones are a problem, until the disk is fast again`, async () => {
    const world = await open();
    await write(world, fastCount, 0);
    await write(world, 3, 1000);
    assert.ok(statusOf(world).engine.syncP99Ms >= 999);
    assert.match(problemsOf(world), /^the node has a slow disk, whose syncs take \d{4} ms/);
    await write(world, 8, 0);
    assert.equal(problemsOf(world), '');
    assert.match(standaloneWarnings(statusOf(world)).join(), /^the node recently had \d slow disk syncs/);
  });
}

test('an idle node forgets its slow syncs after a minute', async () => {
  const world = await open();
  await write(world, 64, 1000);
  await world.scheduler.runFor(61_000);
  const { syncP99Ms, slowSyncs } = statusOf(world).engine;
  assert.deepEqual([syncP99Ms, slowSyncs], [0, undefined]);
});

test('a slow write is a warning if it is the only recent one', async () => {
  const world = await open();
  await world.scheduler.runFor(61_000);
  await write(world, 1, 300);
  assert.equal(standaloneWarnings(statusOf(world)).length, 1);
});

test('a pause of the process and the delays of a busy machine are not blamed on the disk', async () => {
  const world = await open();
  await write(world, 20, 20);
  await write(world, 4, 150);
  await write(world, 1, 10_000);
  assert.deepEqual([problemsOf(world), statusOf(world).engine.slowSyncs], ['', undefined]);
});

for (const [kind, start] of Object.entries({
  'a large batch': (world: RespWorld): void => new PlainClient(world).send(`SET k ${'x'.repeat(17_000)}`),
  'a new log segment': (world: RespWorld): void => void world.node.engine.flush(),
})) {
  test(`a sync of ${kind} that hangs is a problem before it ends`, async () => {
    const world = await open();
    await write(world, 1, 0);
    world.disk.faults.set({ laterMs: [100_000, 100_000] });
    start(world);
    await world.scheduler.runFor(90_500);
    assert.match(problemsOf(world), /^the node has been waiting 90 s for a disk sync/);
    assert.ok(statusOf(world).engine.syncP99Ms > 90_000);
    await write(world, 1, 0);
    assert.equal(problemsOf(world), '');
  });
}

test('a small database has a size before and after a flush, and none once it is empty', async () => {
  const world = await open();
  const sets = Array.from({ length: 20 }, (_, n) => `SET key${n} value${n}`);
  const sizes = (): number[] => standaloneDatabases(world.node).map(({ bytes }) => Number(bytes));
  const assertSizes = (): void => {
    for (const bytes of sizes().slice(0, 3)) assert.ok(bytes > 200 && bytes < 4000, sizes().join());
  };
  await run(world, ...sets, 'SELECT 1', ...sets, 'SELECT 2', ...sets, 'SELECT 3', 'SET k v', 'DEL k');
  assertSizes();
  assert.equal(sizes()[3], 0);
  await world.scheduler.settle(world.node.engine.flush());
  assertSizes();
  await run(world, 'SELECT 1', 'SET one more');
  assertSizes();
});
