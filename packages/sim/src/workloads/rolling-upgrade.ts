/**
 * Checks the upgrades to collections and to commands across slots. The last member with an older release is down while
 * the others restart, so they know nothing of its release. It then returns, is upgraded, and is downgraded again.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { PROTOCOL } from '@torc/base/protocol';
import { FORMAT_UPGRADES } from '@torc/cluster/format-upgrades';
import type { SimMember } from '../cluster/sim-member.ts';
import { sendPipeline } from './list-client.ts';
import { createSmallRingFixture } from './small-ring.ts';

interface Upgrade {
  readonly predatesCollections: boolean;
  /** A command that needs the format, and that creates the key `new`. */
  readonly command: string;
}

export function runRollingUpgradeWorkload(seed: number, planted: readonly PlantedBug[]): Promise<readonly string[]> {
  return runUpgrade(seed, planted, { predatesCollections: true, command: 'SADD new a' });
}

export function runTransactionUpgradeWorkload(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  return runUpgrade(seed, planted, { predatesCollections: false, command: 'COPY string new' });
}

async function runUpgrade(
  seed: number,
  planted: readonly PlantedBug[],
  { predatesCollections, command }: Upgrade,
): Promise<readonly string[]> {
  const oldRelease = FORMAT_UPGRADES[predatesCollections ? 'collections' : 'transactions'].minProtocol - 1;
  // The unsharded database gives the ring a format that allows moves, so that only the member's release is unknown.
  const layout = predatesCollections ? {} : { buckets: ['default', 'other'], unsharded: [1] };
  const shape = { planted, racks: ['r', 'r', 'r'], partitionBits: 1, predatesCollections, ...layout };
  const { random, violations, world } = createSmallRingFixture(seed, 'upgrade', shape);
  const [first, second, last] = world.members as [SimMember, SimMember, SimMember];
  const expect = async (when: string, line: string, wanted: RegExp): Promise<void> => {
    const [reply = 'nothing'] = await sendPipeline(world, random.pick([first, second]), line);
    if (!wanted.test(reply)) violations.push(`${when}, ${line} answered ${reply}`);
  };
  const restartLast = async (protocol: number): Promise<void> => {
    await world.settle(last.stop());
    last.protocol = protocol;
    await world.settle(last.start());
    await world.pass(3000);
  };

  await world.start([last.id]);
  await world.pass(4000);
  await expect('while an old member is away', 'SET string a', /^OK$/);
  await expect('while an old member is away', command, /member a3 is unreachable and may run an older release/);
  await restartLast(oldRelease);
  await expect('beside an old member', command, /member a3 runs an older release/);
  await expect('beside an old member', 'EXISTS new', /^0$/);
  await restartLast(PROTOCOL);
  await expect('after the upgrade', command, /^1$/);
  await restartLast(oldRelease);
  await expect('after a downgrade', 'DEL new', /^1$/);
  await expect('after a downgrade', command, /^1$/);
  if (first.running.peers.isConnected(last.actor)) violations.push('a downgraded member was accepted');
  return violations;
}
