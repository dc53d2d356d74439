/**
 * Replicas begin to move to spares while only the first member reaches all others. So some spares cannot be filled, and
 * some partitions have no leader. The checker of placements judges each step.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { ClusterWorld, topologyOf } from '../cluster/cluster-world.ts';
import { unhealed } from '../cluster/healed.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { SimProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';

const HEALED_WITHIN_MS = 30_000;

export async function runHinderedMoves(seed: number, planted: readonly PlantedBug[]): Promise<readonly string[]> {
  const random = new SimRandom(seed).fork('hindered moves');
  const violations: string[] = [];
  const probe = new SimProbe({ random: random.fork('probe'), cruelty: 0.1, planted });
  const topology = topologyOf({
    members: ['a1', 'a2', 'a3', 'a4'].map((id) => ({ id, host: id, rack: 'r', dc: 'a', weight: 100 })),
    partitionBits: 4,
    classes: [{ name: 'main', copies: 3, copiesByDc: [] }],
    buckets: [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'main' }],
  });
  const accuse = (what: string): void => void violations.push(what);
  const world = new ClusterWorld({ random, probe, topology, roomyShare: 1, spareAfterMs: 1000, accuse });
  const away = world.members[3] as SimMember;
  await world.start();
  await world.pass(2000);
  away.crash('process');
  world.network.cut(['a2'], ['a3', 'a4'], 'refuse');
  world.network.cut(['a3'], ['a4'], 'refuse');
  await world.pass(4000);
  await world.settle(away.start());
  await world.pass(3000);
  world.network.heal();
  for (let ms = 0; ms < HEALED_WITHIN_MS && unhealed(world, []).length > 0; ms += 500) await world.pass(500);
  if (!probe.counts.has('moves: add')) violations.push('no replica began to move');
  return [...violations, ...unhealed(world, [])];
}
