/**
 * Several founders restart on empty disks, and reach only each other while clients hold locks in the real ring. A
 * minority must not serve. A majority cannot be told from a first start, so its writes must be saved and reported.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { ringStatus } from '@torc/control/status/ring-status';
import { RingCallPolicy } from '@torc/ring/membership/ring-call-policy';
import { LWW_DB } from '../cluster/buckets.ts';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { createSmallRingFixture } from './small-ring.ts';

const LOCKS = Array.from({ length: 12 }, (_, n) => `lock-${n}`);
const RECOVERY_MS = 5000;

export interface EmptyDiskScenario {
  readonly founders: number;
  /** The number of founders that lose their disks. */
  readonly wiped: number;
}

export async function runEmptyDiskScenario(
  seed: number,
  planted: readonly PlantedBug[],
  { founders, wiped }: EmptyDiskScenario,
): Promise<readonly string[]> {
  const options = { planted, racks: Array.from({ length: founders }, () => 'r'), partitionBits: 3, cruelty: 0 };
  const { violations, world } = createSmallRingFixture(seed, 'empty disks', options);
  await world.start();
  await world.pass(RECOVERY_MS);
  const empty = world.members.slice(-wiped);
  const [first, second] = [world.members[0], empty[0]] as [SimMember, SimMember];
  if ((await acquireLocks(world, first)) < LOCKS.length) violations.push('the healthy ring refused a lock');

  const cut = world.network.isolate(empty.map(({ host }) => host));
  for (const member of empty) member.loseDisk();
  await world.settle(Promise.all(empty.map((member) => member.start())));
  await world.pass(RECOVERY_MS);
  const granted = await acquireLocks(world, second);
  const isMajority = 2 * wiped > founders;
  if (granted > 0 && !isMajority) violations.push(`${wiped} of ${founders} founders granted ${granted} held locks`);
  if (granted === 0 && isMajority) violations.push(`${wiped} of ${founders} founders could not create a ring`);

  cut.heal();
  await world.pass(RECOVERY_MS);
  for (const { id, running } of empty) {
    if (running.recoveryStatus.suspicionCount === 0) violations.push(`${id} has not noticed its lost disk`);
  }
  const isReported = empty.some(({ running }) => ringStatus(running).falseRings !== undefined);
  if (isReported !== granted > 0)
    violations.push(`${granted} writes were discarded, and ${isReported ? 'some' : 'none'} were reported`);
  if ((await acquireLocks(world, second)) > 0) violations.push('a held lock was granted after the heal');
  return violations;
}

/**
 * The first member loses its disk, and a standalone store takes its address while the ring is unreachable. Roll calls
 * do not use the simulated network, so that store is represented by the server's policy for calls.
 */
export async function runLostFounderScenario(seed: number, planted: readonly PlantedBug[]): Promise<readonly string[]> {
  const options = { planted, racks: ['r', 'r', 'r'], partitionBits: 3, cruelty: 0 };
  const { violations, world, probe } = createSmallRingFixture(seed, 'lost founder', options);
  await world.start();
  await world.pass(RECOVERY_MS);
  const [founder, caller] = world.members as [SimMember, SimMember];
  const { actor } = founder.running.ring;
  const held = await acquireLocks(world, caller);
  if (held < LOCKS.length) violations.push('the healthy ring refused a lock');

  founder.loseDisk();
  await world.pass(RECOVERY_MS);
  const policy = new RingCallPolicy(probe);
  const isCalled = caller.running.peerBoots.of(actor) !== undefined;
  const serves = (ageMs: number | undefined): boolean => !(isCalled && policy.stops({ ageMs, trustsCaller: true }));
  if (serves(RECOVERY_MS)) violations.push(`an empty store offers ${held} held locks after the ring has reached it`);
  if (!serves(undefined)) violations.push('the ring stopped an unrelated store');
  return violations;
}

/** Returns the number of locks that were granted. */
async function acquireLocks(world: ClusterWorld, member: SimMember): Promise<number> {
  const asked = LOCKS.map((key) =>
    member.ask({ kind: 'swap', db: LWW_DB, key, value: member.id, level: 'strict', isPlain: false }),
  );
  const answers = await world.settle(Promise.all(asked));
  return answers.filter(({ outcome, values }) => outcome === 'applied' && values.length === 0).length;
}
