/**
 * Tests replica moves that cannot finish. A member crashes, and its replicas start moving to other members. Meanwhile
 * the network is split so that only one member can reach all others. As a result, some of the new replicas cannot
 * receive their data, and some partitions have no leader. `PlacementChecker` verifies each step of the moves.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { convergenceProblems } from '../cluster/convergence.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { createSmallRingFixture } from './small-ring.ts';

const HEALED_WITHIN_MS = 30_000;

export async function runStalledReplicaMovesWorkload(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const options = { planted, racks: ['r', 'r', 'r', 'r'], partitionBits: 4, spareAfterMs: 1000 };
  const { probe, world, violations } = createSmallRingFixture(seed, 'hindered moves', options);
  const away = world.members[3] as SimMember;
  await world.start();
  await world.pass(2000);
  away.crash('process');
  world.disableRelays();
  world.network.cut(['a2'], ['a3', 'a4'], 'refuse');
  world.network.cut(['a3'], ['a4'], 'refuse');
  await world.pass(4000);
  await world.settle(away.start());
  await world.pass(3000);
  world.network.heal();
  for (let ms = 0; ms < HEALED_WITHIN_MS && convergenceProblems(world, []).length > 0; ms += 500) await world.pass(500);
  if (!probe.counts.has('moves: add')) violations.push('no replica began to move');
  return [...violations, ...convergenceProblems(world, [])];
}
