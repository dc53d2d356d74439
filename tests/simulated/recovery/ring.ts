/** Shared setup for the recovery tests: a ring with some keys, and clients that increment counters. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { GossipedNodeStatusSource } from '@torc/ring/gossiped-node-status-source';
import { keyRangesOverlap } from '@torc/node/store/ranges';
import { type KeyRange, keyRangeOfRingPositions } from '@torc/storage/key';
import { listTableBlocks } from '@torc/storage/sstable/table-blocks';
import { BLOCK_TYPE_DATA } from '@torc/storage/sstable/table-format';
import { LWW_DB, nodesInDc, SimRing, type SimRingOptions, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { SimCompressor } from '@torc/sim/compressor';

export const KEYS: readonly string[] = Array.from({ length: 40 }, (_, n) => `key-${n}`);

interface RingShape extends SimRingOptions {
  readonly nodes?: number;
}

/** Starts a cluster in which every key has the value `a` on every replica. */
export async function startRing(seed: string, { nodes = 3, ...shape }: RingShape = {}): Promise<SimRing> {
  const cluster = await SimRing.start({
    ...TINY_SHARDED,
    seed,
    members: nodesInDc('a', nodes),
    partitionBits: 2,
    ...shape,
  });
  await writeAll(cluster, 'a1', 'a');
  await cluster.world.until(() => isCaughtUp(cluster));
  await cluster.world.pass(100);
  return cluster;
}

export async function writeAll(cluster: SimRing, at: string, value: string | undefined, keys = KEYS): Promise<void> {
  for (const key of keys) {
    const answer = await cluster.write(at, key, value, 'strict');
    assert.equal(answer.outcome, 'applied', `${key}: ${JSON.stringify(answer)}`);
  }
}

export async function assertAllKeysRead(cluster: SimRing, at: string, value: string): Promise<void> {
  for (const key of KEYS) assert.deepEqual(valuesOf(await cluster.read(at, key, 'strict')), [value], key);
}

export function assertStored(cluster: SimRing, id: string, value: string): void {
  for (const key of KEYS)
    if (cluster.replicas(key).includes(id)) assert.deepEqual(cluster.storedValues(id, key), [value], key);
}

/** All nodes run, all partitions have leaders, and no replica is behind or shown as being rebuilt. */
export function isCaughtUp({ world }: SimRing): boolean {
  return world.members.every(({ member }) => {
    if (member?.recoveryStatus.state !== 'sound' || member.ring.isRebuildingAnywhere) return false;
    return member.leaders.overview.leaderless === 0 && member.leaders.overview.behind.size === 0;
  });
}

export function leaderCounts({ world }: SimRing): number[] {
  return world.members.map(({ member }) => member?.leaders.overview.leads ?? 0);
}

export async function start(cluster: SimRing, ...ids: readonly string[]): Promise<void> {
  await cluster.world.settle(Promise.all(ids.map((id) => cluster.sim(id).start())));
}

export async function restart(cluster: SimRing, id: string): Promise<void> {
  cluster.sim(id).crash('process');
  await start(cluster, id);
  await cluster.world.until(() => isCaughtUp(cluster));
}

export async function replaceDisks(cluster: SimRing, ...ids: readonly string[]): Promise<void> {
  for (const id of ids) cluster.sim(id).loseDisk();
  await start(cluster, ...ids);
}

/**
 * Runs `during` while clients of the nodes `ids` increment counters. No request may fail. Returns the longest latency
 * in ms.
 */
export async function underLoad(
  cluster: SimRing,
  ids: readonly string[],
  during: () => Promise<void>,
  each = 4,
): Promise<number> {
  const { world } = cluster;
  const load = { isOver: false, longestMs: 0, failed: [] as string[] };
  const count = async (id: string, key: string): Promise<void> => {
    for (let n = 1; !load.isOver; n += 1) {
      const beganMs = world.scheduler.nowMs();
      const answer = await cluster.sim(id).ask({ kind: 'increment', db: LWW_DB, key, level: 'quorum', isPlain: false });
      if (answer.values[0] !== String(n)) return void load.failed.push(`${key} ${n}: ${JSON.stringify(answer)}`);
      load.longestMs = Math.max(load.longestMs, world.scheduler.nowMs() - beganMs);
      await world.sleep(3);
    }
  };
  const clients = ids.flatMap((id) => Array.from({ length: each }, (_, n) => count(id, `${n + 1} counter of ${id}`)));
  await world.pass(20);
  await during();
  load.isOver = true;
  await world.settle(Promise.all(clients));
  assert.deepEqual(load.failed, []);
  return load.longestMs;
}

/** Makes each member gossip this rate of commands, which is much cheaper than simulating them. */
export async function reportClients(t: TestContext, { world }: SimRing, commandsPerSecond: number): Promise<void> {
  const read = Reflect.get(GossipedNodeStatusSource.prototype, 'read');
  t.mock.method(GossipedNodeStatusSource.prototype, 'read', function (this: GossipedNodeStatusSource) {
    return { ...read.call(this), commandsPerSecond };
  });
  await world.pass(1000);
}

/** Flips a bit in every block that has keys of the range, and empties the caches. The node goes on running. */
export async function corruptBlocks(cluster: SimRing, id: string, range: KeyRange): Promise<void> {
  const { node } = cluster.node(id);
  await cluster.world.settle(node.flush().then(() => node.engine.compact()));
  const { cache, memtables, records, versionSet } = node.engine.parts;
  for (const { table } of versionSet.current.runs.flatMap(({ tables }) => tables)) {
    for (const block of listTableBlocks(table, new SimCompressor())) {
      if (block.type === BLOCK_TYPE_DATA && keyRangesOverlap(block.range, range))
        cluster.sim(id).disk.flipBit(table.path, block.offset + 9, 3);
    }
    cache.dropTable(table.number);
  }
  memtables.releaseLastFlushed();
  records.clear();
}

export function rangeOfKey(key: string): KeyRange {
  const position = ringPositionOf(asciiBytes(key), 0, key.length);
  return keyRangeOfRingPositions(LWW_DB, position, position);
}
