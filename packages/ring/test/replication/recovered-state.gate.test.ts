/** Tests the state of partitions that is recovered at startup: log positions, and changes not known to be committed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KEY_PREFIX_BYTES } from '@torc/storage/key';
import type { PersistedReplicationStreamState } from '@torc/cluster/replication/persisted-state';
import { ZERO_POSITION } from '@torc/cluster/replication/position';
import { SimCompressor } from '@torc/sim/compressor';
import { SimulatedCrash } from '@torc/sim/crash';
import { SimDisk } from '@torc/sim/disk/disk';
import { logSegmentFileName, logSegmentNumbers } from '@torc/storage/commit-log/names';
import { fsckDirectory } from '@torc/storage/inspect/fsck';
import { TorcNode } from '@torc/node/node';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { TEST_NODE_OPTIONS } from '@torc/testkit/node-world';
import { ChangeListReader } from '../../src/replication/replica-store/change-list.ts';
import { readStoredReplicationStreamState } from '../../src/replication/replica-store/state-codec.ts';
import { ReplicationStateRecords } from '../../src/replication/replica-store/state-records.ts';
import {
  logPositionAt,
  ReplicaStoreWorld,
  followerStateOf,
  partitionOf,
  streamStateOf,
} from '../support/replica-store-world.ts';

/** Options with log segments that hold only a few frames. */
const SMALL = { ...TEST_NODE_OPTIONS, engine: { ...TEST_NODE_OPTIONS.engine, segmentBytes: 2000 } };

const PARTITION = partitionOf('k0');

function keysOf(world: ReplicaStoreWorld): string[] {
  const found = world.store.found(PARTITION);
  assert.ok(found !== undefined);
  return found.backlog.flatMap(({ changes }) => {
    const keys: string[] = [];
    for (const reader = new ChangeListReader(changes); reader.next();)
      keys.push(String.fromCharCode(...changes.subarray(reader.keyStart + KEY_PREFIX_BYTES, reader.keyEnd)));
    return keys;
  });
}

function segments(world: ReplicaStoreWorld): number {
  return world.disk.list('').filter((name) => name.startsWith('log-')).length;
}

function storedValues({ parts: { engine } }: ReplicaStoreWorld, kind: 'stream' | 'tail'): Uint8Array[] {
  const records = new ReplicationStateRecords(engine, new LocalRecordOverwriter(engine)).load();
  return records.filter((record) => record.kind === kind).map(({ value }) => value);
}

/** Counts the stored records that archive the keys of uncommitted changes. */
function archived(world: ReplicaStoreWorld): number {
  return storedValues(world, 'tail').length;
}

/** Keys of one partition. */
const KEYS = Array.from({ length: 400 }, (_, i) => `k${i}`).filter((key) => partitionOf(key) === PARTITION);

const OTHER_KEY = ['a', 'b', 'c', 'd', 'e'].find((key) => partitionOf(key) !== PARTITION) as string;

class Follower {
  readonly world = new ReplicaStoreWorld(1);
  readonly #leader = new ReplicaStoreWorld(2);
  readonly stream: PersistedReplicationStreamState = streamStateOf(2, 1, 0);

  async join(options = SMALL): Promise<this> {
    await this.world.open(options);
    await this.#leader.open();
    this.world.store.put(PARTITION, new Uint8Array(0), logPositionAt(1));
    this.world.store.markPartition(PARTITION, followerStateOf(this.stream, logPositionAt(1), ZERO_POSITION));
    this.world.store.markStream(this.stream);
    return this;
  }

