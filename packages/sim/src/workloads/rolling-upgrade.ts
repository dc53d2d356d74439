/**
 * Checks the upgrade to collections. The last member with an older release is down while the others restart, so they
 * know nothing of its release. It then returns, is upgraded, and is downgraded again.
 */
import { FEATURE_COLLECTIONS } from '@torc/base/ports/transport';
import type { PlantedBug } from '@torc/base/ports/probe';
import type { SimMember } from '../cluster/sim-member.ts';
import { sendPipeline } from './list-client.ts';
import { createSmallRingFixture } from './small-ring.ts';

export async function runRollingUpgradeWorkload(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const shape = { planted, racks: ['r', 'r', 'r'], partitionBits: 1, predatesCollections: true };
  const { random, violations, world } = createSmallRingFixture(seed, 'upgrade', shape);
  const [first, second, last] = world.members as [SimMember, SimMember, SimMember];
  const expect = async (when: string, line: string, wanted: RegExp): Promise<void> => {
    const [reply = 'nothing'] = await sendPipeline(world, random.pick([first, second]), line);
    if (!wanted.test(reply)) violations.push(`${when}, ${line} answered ${reply}`);
  };
  const restartLast = async (lacks: readonly string[]): Promise<void> => {
    await world.settle(last.stop());
    last.lacks = lacks;
    await world.settle(last.start());
    await world.pass(3000);
  };

  await world.start([last.id]);
  await world.pass(4000);
  await expect('while an old member is away', 'RPUSH list a', /member a3 is unreachable and may run an older release/);
  await expect('while an old member is away', 'SET string a', /^OK$/);
  await restartLast([FEATURE_COLLECTIONS]);
  await expect('beside an old member', 'RPUSH list a', /member a3 runs an older release/);
  await expect('beside an old member', 'EXISTS list', /^0$/);
  await restartLast([]);
  await expect('after the upgrade', 'RPUSH list a', /^1$/);
  await restartLast([FEATURE_COLLECTIONS]);
  await expect('after a downgrade', 'RPUSH list b', /^2$/);
  if (first.running.peers.isConnected(last.actor)) violations.push('a downgraded member was accepted');
  return violations;
}
