/**
 * Between WATCH and EXEC, a client reads while its node can reach only a follower that has missed a write. Random runs
 * reach this schedule too rarely, so it is scripted here for every level.
 */
import { type Level, levelText } from '@torc/base/consistency-level';
import type { PlantedBug } from '@torc/base/ports/probe';
import { LWW_DB } from '../cluster/buckets.ts';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { ALL_READ_LEVELS, WatchWorkload } from '../cluster/watch-workload.ts';
import { createSmallRingFixture } from './small-ring.ts';

const [KEY, GUARD_KEY] = ['{account}balance', '{account}guard'];
const RECOVERY_MS = 5000;

interface Ring {
  readonly world: ClusterWorld;
  readonly workload: WatchWorkload;
  readonly leader: SimMember;
  readonly follower: SimMember;
  /** The member without a replica. */
  readonly bystander: SimMember;
}

export async function runStaleWatchedReadScenario(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const options = { planted, racks: ['r', 'r', 'r', 'r'], partitionBits: 0, cruelty: 0 };
  const { random, violations, world } = createSmallRingFixture(seed, 'stale watched read', options);
  const workload = new WatchWorkload(world, random.fork('watch'));
  await world.start();
  await world.pass(RECOVERY_MS);
  const replicas = world.replicasOf({ db: LWW_DB, key: KEY });
  const [leader, , follower] = replicas as [SimMember, SimMember, SimMember];
  const bystander = world.members.find((member) => !replicas.includes(member)) as SimMember;
  for (const level of ALL_READ_LEVELS) {
    for (const schedule of [missWriteBeforeWatch, missWriteAfterWatch]) {
      await world.settle(schedule({ world, workload, leader, follower, bystander }, level));
    }
    const isCommitted = await world.settle(workload.appendUnderWatch(follower, { keys: [KEY], level }));
    if (!isCommitted) violations.push(`EXEC failed on a healthy ring after a read at ${levelText(level)}`);
  }
  return [...violations, ...(await workload.checkFinalState())];
}

/** WATCH gets the current version from the leader, and the read gets the older value from the follower. */
async function missWriteBeforeWatch(
  { world, workload, leader, follower, bystander }: Ring,
  level: Level,
): Promise<void> {
  world.disableRelays();
  const cuts = [world.network.cut([follower.host], [leader.host])];
  await workload.append(leader, KEY);
  await workload.appendUnderWatch(bystander, {
    keys: [KEY],
    level,
    beforeRead: () => void cuts.push(world.network.isolate([follower.host, bystander.host])),
    beforeExec: () => heal(world, cuts),
  });
}

/** The follower's own client watches another key, so only the read can show it the write. */
async function missWriteAfterWatch({ world, workload, leader, follower }: Ring, level: Level): Promise<void> {
  const cuts: { heal(): void }[] = [];
  await workload.appendUnderWatch(follower, {
    keys: [KEY],
    watched: [GUARD_KEY],
    level,
    beforeRead: () => {
      cuts.push(world.network.isolate([follower.host]));
      return workload.append(leader, KEY);
    },
    beforeExec: () => heal(world, cuts),
  });
}

function heal(world: ClusterWorld, cuts: readonly { heal(): void }[]): Promise<void> {
  for (const cut of cuts) cut.heal();
  return world.sleep(RECOVERY_MS);
}
