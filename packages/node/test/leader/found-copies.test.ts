/** What a start finds of partitions: how far their copies go, and what the log has of what nobody knows to be committed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KEY_PREFIX_BYTES } from '@torc/storage/key';
import type { StreamMark } from '@torc/cluster/leader/marks';
import { NOWHERE } from '@torc/cluster/leader/position';
import { SimCompressor } from '@torc/sim/compressor';
import { fsckDirectory } from '@torc/storage/inspect/fsck';
import { TorcNode } from '../../src/node.ts';
import { ChangeReader } from '../../src/leader/copies/change-list.ts';
import { OPTIONS } from '../support/node-world.ts';
import { at, CopiesWorld, following, partitionOf, streamOf } from '../support/copies-world.ts';

/** Segments of a few frames. */
const SMALL = { ...OPTIONS, engine: { ...OPTIONS.engine, segmentBytes: 2000 } };

const PARTITION = partitionOf('k0');

function keysOf(world: CopiesWorld): string[] {
  const found = world.copies.found(PARTITION);
  assert.ok(found !== undefined);
  return found.backlog.flatMap(({ changes }) => {
    const keys: string[] = [];
    for (const reader = new ChangeReader(changes); reader.next(); )
      keys.push(String.fromCharCode(...changes.subarray(reader.keyStart + KEY_PREFIX_BYTES, reader.keyEnd)));
    return keys;
  });
}

/** Keys of one partition. */
const KEYS = Array.from({ length: 400 }, (_, i) => `k${i}`).filter((key) => partitionOf(key) === PARTITION);

class Follower {
  readonly world = new CopiesWorld(1);
  readonly #leader = new CopiesWorld(2);
  readonly stream: StreamMark = streamOf(2, 1, 0);

  async join(): Promise<this> {
    await this.world.open(SMALL);
    await this.#leader.open();
    this.world.copies.put(PARTITION, new Uint8Array(0), at(1));
    this.world.copies.markPartition(PARTITION, following(this.stream, at(1), NOWHERE));
    this.world.copies.markStream(this.stream);
    return this;
  }

