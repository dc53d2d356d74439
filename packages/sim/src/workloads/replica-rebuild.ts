/**
 * Tests the rebuilding of a member that has lost its disk. Other members send it table files, while clients write and
 * delete keys. The sender or the receiver may crash at any moment. Afterwards the rebuilt member must have the same
 * records and key count as the leaders of its partitions, and no leftover temporary files.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import { convergenceProblems } from '../cluster/convergence.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import type { SimRandom } from '../random.ts';
import { createSmallRingFixture } from './small-ring.ts';

const KEYS = Array.from({ length: 240 }, (_, n) => ({ db: n % 8 === 0 ? 1 : 0, key: `key-${n}` }));
const HEALED_WITHIN_MS = 60_000;

export interface ReplicaRebuildOptions {
  readonly seed: number;
  readonly planted?: readonly PlantedBug[];
  /** Number of crashes during the table transfer. */
  readonly crashes?: number;
}

export interface ReplicaRebuildResult {
  readonly violations: readonly string[];
  readonly reached: ReadonlyMap<string, number>;
}

export async function runReplicaRebuildWorkload({
  crashes = 0,
  planted = [],
  seed,
}: ReplicaRebuildOptions): Promise<ReplicaRebuildResult> {
  const always = ['small-ranges-go-as-tables'];
  const shape = { racks: ['a1', 'a2', 'a3'], partitionBits: 2, buckets: ['db0', 'db1'], roomyShare: 0.5 };
  const { random, probe, world, violations } = createSmallRingFixture(seed, 'filled replica', {
    ...shape,
    always,
    planted,
  });
  const [first, second, filled] = world.members as [SimMember, SimMember, SimMember];
  const change = (key: (typeof KEYS)[number]): Promise<unknown> => {
    const value = random.chance(0.2) ? undefined : `v${random.uint32()}`;
    return first.ask({ kind: 'write', ...key, value, level: 'strict', isPlain: true });
  };
  await world.start();
  for (const [at, key] of KEYS.entries()) {
    await world.settle(change(key));
    if (at % 100 === 99) for (const { running } of [first, second]) await world.settle(running.node.engine.flush());
  }
  filled.loseDisk();
  const load = { isOver: false };
  const clients = Array.from({ length: 3 }, async () => {
    while (!load.isOver) await change(random.pick(KEYS)).then(() => world.sleep(random.below(20)));
  });
  await world.settle(filled.start());
  for (let crash = 0; crash < crashes; crash += 1) await crashInTransfer(world, random);
  await untilHealed(world);
  load.isOver = true;
  await world.settle(Promise.all(clients));
  await world.pass(1000);
  // Wait for the cluster to settle once more, because some partitions may still be transferring leadership back to
  // their preferred leader.
  await untilHealed(world);
  violations.push(...convergenceProblems(world, KEYS), ...unequalCounts(world));
  // If a node crashed during the table transfer, wait for the cleanup of temporary files. The receiving node discards a
  // partly transferred key range 30 seconds after the sending node disappears.
  if (crashes > 0) await world.pass(31_000);
  const left = filled.disk.list('').filter((name) => name.startsWith('table-') && name.endsWith('.tmp'));
  return {
    violations: [...violations, ...left.map((name) => `the temporary file ${name} was not removed`)],
    reached: probe.counts,
  };
}

async function untilHealed(world: ClusterWorld): Promise<void> {
  for (let ms = 0; ms < HEALED_WITHIN_MS && convergenceProblems(world, []).length > 0; ms += 100) await world.pass(100);
}

async function crashInTransfer(world: ClusterWorld, random: SimRandom): Promise<void> {
  const received = (): number => world.members.at(-1)?.member?.leaders.transfers.receiver.receivedBytes ?? 0;
  const before = received();
  for (let ms = 0; ms < 3000 && received() === before; ms += 2) await world.pass(2);
  await world.pass(random.below(60));
  const victim = random.pick(world.members);
  victim.crash(random.pick(UNSYNCED_DATA_LOSS_MODES));
  await world.pass(random.below(500));
  await world.settle(victim.start());
}

function unequalCounts({ members }: ClusterWorld): string[] {
  const counts = members.map(({ running }) => [0, 1].map((db) => running.node.engine.valueCount(db)).join(' and '));
  return new Set(counts).size > 1 ? [`the members have different value counts: ${counts.join('; ')}`] : [];
}
