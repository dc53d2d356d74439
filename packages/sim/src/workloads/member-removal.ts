/**
 * Tests that removing a member loses no acknowledged write. A client keeps writing to that member, at consistency level
 * `one`, until the member stops.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { convergenceProblems } from '../cluster/convergence.ts';
import { callMembershipApi } from '../cluster/operator.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { createSmallRingFixture } from './small-ring.ts';

const WITHIN_MS = 30_000;
const PLAIN = { db: 0, isPlain: true } as const;

export async function runMemberRemovalWorkload(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const options = { planted, racks: ['r', 'r', 'r', 'r'], partitionBits: 3, lingersMs: 500 };
  const { world, violations } = createSmallRingFixture(seed, 'leaving member', options);
  const [first, , , leaver] = world.members as [SimMember, SimMember, SimMember, SimMember];
  await world.start();
  await world.pass(1000);
  await world.settle(callMembershipApi(first, (growth) => growth.apply({ kind: 'remove', node: leaver.id })));
  const answered: string[] = [];
  for (let ms = 0; leaver.member !== undefined && ms < WITHIN_MS; ms += 20) {
    const key = `key-${ms}`;
    const { outcome } = await world.settle(leaver.ask({ ...PLAIN, kind: 'write', key, value: key, level: 'one' }));
    if (outcome === 'applied') answered.push(key);
    await world.pass(20);
  }
  for (let ms = 0; ms < WITHIN_MS && convergenceProblems(world, []).length > 0; ms += 500) await world.pass(500);
  for (const key of answered) {
    const { values } = await world.settle(first.ask({ ...PLAIN, kind: 'read', key, level: 'strict' }));
    if (values[0] !== key) violations.push(`the write of ${key} was acknowledged by ${leaver.id}, but is lost`);
  }
  return [...violations, ...convergenceProblems(world, [])];
}
