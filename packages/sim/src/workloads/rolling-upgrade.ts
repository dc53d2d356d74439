/**
 * Checks the upgrades to collections and to commands across slots. The last member with an older release is down while
 * the others restart, so they know nothing of its release. It then returns, is upgraded, and is downgraded again.
 */
import { FEATURE_COLLECTIONS, FEATURE_TRANSACTIONS } from '@torc/base/ports/transport';
import type { PlantedBug } from '@torc/base/ports/probe';
import { PROTOCOL, protocolFeature } from '@torc/base/protocol';
import type { SimMember } from '../cluster/sim-member.ts';
import { sendPipeline } from './list-client.ts';
import { createSmallRingFixture } from './small-ring.ts';

interface Upgrade {
  readonly feature: string;
  /** A command that needs the feature, and that creates the key `new`. */
  readonly command: string;
  /** Its error while the old member is away, and beside that member. */
  readonly errors: { readonly away: RegExp; readonly old: RegExp };
}

export function runRollingUpgradeWorkload(seed: number, planted: readonly PlantedBug[]): Promise<readonly string[]> {
  const errors = {
    away: /member a3 is unreachable and may run an older release/,
    old: /member a3 runs an older release/,
  };
  return runUpgrade(seed, planted, { feature: FEATURE_COLLECTIONS, command: 'SADD new a', errors });
}

export function runTransactionUpgradeWorkload(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const errors = { away: /^UNAVAILABLE .* member a3 is unreachable/, old: /^CROSSSLOT .* or upgrade member a3/ };
  return runUpgrade(seed, planted, { feature: FEATURE_TRANSACTIONS, command: 'COPY string new', errors });
}

async function runUpgrade(
  seed: number,
  planted: readonly PlantedBug[],
  { feature, command, errors }: Upgrade,
): Promise<readonly string[]> {
  const oldRelease = [protocolFeature(PROTOCOL), 'roles', FEATURE_TRANSACTIONS, feature];
  const predatesCollections = feature === FEATURE_COLLECTIONS;
  // The unsharded database gives the ring a format that allows moves, so that only the member's release is unknown.
  const layout = predatesCollections ? {} : { buckets: ['default', 'other'], unsharded: [1] };
  const shape = { planted, racks: ['r', 'r', 'r'], partitionBits: 1, predatesCollections, ...layout };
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
  await expect('while an old member is away', 'SET string a', /^OK$/);
  await expect('while an old member is away', command, errors.away);
  await restartLast(oldRelease);
  await expect('beside an old member', command, errors.old);
  await expect('beside an old member', 'EXISTS new', /^0$/);
  await restartLast([]);
  await expect('after the upgrade', command, /^1$/);
  await restartLast(oldRelease);
  await expect('after a downgrade', 'DEL new', /^1$/);
  await expect('after a downgrade', command, /^1$/);
  if (first.running.peers.isConnected(last.actor)) violations.push('a downgraded member was accepted');
  return violations;
}
