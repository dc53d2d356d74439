/**
 * Tests catch-up by Merkle tree comparison. A follower comes back after the leaders have lost their in-memory backlogs
 * of recent changes, so they cannot replay what it missed. Clients keep writing and deleting during the catch-up.
 * Afterwards the follower must have the same records as the leaders, and further comparisons under the same load must
 * find no difference.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import { flushAndCompactAllMembers, convergenceProblems } from '../cluster/convergence.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { createSmallRingFixture } from './small-ring.ts';

const KEYS = Array.from({ length: 120 }, (_, n) => ({ db: 0, key: `key-${n}` }));
/**
 * The load during the catch-up uses only these keys, so that it does not overwrite the changes that the follower
 * missed.
 */
const BUSY_KEYS = KEYS.slice(0, 20);
const PARTITION_BITS = 1;
const HEALED_WITHIN_MS = 30_000;

export async function runMerkleCatchUpWorkload(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const always = ['trees-for-small-copies'];
  const options = { always, planted, racks: ['a1', 'a2', 'a3'], partitionBits: PARTITION_BITS };
  const { random, probe, world, violations } = createSmallRingFixture(seed, 'returning follower', options);
  const [first, second, away] = world.members as [SimMember, SimMember, SimMember];
  const change = (keys: typeof KEYS): Promise<unknown> => {
    const value = random.chance(0.3) ? undefined : `v${random.uint32()}`;
    return first.ask({ kind: 'write', ...random.pick(keys), value, level: 'strict', isPlain: true });
  };
  await world.start();
  for (let n = 0; n < 2 * KEYS.length; n += 1) await world.settle(change(KEYS));
  away.crash('dropped');
  for (let n = 0; n < 30; n += 1) await world.settle(change(KEYS));
  await world.pass(500);
  // Flush and compact to discard the commit log. Otherwise a restarted leader would rebuild its backlog of recent
  // changes from that log.
  await flushAndCompactAllMembers(world);
  for (const member of [first, second]) member.crash('process');
  await world.settle(Promise.all([first.start(), second.start()]));
  await world.pass(3000);
  const load = { isOver: false };
  const clients = Array.from({ length: 3 }, async () => {
    while (!load.isOver) await change(BUSY_KEYS).then(() => world.sleep(random.below(20)));
  });
  await world.settle(away.start());
  for (let ms = 0; ms < HEALED_WITHIN_MS && convergenceProblems(world, []).length > 0; ms += 100) await world.pass(100);
  for (let round = 0; round < 10; round += 1) await world.settle(verifyAll(world));
  load.isOver = true;
  await world.settle(Promise.all(clients));
  await world.pass(1000);
  const count = (branch: string): number => probe.counts.get(`trees: ${branch}`) ?? 0;
  if (count('a copy has only what differs') === 0 || count('equal') === 0) violations.push('no trees were compared');
  if (count('differs') > 0) violations.push('a comparison found that a caught-up follower differs from its leader');
  return [...convergenceProblems(world, KEYS), ...violations];
}

async function verifyAll({ members }: ClusterWorld): Promise<void> {
  for (const member of members) {
    for (let partition = 0; partition < 2 ** PARTITION_BITS; partition += 1)
      await member.serve(() => member.running.leaders.antiEntropy.check(partition, 'verify', 'urgent'));
  }
}
