/** Background work goes on while clients keep a long command running at all times, on one node with virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkCollections } from '@torc/node/collector/check-collections';
import { collectionPageBucketOf } from '@torc/storage/key';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const LONG_READ = 'LPOS {t}big absent';

async function ask(world: RespWorld, ...commands: string[]): Promise<string[]> {
  const client = new PlainClient(world, 64 * 1024 * 1024);
  client.send(...commands);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length >= commands.length, 60_000));
  return client.replies;
}

/** Every command that yields runs long, in tiny slices that take virtual time. */
async function worldWithList(): Promise<RespWorld> {
  const world = await RespWorld.open({ always: ['tiny-slices', 'command-runs-long'] });
  await fill(world, '{t}big', 6);
  return world;
}

async function fill(world: RespWorld, key: string, thousands: number): Promise<void> {
  for (let n = 0; n < thousands; n += 1) await ask(world, `RPUSH ${key}${` ${'e'.repeat(100)}`.repeat(1000)}`);
}

function pagesOf({ node }: RespWorld): number {
  return node.engine.valueCount(collectionPageBucketOf(0));
}

/** Sends `commands`, and then keeps overlapping long reads running until `isDone` holds. The reads must end too. */
async function readUntil(world: RespWorld, commands: string[], isDone: () => boolean): Promise<void> {
  await ask(world, ...commands);
  const readers = Array.from({ length: 3 }, () => new PlainClient(world, 1024 * 1024));
  for (const reader of readers) {
    reader.send(...Array.from({ length: 5000 }, () => LONG_READ));
    await world.scheduler.runFor(1);
  }
  assert.ok(await world.scheduler.runUntil(isDone, 7000), 'the background work is starved');
  const counts = readers.map(({ replies }) => replies.length);
  const haveAdvanced = (): boolean => readers.every(({ replies }, at) => replies.length > (counts[at] ?? 0));
  assert.ok(await world.scheduler.runUntil(haveAdvanced, 7000), 'the readers are starved');
  assert.ok(await world.scheduler.runUntil(() => world.node.keyLocks.any, 1), 'the reads are not long');
  assert.deepEqual(new Set(readers.flatMap(({ replies }) => replies)), new Set(['nothing']));
}

test('a deleted collection is freed while another key of its slot is being read', async () => {
  const world = await worldWithList();
  const pages = pagesOf(world);
  await fill(world, '{t}other', 2);
  await readUntil(world, ['DEL {t}other'], () => pagesOf(world) === pages);
});

test('the trimmed part of a collection is freed while that collection is being read', async () => {
  const world = await worldWithList();
  await fill(world, '{t}big', 10);
  const pages = pagesOf(world);
  await readUntil(world, ['LTRIM {t}big 0 5999'], () => pagesOf(world) < pages / 2 && world.node.collector.isIdle);
  const { broken, unreachable } = checkCollections(world.node.engine);
  assert.deepEqual([broken, unreachable], [[], []]);
});

test('background expiry deletes a key even while another key of its slot is being read', async () => {
  const world = await worldWithList();
  await readUntil(world, ['SET {t}key value PX 200'], () => world.node.engine.valueCount(0) === 1);
});

test('background expiry deletes a key that expired before a running script began, without aborting it', async () => {
  const world = await RespWorld.open();
  await ask(world, 'SET early value PX 50', 'SET late value PX 200');
  await world.scheduler.runFor(100);
  const lock = world.node.keyLocks.open({ scope: { covers: () => true } });
  await world.scheduler.runFor(2000);
  assert.deepEqual([world.node.engine.valueCount(0), lock.end], [1, undefined]);
});

test('the part of a collection that a long transaction has trimmed is freed after the transaction', async () => {
  const world = await worldWithList();
  await fill(world, '{t}big', 10);
  await ask(world, 'MULTI', 'LTRIM {t}big 0 5999', ...Array.from({ length: 20 }, () => LONG_READ), 'EXEC');
  await world.scheduler.runFor(1000);
  const pages = pagesOf(world);
  await ask(world, 'DEL {t}big');
  await fill(world, '{t}big', 6);
  await world.scheduler.runFor(1000);
  assert.ok(pages < 1.5 * pagesOf(world), `${pages} pages are left of a list that needs ${pagesOf(world)}`);
});
