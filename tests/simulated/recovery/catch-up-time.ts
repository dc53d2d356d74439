/** Measures the virtual time that a distant replica needs for the writes that it has missed, and for a rebuild. */
import assert from 'node:assert/strict';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { SimRing } from '@torc/testkit/sim-ring';

const ROUND_TRIP_MS = 40;

export interface MissedWrites {
  readonly layout: 'sharded' | 'unsharded';
  readonly count: number;
  readonly valueBytes: number;
}

/** Starts a ring whose member `n3` is stopped, and has missed the writes. The others read on the thread pool. */
export async function ringAfterAbsence({ layout, count, valueBytes }: MissedWrites): Promise<SimRing> {
  const ring = await SimRing.start({
    hasFixedLatency: true,
    always: ['read-on-the-pool'],
    buckets: DEFAULT_BUCKETS.slice(0, 1),
    partitionBits: 3,
    partitionsPerMember: 0,
    unsharded: layout === 'sharded' ? [] : [0],
  });
  await ring.stopNode('n3');
  await ring.world.pass(1000);
  const send = ring.pipeline(ring.leader('key0') as string);
  // Random values do not compress, so tables and records have about the same size.
  const text = Array.from({ length: 2 ** 18 }, () => ring.random.below(36).toString(36)).join('');
  const commands = Array.from({ length: count }, (_, n) => {
    const at = (n * valueBytes) % (text.length - valueBytes);
    return `SET key${n} ${text.slice(at, at + valueBytes)}`;
  });
  while (commands.length > 0) assert.ok((await send(...commands.splice(0, 500))).every((reply) => reply === 'OK'));
  await ring.world.pass(4000);
  ring.world.network.slow(['n3'], ['n1', 'n2'], { latencyFactor: ROUND_TRIP_MS / 2 });
  return ring;
}

async function emptyCaches(ring: SimRing, id: string): Promise<void> {
  const { node } = ring.node(id);
  await ring.world.settle(node.flush());
  const { cache, memtables, records, versionSet } = node.engine.parts;
  for (const { table } of versionSet.current.runs.flatMap(({ tables }) => tables)) cache.dropTable(table.number);
  memtables.releaseLastFlushed();
  records.clear();
}

export function keyCountOf(ring: SimRing, id: string): number {
  return ring.node(id).node.engine.valueCount(0);
}

async function returnMs(ring: SimRing): Promise<number> {
  const { scheduler } = ring.world;
  for (const id of ['n1', 'n2']) await emptyCaches(ring, id);
  const beganMs = scheduler.nowMs();
  await ring.startNode('n3');
  const isDone = (): boolean =>
    keyCountOf(ring, 'n3') === keyCountOf(ring, 'n1') &&
    ring.world.members.every(({ running }) => running.leaders.overview.behind.size === 0);
  assert.ok(await scheduler.runUntil(isDone, 600_000));
  return Math.round(scheduler.nowMs() - beganMs);
}

/** Interrupts the catch-up, so that the replicas must be compared. Returns the number of long turns that this takes. */
export async function busyTurnsToCopy(writes: MissedWrites): Promise<number> {
  const turnMs = 40;
  const ring = await ringAfterAbsence(writes);
  const { clock } = ring.sim(ring.leader('key0') as string);
  await ring.startNode('n3');
  assert.ok(await ring.world.scheduler.runUntil(() => keyCountOf(ring, 'n3') > 0, 5000));
  ring.world.network.isolate(['n3']);
  await ring.stopNode('n3');
  ring.world.network.heal();
  const turn = (): void => {
    clock.compute(turnMs);
    clock.setTimer(0, turn);
  };
  turn();
  return Math.round((await returnMs(ring)) / turnMs);
}

export async function assertCatchUpBeatsRebuild(writes: MissedWrites): Promise<void> {
  const ring = await ringAfterAbsence(writes);
  const catchUpMs = await returnMs(ring);
  await ring.stopNode('n3');
  ring.sim('n3').loseDisk();
  await ring.world.pass(1000);
  const rebuildMs = await returnMs(ring);
  assert.ok(catchUpMs <= rebuildMs, `catch-up took ${catchUpMs} ms, and the rebuild ${rebuildMs} ms`);
}
