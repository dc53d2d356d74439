/** The data centre `e` is cut off and fenced while it keeps running. Only the other side may then decide anything. */
import type { PlantedBug } from '@torc/base/ports/probe';
import { RingApi } from '@torc/control/ring-api';
import { buildInitialTopology, ClusterWorld } from '../cluster/cluster-world.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';

const SETTLE_MS = 5000;

/** The members and the replicas of each data centre. The first members are the first voters. */
export type FencedRingShape = Readonly<Record<string, readonly [members: number, replicas: number]>>;

/** `e` has most members and most voters, but only half of the replicas. */
const LARGER_HALF: FencedRingShape = { e: [3, 2], w: [2, 2] };

export async function runFencedSideScenario(
  seed: number,
  planted: readonly PlantedBug[],
  shape: FencedRingShape = LARGER_HALF,
): Promise<readonly string[]> {
  const violations: string[] = [];
  const world = worldOf(seed, planted, shape, violations);
  await world.start();
  await world.pass(SETTLE_MS);
  const fenced = world.members.filter(({ id }) => id.startsWith('e'));
  const survivors = world.members.filter((member) => !fenced.includes(member));
  const [inside, outside] = [fenced[0], survivors[0]] as [SimMember, SimMember];
  const cut = world.network.isolate(fenced.map(({ host }) => host));
  await world.pass(SETTLE_MS);
  const fence = await world.settle(apiOf(outside).dcs.apply({ action: 'fence', dc: 'e' }));
  if ('refused' in fence) return [`the fence was refused: ${fence.message}`];
  await world.pass(SETTLE_MS);
  for (const [decision, isMade] of Object.entries(await world.settle(decisionsOf(inside))))
    if (isMade) violations.push(`the fenced side can ${decision}`);
  for (const [decision, isMade] of Object.entries(await world.settle(decisionsOf(outside))))
    if (!isMade) violations.push(`the surviving side cannot ${decision}`);
  cut.heal();
  await world.pass(SETTLE_MS);
  for (const { id, running } of world.members) {
    const written = running.node.levels.of(0).write;
    if (written !== 'strict') violations.push(`${id} has the level ${written} after the heal`);
    if (running.ring.epoch !== outside.running.ring.epoch) violations.push(`${id} has another topology after the heal`);
  }
  return violations;
}

async function decisionsOf(member: SimMember): Promise<Record<string, boolean>> {
  const { running } = member;
  return {
    'elect a Sentinel master': running.sentinelMaster.hasMajority,
    'change levels': (await running.levels.change([0], { write: 'strict' })) === undefined,
    'change maxmemory': (await running.node.evictor.change({ maxBytes: 2 ** 30 })) === undefined,
    'change the topology': (await apiOf(member).growth.setLabel('autoscaler', member.id)) === undefined,
  };
}

function apiOf({ running, clock }: SimMember): RingApi {
  return new RingApi(running, clock);
}

function worldOf(
  seed: number,
  planted: readonly PlantedBug[],
  shape: FencedRingShape,
  violations: string[],
): ClusterWorld {
  const random = new SimRandom(seed).fork('fenced side');
  const probe = new SimCoverageAndFaultProbe({ cruelty: 0, planted, random: random.fork('probe') });
  const dcs = Object.entries(shape);
  const replicaCountByDc = dcs.map(([dc, [, replicaCount]]) => ({ dc, replicaCount }));
  const replicaCount = replicaCountByDc.reduce((sum, one) => sum + one.replicaCount, 0);
  const topology = buildInitialTopology({
    members: dcs.flatMap(([dc, [length]]) =>
      Array.from({ length }, (_, n) => ({ id: `${dc}${n + 1}`, host: `${dc}${n + 1}`, rack: 'r', dc, weight: 100 })),
    ),
    partitionBits: 2,
    classes: [{ name: 'main', replicaCount, replicaCountByDc }],
    buckets: [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'main' }],
  });
  const reportViolation = (what: string): void => void violations.push(what);
  return new ClusterWorld({ roomyShare: 1, random, probe, topology, reportViolation });
}
