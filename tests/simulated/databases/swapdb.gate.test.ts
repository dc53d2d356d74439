/** Tests that SWAPDB is atomic with concurrent clients, across a crash, and on a full disk. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { composeNode } from '@torc/node/compose';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { KeyReadResultView } from '@torc/node/store/views';
import { SimClock } from '@torc/sim/clock';
import { SimDisk, type DiskImage } from '@torc/sim/disk/disk';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { createEnginePorts } from '@torc/sim/runs/engine-setup';
import { Scheduler } from '@torc/sim/scheduler';
import { coldValueOf } from '../../support/simulated-server/cold-keys.ts';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const KEYS = Array.from({ length: 40 }, (_, n) => `k${n}`);

async function ask(world: RespWorld, client: PlainClient, ...commands: string[]): Promise<string[]> {
  const before = client.replies.length;
  client.send(...commands);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length >= before + commands.length, 60_000));
  return client.replies.slice(before);
}

/** Starts a server whose keys are in database 0 and stored in an SSTable. Each disk read takes 5 ms. */
async function coldWorld(): Promise<{ world: RespWorld; client: PlainClient }> {
  const world = await RespWorld.open({
    cruelty: 1,
    engine: { blockBytes: 256 },
    disk: { faults: { laterMs: [5, 5] } },
  });
  const client = new PlainClient(world);
  await ask(world, client, ...KEYS.map((key, n) => `SET ${key} ${coldValueOf(n)}`));
  await world.scheduler.settle(world.node.flush());
  return { world, client };
}

/** Starts a node on the disk image, and returns how many of the keys are in database 0 and in database 1. */
async function countsAfterStart(image: DiskImage): Promise<string> {
  const scheduler = new Scheduler();
  const [clock, random] = [new SimClock(scheduler, { wallStartMs: 1_800_000_000_000 }), new SimRandom(1)];
  const disk = new SimDisk({ clock, random }, { image });
  const ports = createEnginePorts({ clock, disk, random, probe: new SimCoverageAndFaultProbe({ random, cruelty: 0 }) });
  const engine = { ...DEFAULT_NODE_OPTIONS.engine, reserveBytes: 4096, aheadBytes: 0, scrubBytesPerSecond: 0 };
  const node = await scheduler.settle(
    composeNode(ports, { durable() {}, refused() {}, stopped() {} }, { ...DEFAULT_NODE_OPTIONS, engine }),
  );
  const has = (db: number, key: string): boolean =>
    node.withLoaded(() => node.keyspace.read(db, Buffer.from(key), 0, key.length, new KeyReadResultView()));
  return [0, 1].map((db) => KEYS.filter((key) => has(db, key)).length).join(' ');
}

test('SWAPDB also swaps a key that is written while it is reading from disk', async () => {
  const { world, client } = await coldWorld();
  const other = new PlainClient(world);
  client.send('SWAPDB 0 1');
  assert.deepEqual(await ask(world, other, 'SET late 1'), ['OK']);
  assert.equal(client.replies.length, KEYS.length, 'the swap is still under way');
  await world.scheduler.runUntil(() => client.replies.length > KEYS.length, 60_000);
  assert.equal(client.replies.at(-1), 'OK');
  const replies = await ask(world, other, 'DBSIZE', 'SELECT 1', 'DBSIZE', 'GET late', 'GET k7');
  assert.deepEqual(replies, ['0', 'OK', '41', '1', coldValueOf(7)]);
});

test('SWAPDB is atomic across a power failure, and durable once it has replied', async () => {
  const { world, client } = await coldWorld();
  client.send('SWAPDB 0 1');
  const images: DiskImage[] = [];
  const isAnswered = (): boolean => {
    if (world.node.engine.valueCount(1) > 0) {
      for (const mode of UNSYNCED_DATA_LOSS_MODES) images.push(world.disk.snapshot(mode, `at ${images.length}`));
    }
    return client.replies.length > KEYS.length;
  };
  assert.ok(await world.scheduler.runUntil(isAnswered, 60_000));
  assert.equal(await countsAfterStart(world.disk.snapshot('dropped')), '0 40');
  const found = new Set<string>();
  for (const image of images) found.add(await countsAfterStart(image));
  assert.deepEqual(found, new Set(['40 0', '0 40']));
});

test('on a full disk SWAPDB fails and swaps nothing', async () => {
  const { world, client } = await coldWorld();
  world.fill(0);
  assert.match((await ask(world, client, 'SWAPDB 0 1')).join(), /DISKFULL/);
  assert.deepEqual(await ask(world, client, 'DBSIZE', 'GET k7'), ['40', coldValueOf(7)]);
});

test('SWAPDB of databases over the size limit fails and swaps nothing', async () => {
  const world = await RespWorld.open();
  const client = new PlainClient(world);
  const pairs = (from: number): string => Array.from({ length: 16_385 }, (_, n) => `${from + n} v`).join(' ');
  for (let from = 0; from < 65_537; from += 16_385) await ask(world, client, `MSET ${pairs(from)}`);
  const [before, refusal, after] = await ask(world, client, 'DBSIZE', 'SWAPDB 0 1', 'DBSIZE');
  assert.match(refusal ?? '', /at most 65536 keys/);
  assert.equal(after, before);
});

test('SWAPDB needs permission for both databases and for every key', async () => {
  const world = await RespWorld.open();
  const client = new PlainClient(world);
  const verdict = async (rules: string): Promise<string | undefined> =>
    (await ask(world, client, `ACL SETUSER u reset +@all ${rules}`, 'ACL DRYRUN u SWAPDB 0 1'))[1];
  assert.match((await verdict('~app:*')) ?? '', /write every key/);
  assert.match((await verdict('%W~*')) ?? '', /every key/);
  assert.match((await verdict('~* db=0')) ?? '', /database 1/);
  assert.equal(await verdict('~* db=0,1'), 'OK');
});