  /**
   * Applies the append with this sequence number. It changes `KEYS[number]` and carries the commit position
   * `committed`.
   */
  async take(number: number, committed: number): Promise<void> {
    const { store } = this.world;
    store.put(PARTITION, this.#leader.write(KEYS[number] as string, 'v'.repeat(100)), logPositionAt(number));
    Object.assign(this.stream, { number, committed });
    store.markStream(this.stream);
    await this.world.turn();
  }
}

test('after a restart, a replica recovers its last append, its commit position and its uncommitted keys', async () => {
  const follower = await new Follower().join();
  for (let number = 2; number <= 9; number += 1) await follower.take(number, number - 2);
  const world = await follower.world.restart('dropped', SMALL);
  const copy = world.store.found(PARTITION)?.mark.copy;
  assert.deepEqual(
    [copy?.state, copy?.at, copy?.commit, copy?.stream],
    ['whole', logPositionAt(9), logPositionAt(7), undefined],
  );
  assert.deepEqual(keysOf(world), [KEYS[8], KEYS[9]]);
  assert.equal(world.store.found(1 - PARTITION), undefined);
});

test('an append lost in a crash is not included in the recovered log position', async () => {
  const follower = await new Follower().join();
  for (let number = 2; number <= 5; number += 1) await follower.take(number, number - 1);
  const { store } = follower.world;
  store.put(PARTITION, store.keysOf([]), logPositionAt(6));
  store.markStream(streamStateOf(2, 6, 5));
  const world = await follower.world.restart('dropped', SMALL);
  assert.deepEqual(world.store.found(PARTITION)?.mark.copy.at, logPositionAt(5));
});

test('uncommitted keys are still recovered after flushes and repeated restarts', async () => {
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

test("a full disk rolls back an append's changes together with its log position", async () => {
  const follower = await new Follower().join();
  const { world } = follower;
  for (let number = 2; number <= 5; number += 1) await follower.take(number, number);
  world.disk.capacityBytes = world.disk.usedBytes();
  await follower.take(6, 6);
  assert.equal(world.refused.length, 1);
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  world.store.refused();
  assert.deepEqual(world.store.found(PARTITION)?.mark.copy.at, logPositionAt(5));
  assert.equal(world.value(KEYS[6] as string), undefined);
  assert.equal(world.count(), 4);
});

test('fsck accepts a directory with replication state, hints and archived uncommitted keys', async () => {
  const follower = await new Follower().join();
  const { world } = follower;
  world.store.keepHint({
    id: { node: 1, boot: 1, count: 1 },
    partition: PARTITION,
    stamp: 1000,
    changes: (await new ReplicaStoreWorld(2).open()).write(KEYS[0] as string, 'v').slice(),
  });
  for (let number = 2; number <= 60; number += 1) await follower.take(number, 10);
  await world.flush();
  assert.ok(archived(world) > 3);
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

test('a flush deletes log segments with uncommitted changes, and archives their keys until they commit', async () => {
  const follower = await new Follower().join();
  const { world } = follower;
  for (let number = 2; number <= 100; number += 1) await follower.take(number, 10);
  assert.ok(segments(world) > 5);
  await world.flush();
  assert.equal(logSegmentNumbers(world.disk.list(''))[0], world.parts.engine.parts.manifest.contents.logFloor);
  const all = archived(world);
  await follower.take(101, 50);
  await world.flush();
  assert.ok(archived(world) > 0 && archived(world) < all);
  await follower.take(102, 102);
  await world.flush();
  assert.equal(archived(world), 0);
  assert.deepEqual(keysOf(await world.restart('dropped', SMALL)), []);
});

test('changes that are never committed do not make the commit log exceed its size limit', async () => {
  const options = { ...SMALL, engine: { ...SMALL.engine, logBytes: 8000 } };
  const follower = await new Follower().join(options);
  const { world } = follower;
  for (let number = 2; number <= 5; number += 1) await follower.take(number, 3);
  for (let round = 0; round < 200; round += 1) {
    world.write(OTHER_KEY, 'v'.repeat(1000));
    await world.scheduler.runFor(20);
    assert.ok(segments(world) <= 8, `${segments(world)} segments in round ${round}`);
  }
  assert.equal(archived(world), 1);
  assert.deepEqual(keysOf(await world.restart('dropped', options)), [KEYS[4], KEYS[5]]);
});

test('a crash at any point of a flush does not lose the list of keys with uncommitted changes', async () => {
  for (let operation = 1, isOver = false; !isOver; operation += 1) {
    const follower = await new Follower().join();
    const { world } = follower;
    for (let number = 2; number <= 25; number += 1) await follower.take(number, 3);
    const { clock, disk, scheduler } = world;
    disk.onCrash(() => clock.kill());
    disk.armCrash({ operation: disk.operations + operation, moment: 'before' });
    try {
      await scheduler.settle(disk.alive(world.parts.engine.flush()));
      isOver = true;
    } catch (error) {
      if (!(error instanceof SimulatedCrash)) throw error;
    }
    await world.restart(operation % 2 === 0 ? 'dropped' : 'kept', SMALL);
    assert.deepEqual(keysOf(world).sort(), KEYS.slice(4, 26).sort(), `operation ${operation}`);
  }
});

test('no uncommitted key is lost when the disk fills up while the keys are archived', async () => {
  const follower = await new Follower().join();
  const { world } = follower;
  for (let number = 2; number <= 60; number += 1) await follower.take(number, 3);
  const image = world.disk.snapshot();
  for (let freeBytes = 0; freeBytes < 16_000; freeBytes += 500) {
    const full = new ReplicaStoreWorld(1);
    full.disk = new SimDisk({ clock: full.clock, random: full.random.fork('copy') }, { image });
    await full.open(SMALL);
    full.disk.capacityBytes = full.disk.usedBytes() + freeBytes;
    await full.flush();
    full.disk.capacityBytes = Number.POSITIVE_INFINITY;
    assert.deepEqual(keysOf(await full.restart('dropped', SMALL)).sort(), KEYS.slice(4, 61).sort(), `${freeBytes}`);
  }
});

test('a flush does not persist the log position of a batch that was rolled back', async () => {
  const follower = await new Follower().join();
  const { world } = follower;
  for (let number = 2; number <= 5; number += 1) await follower.take(number, number);
  world.disk.capacityBytes = world.disk.usedBytes();
  await follower.take(6, 6);
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await world.flush();
  assert.deepEqual((await world.restart('dropped', SMALL)).store.found(PARTITION)?.mark.copy.at, logPositionAt(5));
});

test('a replica restarts as empty if a log segment with its uncommitted keys was damaged', async () => {
  const follower = await new Follower().join();
  const { world } = follower;
  for (let number = 2; number <= 60; number += 1) await follower.take(number, 3);
  world.disk.flipBit(logSegmentFileName(3), 500, 0);
  await world.flush();
  assert.equal((await world.restart('dropped', SMALL)).store.found(PARTITION)?.mark.copy.state, 'empty');
});

test('a command that writes nothing does not prevent log truncation', async () => {
  const world = await new ReplicaStoreWorld(1).open(SMALL);
  const own = streamStateOf(1, 1, 1);
  world.store.markPartition(PARTITION, followerStateOf(own, logPositionAt(1), logPositionAt(1)));
  world.store.markStream(own);
  world.store.begin();
  world.store.written();
  const change = (await new ReplicaStoreWorld(2).open()).write(OTHER_KEY, 'v'.repeat(3000)).slice();
  for (let round = 0; round < 3; round += 1) {
    world.store.put(1 - PARTITION, change, logPositionAt(1));
    await world.turn();
  }
  const { logRetention, log } = world.parts.engine;
  assert.equal(logRetention.firstKept(log.end.number), log.end.number);
});

test('stored hints survive a restart unless they were removed, and do not count as keys', async () => {
  const [world, other] = [await new ReplicaStoreWorld().open(), await new ReplicaStoreWorld(2).open()];
  const hints = [1, 2, 3].map((count) => ({
    id: { node: 1, boot: 1, count },
    partition: PARTITION,
    stamp: 1000 + count,
    changes: other.write(KEYS[count] as string, 'v').slice(),
  }));
  for (const hint of hints) world.store.keepHint(hint);
  await world.turn();
  world.store.forgetHint({ node: 1, boot: 1, count: 2 });
  world.store.eraseForgottenHints();
  await world.turn();
  await world.restart();
  assert.deepEqual(
    world.store.hints.map(({ id }) => id.count),
    [1, 3],
  );
  assert.deepEqual(world.store.hints[1], hints[2]);
  assert.equal(world.count(), 0, 'no client sees them');
});

test('the records of a partition that left this node are deleted, unless it moves back first', async () => {
  const world = await new ReplicaStoreWorld().open();
  const other = await new ReplicaStoreWorld(2).open();
  const mark = followerStateOf(undefined, logPositionAt(1), logPositionAt(1));
  const [gone, back] = [PARTITION, 1 - PARTITION];
  const keyOfBack = Array.from({ length: 40 }, (_, i) => `k${i}`).find((key) => partitionOf(key) === back) ?? '';
  for (const partition of [gone, back]) world.store.markPartition(partition, mark);
  world.write('k0', 'v');
  world.write(keyOfBack, 'v');
  await world.flush();
  world.store.drop(gone);
  world.store.drop(back);
  world.store.markPartition(back, mark);
  world.store.put(back, other.write(keyOfBack, 'newer'), logPositionAt(2));
  await world.scheduler.runFor(10_000);
  assert.equal(world.value('k0'), undefined);
  assert.equal(world.value(keyOfBack), 'newer');
  assert.equal(world.count(), 1);
  await world.restart();
  assert.deepEqual([world.store.found(gone), world.store.found(back)?.mark], [undefined, mark]);
  assert.equal(world.count(), 1);
});

test('the deletion of a dropped partition resumes after a crash', async () => {
  const world = await new ReplicaStoreWorld().open();
  world.store.markPartition(PARTITION, followerStateOf(undefined, logPositionAt(1), logPositionAt(1)));
  world.write('k0', 'v');
  await world.flush();
  world.store.drop(PARTITION);
  world.parts.engine.commitNow();
  await world.restart();
  assert.equal(world.count(), 1, 'the crash came first');
  await world.scheduler.runFor(10_000);
  assert.equal(world.count(), 0);
  await world.restart();
  assert.deepEqual([world.count(), world.value('k0'), world.store.found(PARTITION)], [0, undefined, undefined]);
});

test("a former member's stream is deleted once no partition refers to it, and a member's stream is kept", async () => {
  const [member, followed, unused] = [1, 7, 8];
  const world = await new ReplicaStoreWorld(2).open(SMALL);
  const sendersAfterFlush = async (): Promise<number[]> => {
    world.write(OTHER_KEY, 'v');
    await world.flush();
    const senders = storedValues(world, 'stream').map((value) => readStoredReplicationStreamState(value).mark.from);
    return senders.sort((a, b) => a - b);
  };
  const stream = streamStateOf(followed, 3, 3);
  world.store.markPartition(PARTITION, followerStateOf(stream, logPositionAt(1), logPositionAt(1)));
  for (const one of [stream, streamStateOf(member, 1, 1), streamStateOf(unused, 1, 1)]) world.store.markStream(one);
  assert.deepEqual(await sendersAfterFlush(), [member, followed]);

  await world.restart('dropped', SMALL);
  assert.equal(world.store.found(PARTITION)?.mark.copy.at.number, 3);
  world.store.markPartition(PARTITION, followerStateOf(undefined, logPositionAt(3), logPositionAt(3)));
  assert.deepEqual(await sendersAfterFlush(), [member]);
});

test('a log segment that is deleted while the recent ones are being read counts as unreadable', async () => {
  const world = new ReplicaStoreWorld(1);
  await world.open(SMALL);
  const { disk, parts } = world;
  const open = disk.open.bind(disk);
  const [path, opened] = [logSegmentFileName(parts.engine.log.end.number), new Set<string>()];
  disk.open = (name) => {
    if (opened.has(path)) disk.remove(path);
    opened.add(name);
    return open(name);
  };
  assert.equal(parts.engine.logRetention.readRecent(1, { record() {}, patch() {}, copy() {}, state() {} }), false);
});