  /** Frame `number` changes the key with this number, and says up to where all is committed. */
  async take(number: number, committed: number): Promise<void> {
    const { copies } = this.world;
    copies.put(PARTITION, this.#leader.write(KEYS[number] as string, 'v'.repeat(100)), at(number));
    Object.assign(this.stream, { number, committed });
    copies.markStream(this.stream);
    await this.world.turn();
  }
}

test('a copy goes as far as its stream did, and knows what was not committed', async () => {
  const follower = await new Follower().join();
  for (let number = 2; number <= 9; number += 1) await follower.take(number, number - 2);
  const world = await follower.world.restart('dropped', SMALL);
  const copy = world.copies.found(PARTITION)?.mark.copy;
  assert.deepEqual([copy?.state, copy?.at, copy?.commit, copy?.stream], ['whole', at(9), at(7), undefined]);
  assert.deepEqual(keysOf(world), [KEYS[8], KEYS[9]]);
  assert.equal(world.copies.found(1 - PARTITION), undefined);
});

test('what a crash takes back is no part of the position', async () => {
  const follower = await new Follower().join();
  for (let number = 2; number <= 5; number += 1) await follower.take(number, number - 1);
  const { copies } = follower.world;
  copies.put(PARTITION, copies.keysOf([]), at(6));
  copies.markStream(streamOf(2, 6, 5));
  const world = await follower.world.restart('dropped', SMALL);
  assert.deepEqual(world.copies.found(PARTITION)?.mark.copy.at, at(5));
});

test('the log of what is not committed stays when all of it stands in tables, over starts, too', async () => {
  const follower = await new Follower().join();
  for (let number = 2; number <= 100; number += 1) await follower.take(number, Math.min(number - 1, 60));
  await follower.world.flush();
  await follower.take(101, 60);
  await follower.world.flush();
  let { world } = follower;
  for (let start = 0; start < 3; start += 1) {
    world = await world.restart('dropped', SMALL);
    const keys = keysOf(world);
    assert.deepEqual(
      KEYS.slice(61, 102).filter((key) => !keys.includes(key)),
      [],
      `start ${start}`,
    );
    assert.ok(keys.length < 60, 'all that was committed long before is not told');
    await world.flush();
  }
});

test('a full disk takes changes and their mark back together', async () => {
  const follower = await new Follower().join();
  const { world } = follower;
  for (let number = 2; number <= 5; number += 1) await follower.take(number, number);
  world.disk.capacityBytes = world.disk.usedBytes();
  await follower.take(6, 6);
  assert.equal(world.refused.length, 1);
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  world.copies.refused();
  assert.deepEqual(world.copies.found(PARTITION)?.mark.copy.at, at(5));
  assert.equal(world.value(KEYS[6] as string), undefined);
  assert.equal(world.count(), 4);
});

test('a directory with marks, hints and a log that stays is in order', async () => {
  const follower = await new Follower().join();
  const { world } = follower;
  world.copies.keepHint({
    name: { node: 1, boot: 1, count: 1 },
    partition: PARTITION,
    stamp: 1000,
    changes: (await new CopiesWorld(2).open()).write(KEYS[0] as string, 'v').slice(),
  });
  for (let number = 2; number <= 60; number += 1) await follower.take(number, 10);
  await world.flush();
  assert.ok(world.disk.list('').filter((name) => name.startsWith('log-')).length > 3);
  const check = (): void => {
    const { errors, warnings } = fsckDirectory(world.disk, new SimCompressor());
    assert.deepEqual([...errors, ...warnings], []);
  };
  check();
  await world.restart('kept', SMALL);
  check();
  await world.scheduler.settle(new TorcNode(world.parts).close());
  check();
});

test('the log goes when all of it is committed', async () => {
  const follower = await new Follower().join();
  const { world } = follower;
  const logs = (): number => world.disk.list('').filter((name) => name.startsWith('log-')).length;
  for (let number = 2; number <= 100; number += 1) await follower.take(number, 10);
  await world.flush();
  assert.ok(logs() > 5, `${logs()} segments`);
  await follower.take(101, 101);
  await world.flush();
  assert.ok(logs() <= 2, `${logs()} segments`);
});

test('hints are found until they are forgotten', async () => {
  const [world, other] = [await new CopiesWorld().open(), await new CopiesWorld(2).open()];
  const hints = [1, 2, 3].map((count) => ({
    name: { node: 1, boot: 1, count },
    partition: PARTITION,
    stamp: 1000 + count,
    changes: other.write(KEYS[count] as string, 'v').slice(),
  }));
  for (const hint of hints) world.copies.keepHint(hint);
  await world.turn();
  world.copies.forgetHint({ node: 1, boot: 1, count: 2 });
  await world.turn();
  await world.restart();
  assert.deepEqual(
    world.copies.hints.map(({ name }) => name.count),
    [1, 3],
  );
  assert.deepEqual(world.copies.hints[1], hints[2]);
  assert.equal(world.count(), 0, 'no client sees them');
});

test('a partition that is held no more leaves the tables, and one that comes back stays', async () => {
  const world = await new CopiesWorld().open();
  const other = await new CopiesWorld(2).open();
  const mark = following(undefined, at(1), at(1));
  const [gone, back] = [PARTITION, 1 - PARTITION];
  const keyOfBack = Array.from({ length: 40 }, (_, i) => `k${i}`).find((key) => partitionOf(key) === back) ?? '';
  for (const partition of [gone, back]) world.copies.markPartition(partition, mark);
  world.write('k0', 'v');
  world.write(keyOfBack, 'v');
  await world.flush();
  world.copies.drop(gone);
  world.copies.drop(back);
  world.copies.markPartition(back, mark);
  world.copies.put(back, other.write(keyOfBack, 'newer'), at(2));
  await world.scheduler.runFor(10_000);
  assert.equal(world.value('k0'), undefined);
  assert.equal(world.value(keyOfBack), 'newer');
  assert.equal(world.count(), 1);
  await world.restart();
  assert.deepEqual([world.copies.found(gone), world.copies.found(back)?.mark], [undefined, mark]);
  assert.equal(world.count(), 1);
});

test('a drop that a crash ended goes on with the next start', async () => {
  const world = await new CopiesWorld().open();
  world.copies.markPartition(PARTITION, following(undefined, at(1), at(1)));
  world.write('k0', 'v');
  await world.flush();
  world.copies.drop(PARTITION);
  world.parts.engine.commitNow();
  await world.restart();
  assert.equal(world.count(), 1, 'the crash came first');
  await world.scheduler.runFor(10_000);
  assert.equal(world.count(), 0);
  await world.restart();
  assert.deepEqual([world.count(), world.value('k0'), world.copies.found(PARTITION)], [0, undefined, undefined]);
});
