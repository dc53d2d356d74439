/**
 * Scripted failures just after a partition has dropped a replica. The latest write was committed by the leader and that
 * replica, and has not reached the other ones.
 */
import { assert } from '@torc/base/assert';
import { asciiBytes, latin1Text } from '@torc/base/bytes';
import type { PlantedBug } from '@torc/base/ports/probe';
import { partitionOf, ringPositionOf } from '@torc/base/position';
import type { ReplicationFactor } from '@torc/cluster/topology/replication-factor';
import { DcApi } from '@torc/control/moves/dc-api';
import { readSmallFile } from '@torc/node/documents/small-file';
import { LOST_WRITES_FILE } from '@torc/ring/membership/cluster-files';
import { buildInitialTopology, ClusterWorld } from '../cluster/cluster-world.ts';
import { callMembershipApi } from '../cluster/operator.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';

const KEYS = Array.from({ length: 32 }, (_, n) => ({ db: 0, key: `key-${n}`, isPlain: true }) as const);
/** A key that all replicas have. */
const KEPT_KEY = 'kept';
const SETTLE_MS = 8000;

interface DroppedReplica {
  readonly world: ClusterWorld;
  readonly violations: string[];
  /** A member without replicas, which carries out the change. */
  readonly mover: SimMember;
  readonly leader: SimMember;
  readonly key: (typeof KEYS)[number];
}

/** Three replicas become two, and then the leader loses its disk. */
export async function runDiskLossAfterDrop(seed: number, planted: readonly PlantedBug[]): Promise<readonly string[]> {
  const dropped = await writeAndDrop(seed, planted, { east: 1, west: 2 });
  const { world, leader } = dropped;
  leader.loseDisk();
  world.network.heal();
  await world.settle(leader.start());
  await world.pass(SETTLE_MS);
  return requireWrite(dropped);
}

/** Five replicas become two in each data centre, and then the leader's data centre is lost and fenced. */
export async function runFenceAfterDrop(seed: number, planted: readonly PlantedBug[]): Promise<readonly string[]> {
  const dropped = await writeAndDrop(seed, planted, { east: 2, west: 3 });
  const { world, mover, violations } = dropped;
  for (const member of world.members) if (member.dc === 'east') member.crash('process');
  await world.pass(SETTLE_MS);
  const fence = await world.settle(fenceEast(mover, false));
  if (fence !== undefined && 'refused' in fence)
    return fence.message.includes('--accept-loss') ? violations : [...violations, fence.message];
  await world.pass(SETTLE_MS);
  return requireWrite(dropped);
}

/** As above, with `--accept-loss`. The returning members must save the lost write, and no other, and then drop it. */
export async function runReturnAfterLossyFence(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const { world, mover, violations, key } = await writeAndDrop(seed, planted, { east: 2, west: 3 });
  const east = world.members.filter(({ dc }) => dc === 'east');
  for (const member of east) member.crash('process');
  await world.pass(SETTLE_MS);
  await world.settle(fenceEast(mover, true));
  await world.pass(SETTLE_MS);
  await world.settle(mover.ask({ ...key, key: KEPT_KEY, kind: 'write', value: 'new', level: 'strict' }));
  world.network.heal();
  await world.start();
  await world.pass(2 * SETTLE_MS);
  for (const { id, disk, running } of east) {
    const saved = latin1Text(readSmallFile(disk, LOST_WRITES_FILE, Infinity) ?? new Uint8Array(0));
    if (saved !== `{"db":0,"key":"${key.key}","type":"string","value":"latest"}\n`)
      violations.push(`${id} has not saved exactly the lost write: ${saved}`);
    if (running.node.engine.valueCount(0) > 0) violations.push(`${id} has kept its dropped replicas`);
  }
  return violations;
}

function fenceEast(at: SimMember, acceptsLoss: boolean): Promise<Awaited<ReturnType<DcApi['apply']>> | undefined> {
  const request = { action: 'fence', dc: 'east' } as const;
  return callMembershipApi(at, (api) => new DcApi(at.running, api, at.clock).apply(request, acceptsLoss));
}

/** Lowers the count in `west` by one, while the replicas that stay there hear nothing from `east`. */
async function writeAndDrop(
  seed: number,
  planted: readonly PlantedBug[],
  { east, west }: { readonly east: number; readonly west: number },
): Promise<DroppedReplica> {
  const factorWith = (inWest: number): ReplicationFactor => ({
    replicaCount: east + inWest,
    replicaCountByDc: Object.entries({ east, west: inWest }).map(([dc, replicaCount]) => ({ dc, replicaCount })),
  });
  const members = Object.entries({ north: 1, east, west }).flatMap(([dc, count]) =>
    Array.from({ length: count }, (_, n) => ({ id: dc + n, host: dc + n, rack: 'r', dc, weight: 100 })),
  );
  const topology = buildInitialTopology({
    members,
    partitionBits: 2,
    classes: [{ name: 'main', ...factorWith(west) }],
    buckets: [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'main' }],
  });
  const random = new SimRandom(seed).fork('dropped replica');
  const probe = new SimCoverageAndFaultProbe({ cruelty: 0, planted, random: random.fork('probe') });
  const violations: string[] = [];
  const reportViolation = (what: string): void => void violations.push(what);
  const world = new ClusterWorld({ roomyShare: 1, random, probe, topology, reportViolation });
  const mover = world.members[0] as SimMember;
  await world.start();
  await world.pass(3100);
  void mover.ask({ db: 0, key: KEPT_KEY, isPlain: true, kind: 'write', value: 'old', level: 'all' });
  await world.pass(500);
  const key = KEYS.find((one) => world.replicasOf(one)[0]?.dc === 'east');
  assert(key !== undefined, 'a leader must be in the data centre that keeps its replicas');
  const leader = world.replicasOf(key)[0] as SimMember;
  const partition = partitionOf(ringPositionOf(asciiBytes(key.key), 0, key.key.length), topology.partitionBits);
  // Another replica can win the first election, and hands over only later.
  await world.until(() => leader.running.router.leaderOf(partition) === leader.actor, { withinMs: 30_000 });
  await world.settle(callMembershipApi(mover, (api) => api.apply({ kind: 'replicas', factor: factorWith(west - 1) })));
  const staying = world.members.filter(({ actor }) => world.topology.classes[0]?.homes?.[partition]?.includes(actor));
  const hostsIn = (dc: string): string[] => staying.filter((one) => one.dc === dc).map(({ host }) => host);
  world.network.cut(hostsIn('east'), hostsIn('west'));
  const { outcome } = await world.settle(leader.ask({ ...key, kind: 'write', value: 'latest', level: 'strict' }));
  assert(outcome === 'applied' && world.replicasOf(key).length === east + west, 'the write must precede the drop');
  await world.until(() => world.replicasOf(key).length < east + west);
  await world.pass(50);
  return { world, violations, mover, leader, key };
}

async function requireWrite({ world, violations, mover, key }: DroppedReplica): Promise<readonly string[]> {
  const { outcome, values } = await world.settle(mover.ask({ ...key, kind: 'read', level: 'strict' }));
  return values[0] === 'latest' ? violations : [...violations, `an acknowledged write is missing: ${outcome}`];
}
