/** The runs that detect the planted bugs of eviction. */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { EvictionPolicy } from '@torc/node/eviction/budget';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { readLocalRecord } from '../cluster/buckets.ts';
import { ClusterRun } from '../cluster/cluster-run.ts';
import { generatePlan } from '../cluster/plan-generator.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { sendPipeline } from './list-client.ts';
import { createSmallRingFixture } from './small-ring.ts';

const MAX_ROUNDS = 40;
const ROUND_KEYS = 40;

/** A short cluster run with few faults, in which `maxmemory` has this policy. */
export async function runCacheWorkload(
  seed: number,
  planted: readonly PlantedBug[],
  policy: EvictionPolicy,
): Promise<readonly string[]> {
  const options = {
    seed,
    operations: 40,
    faults: 2,
    pace: 'dense',
    dcs: 1,
    changes: 0,
    hasCollections: false,
  } as const;
  const plan = generatePlan({ ...options, format: 1, takesDisks: false });
  const eviction = { policy, maxBytes: 4096, usesMaxmemory: true, isUnsharded: false, operations: 100 };
  const run = new ClusterRun({ plan: { ...plan, workload: { ...plan.workload, eviction } }, planted });
  return (await run.run()).violations;
}

/**
 * An isolated member accepts a write as a hint. The others overwrite the key and evict it, and must purge its tombstone
 * although that member is unreachable. When the hint finally arrives, the key must stay absent, even if the
 * command `removal` has ended the policy. The member's later write must then be kept.
 */
export async function runLateHintEviction(
  seed: number,
  planted: readonly PlantedBug[],
  removal?: string,
): Promise<readonly string[]> {
  const { violations, world } = createSmallRingFixture(seed, 'late hint', {
    levels: SLOPPY_LEVELS,
    planted,
    racks: ['r', 'r', 'r'],
    partitionBits: 0,
  });
  const [first, second, apart] = world.members as [SimMember, SimMember, SimMember];
  const isPurged = (): boolean =>
    [first, second].every(({ running: { node } }) => {
      // The record cache can keep a tombstone that compaction has dropped.
      node.engine.parts.records.clear();
      return readLocalRecord(node, { db: 0, key: 'page' }) === undefined;
    });
  await world.start();
  await sendPipeline(world, first, 'CONFIG SET maxmemory 8kb maxmemory-policy allkeys-lru');
  const cut = world.network.isolate([apart.host]);
  await world.pass(3000);
  const [hinted] = await sendPipeline(world, apart, 'SET page old');
  if (hinted !== 'OK') violations.push(`the member that is cut off answered ${hinted}`);
  await world.pass(100);
  await sendPipeline(world, first, 'SET page new');
  for (let round = 0; round < MAX_ROUNDS && !isPurged(); round += 1) {
    const writes = Array.from({ length: ROUND_KEYS }, (_, n) => `SET k${round}.${n} ${'.'.repeat(100)}`);
    await sendPipeline(world, first, ...writes);
    await world.pass(1000);
    for (const { running } of [first, second]) running.node.engine.manualCompaction.start();
  }
  if (!isPurged()) violations.push('the tombstone of an evicted key stays while a member is away');
  if (removal !== undefined) {
    await sendPipeline(world, first, removal);
    await sendPipeline(world, apart, 'SET later kept');
  }
  cut.heal();
  await world.pass(5000);
  const [later] = removal === undefined ? ['kept'] : await sendPipeline(world, first, 'GET later');
  if (later !== 'kept') violations.push('a write that followed the removal of the policy is lost');
  for (const member of world.members) {
    const [value] = await sendPipeline(world, member, 'GET page');
    if (value !== 'null') violations.push(`an evicted key has returned at ${member.id}: ${value}`);
  }
  return violations;
}
