/**
 * Runs the workload on client-side caching (`cluster/tracking`) on a ring of four, through the faults that can hide a
 * change from a client's node. A quiet period follows each fault, so that no later reset hides a stale value.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { TrackingWorkload } from '../cluster/tracking/tracking-workload.ts';
import { createSmallRingFixture, type SmallRingFixture } from './small-ring.ts';

const CLIENTS = 6;
const PACE = { pauseMs: 8, burst: 0, everyMs: 0 };
const HEAL_MS = 3000;

/**
 * - `lag`: the link between two nodes stalls briefly, so that a follower falls behind.
 * - `failover`: like `lag`, but then one of the two dies, with the messages that it had queued.
 * - `isolation`: a node is cut off from all others, without any connection closing.
 */
export type ClientCacheFault = 'none' | 'lag' | 'failover' | 'isolation';

export interface ClientCacheResult {
  readonly violations: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
}

export async function runClientCacheWorkload(
  seed: number,
  planted: readonly PlantedBug[],
  faults: readonly ClientCacheFault[],
): Promise<ClientCacheResult> {
  const racks = ['a1', 'a2', 'a3', 'a4'];
  const ring = createSmallRingFixture(seed, 'client caches', {
    planted,
    racks,
    partitionBits: 2,
    unsharded: seed % 2 === 0 ? [] : [0],
  });
  const { random, violations, world } = ring;
  const workload = new TrackingWorkload(world, CLIENTS, random.fork('clients'), (what) => violations.push(what));
  await world.start();
  for (const fault of faults) {
    await world.settle(workload.run(30, PACE));
    await runDuring(fault, ring, workload);
  }
  workload.close();
  return { violations, counts: workload.counts };
}

async function runDuring(
  fault: ClientCacheFault,
  { random, world }: SmallRingFixture,
  workload: TrackingWorkload,
): Promise<void> {
  const victim = random.pick(world.members);
  const other = random.pick(world.members.filter((member) => member !== victim));
  world.disableRelays();
  if (fault === 'lag' || fault === 'failover') world.network.cut([victim.host], [other.host], 'stall');
  if (fault === 'isolation') world.network.isolate([victim.host]);
  await world.settle(workload.run(25, PACE));
  if (fault === 'failover') victim.crash('process');
  if (fault === 'lag') world.network.heal();
  await workload.auditAll();
  if (fault === 'none' || fault === 'lag') return;
  world.network.heal();
  await world.settle(victim.start());
  await world.pass(HEAL_MS);
  await workload.auditAll();
}
