/**
 * Checks the upgrade to this release's formats. The last member of the previous release is down while the others
 * restart, so they know nothing of its release. It then returns, is upgraded, and is downgraded again.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { MIN_PROTOCOL, PROTOCOL } from '@torc/base/protocol';
import type { SimMember } from '../cluster/sim-member.ts';
import { sendPipeline } from './list-client.ts';
import { createSmallRingFixture } from './small-ring.ts';

/** A command that needs this release's formats. */
const SET_LEVEL = 'TORC.DB LEVELS 0 READ sloppy';

export async function runRollingUpgradeWorkload(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const shape = { planted, racks: ['r', 'r', 'r'], partitionBits: 1, formats: MIN_PROTOCOL };
  const { random, violations, world } = createSmallRingFixture(seed, 'upgrade', shape);
  const [first, second, last] = world.members as [SimMember, SimMember, SimMember];
  const expect = async (when: string, line: string, wanted: RegExp): Promise<void> => {
    const [reply = 'nothing'] = await sendPipeline(world, random.pick([first, second]), line);
    if (!wanted.test(reply)) violations.push(`${when}, ${line} answered ${reply}`);
  };
  const restartLast = async (protocol: number): Promise<boolean> => {
    await world.settle(last.stop());
    last.protocol = protocol;
    await world.settle(last.start());
    await world.pass(3000);
    return first.running.peers.isConnected(last.actor);
  };

  await world.start([last.id]);
  await world.pass(4000);
  await expect('while an old member is away', 'SET string a', /^OK$/);
  await expect('while an old member is away', SET_LEVEL, /member a3 is unreachable/);
  if (!(await restartLast(MIN_PROTOCOL))) violations.push('a member of the previous release was locked out');
  await expect('beside an old member', SET_LEVEL, /member a3 runs an older release/);
  await restartLast(PROTOCOL);
  await expect('after the upgrade', SET_LEVEL, /sloppy/);
  if (await restartLast(MIN_PROTOCOL)) violations.push('a downgraded member was accepted');
  await expect('after a downgrade', 'DEL string', /^1$/);
  return violations;
}
