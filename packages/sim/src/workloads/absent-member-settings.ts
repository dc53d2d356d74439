/**
 * Settings change while a member is down, and it restarts cut off. As long as it applies the old ones, every other
 * member must report them as pending, even after a restart of its own.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { ringStatus } from '@torc/control/status/ring-status';
import type { SimMember } from '../cluster/sim-member.ts';
import { createSmallRingFixture } from './small-ring.ts';

const SETTLE_MS = 4000;

export async function runAbsentMemberSettingsScenario(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const options = { planted, racks: ['r', 'r', 'r'], partitionBits: 0, cruelty: 0 };
  const { violations, world } = createSmallRingFixture(seed, 'absent member settings', options);
  const [first, second, absent] = world.members as [SimMember, SimMember, SimMember];
  const check = async (stage: string): Promise<void> => {
    await world.pass(SETTLE_MS);
    const { evictor, levels } = absent.running.node;
    const outdated = [
      ...(levels.of(0).write === 'strict' ? [] : [`levels on ${absent.id}`]),
      ...(evictor.settings.maxmemory.maxBytes > 0 ? [] : [`eviction on ${absent.id}`]),
    ].join();
    for (const { id, running } of [first, second]) {
      const { pendingSettings } = ringStatus(running);
      const reported = pendingSettings.map(({ settings, members }) => `${settings} on ${members.join()}`).join();
      if (reported !== outdated) violations.push(`${stage}, ${id} reports [${reported}] instead of [${outdated}]`);
    }
  };
  await world.start();
  await world.pass(SETTLE_MS);
  absent.crash('process');
  await world.settle(first.running.levels.change([0], { write: 'strict' }));
  await world.settle(first.running.node.evictor.change({ maxBytes: 2 ** 30 }));
  const cut = world.network.isolate([absent.host]);
  await world.settle(absent.start());
  await check('after the change');
  first.crash('process');
  await world.settle(first.start());
  await check('after a restart');
  cut.heal();
  await check('after the heal');
  world.network.isolate([absent.host]);
  await check('after a later cut');
  return violations;
}
