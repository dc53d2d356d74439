/** Tests the history that is rebuilt from the commit log at startup, and the events that must discard it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1Text } from '@torc/base/bytes';
import type { PartitionMark } from '@torc/cluster/replication/marks';
import { logName } from '@torc/storage/commit-log/names';
import { KEY_PREFIX_BYTES } from '@torc/storage/key';
import type { NodeOptions } from '../../../src/options.ts';
import { keysIn } from '../../../src/replication/copies/change-list.ts';
import { resetMarks } from '../../../src/replication/copies/reset-marks.ts';
import { at, CopiesWorld, following, partitionOf, streamOf } from '../../support/copies-world.ts';
import { OPTIONS } from '../../support/node-world.ts';

const PARTITION = partitionOf('k0');
const KEYS = Array.from({ length: 40 }, (_, n) => `k${n}`).filter((key) => partitionOf(key) === PARTITION);
const STOPPED = following(undefined, at(9), at(9));
/**
 * A value large enough to trigger the next bookmark. A bookmark is a log entry with the partitions' replication
 * positions.
 */
const LARGE_VALUE = 'v'.repeat(1024 * 1024);

async function tick(world: CopiesWorld, lastChange: number): Promise<void> {
  await world.scheduler.runFor(100);
  world.copies.tick({ lastChanges: new Map([[PARTITION, at(lastChange)]]) }, world.scheduler.nowMs());
  await world.turn();
}

/**
 * Creates a complete replica that logs key 0 before its first bookmark of replication positions, and key 1 after it.
 */
async function bookmarked(options?: NodeOptions): Promise<CopiesWorld> {
  const world = await new CopiesWorld(1).open(options);
  world.copies.markPartition(PARTITION, STOPPED);
  world.write(KEYS[0] as string, 'v');
  await tick(world, 1);
  world.write(KEYS[1] as string, 'v');
  await tick(world, 2);
  return world;
}

/**
 * Summarizes the recovered history: its start position, then for each entry its upper position bound and the indexes of
 * its keys in `KEYS`.
 */
function historyOf({ copies }: CopiesWorld): unknown[] | undefined {
  const history = copies.found(PARTITION)?.history;
  const numbersOf = (keys: Uint8Array): number[] =>
    keysIn([keys]).map((key) => KEYS.indexOf(latin1Text(key, KEY_PREFIX_BYTES)));
  return history && [history.since.number, ...history.entries.map(({ upTo, keys }) => [upTo?.number, numbersOf(keys)])];
}

test('the recovered history has every key logged since the first position bookmark, across restarts', async () => {
  const options = { ...OPTIONS, engine: { ...OPTIONS.engine, memtableBytes: 1 << 23, logBytes: 1 << 23 } };
  const world = await bookmarked(options);
  world.write(KEYS[2] as string, LARGE_VALUE);
  await world.turn();
  await tick(world, 3);
  world.write(KEYS[0] as string, undefined);
  await world.turn();
  for (let start = 0; start < 2; start += 1) {
    assert.deepEqual(historyOf(await world.restart('dropped', options)), [1, [3, [1, 2]], [undefined, [0]]]);
    world.copies.markPartition(PARTITION, STOPPED);
    await world.turn();
  }
});

test('a position bookmark is written again after a flush removes it, but not repeatedly on an idle node', async () => {
  const world = await bookmarked();
  await world.flush();
  await tick(world, 2);
  const { writtenBytes } = world.parts.engine.log;
  for (let n = 0; n < 20; n += 1) await tick(world, 2);
  assert.equal(world.parts.engine.log.writtenBytes, writtenBytes);
  assert.deepEqual(historyOf(await world.restart()), [2]);
});

const withState = (state: PartitionMark['copy']['state']): PartitionMark => ({
  ...STOPPED,
  copy: { ...STOPPED.copy, state },
});

const ENDS: Readonly<Record<string, (world: CopiesWorld) => void>> = {
  'a full copy': ({ copies }) => copies.markPartition(PARTITION, withState('behind')),
  damage: ({ copies }) => copies.markPartition(PARTITION, withState('damaged')),
  'a catch-up': ({ copies }) => copies.markPartition(PARTITION, following(streamOf(2, 9, 9), at(9), at(9))),
  'dropping the replica': ({ copies }) => copies.drop(PARTITION),
  'a restore from a backup': ({ parts }) => resetMarks(parts.engine),
};

for (const [name, end] of Object.entries(ENDS)) {
  test(`${name} invalidates the change history in the log, even if the replica is complete again`, async () => {
    const world = await bookmarked();
    end(world);
    world.copies.markPartition(PARTITION, STOPPED);
    await world.turn();
    assert.equal(historyOf(await world.restart()), undefined);
  });
}

test('after a catch-up, the next tick starts a new change history in the log', async () => {
  const world = await bookmarked();
  ENDS['a catch-up']?.(world);
  world.copies.markStream(streamOf(2, 9, 9));
  await tick(world, 9);
  assert.deepEqual(historyOf(await world.restart()), [9]);
});

test('becoming the leader does not invalidate the change history in the log', async () => {
  const world = await bookmarked();
  world.copies.markPartition(PARTITION, following(streamOf(1, 9, 9), at(9), at(9)));
  world.copies.markStream(streamOf(1, 9, 9));
  await world.turn();
  assert.deepEqual(historyOf(await world.restart()), [1, [undefined, [1]]]);
});

test('no change history is recovered from a damaged commit log', async () => {
  const world = await (await bookmarked()).restart();
  world.disk.flipBit(logName(1), 100, 0);
  assert.equal(historyOf(world), undefined);
});

test('an idle leader persists its commit position, even if the last committed append was empty', async () => {
  const world = await new CopiesWorld(1).open();
  const own = streamOf(1, 5, 4);
  world.copies.markPartition(PARTITION, following(own, at(1), at(1)));
  world.copies.markStream(own);
  Object.assign(own, { number: 7, committed: 6 });
  await tick(world, 5);
  assert.deepEqual((await world.restart()).copies.found(PARTITION)?.mark.copy.commit, at(6));
});
