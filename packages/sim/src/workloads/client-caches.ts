/**
 * Runs the workload on client-side caching (`cluster/tracking`) on a ring of four, through the faults that can hide a
 * change from a client's node. A quiet period follows each fault, so that no later reset hides a stale value.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { SimMember } from '../cluster/sim-member.ts';
import { CallbackConnection } from '../cluster/tracking/callback-connection.ts';
import { TrackingWorkload } from '../cluster/tracking/tracking-workload.ts';
import { replyText, sendPipeline } from './list-client.ts';
import { createSmallRingFixture, type SmallRingFixture } from './small-ring.ts';

const CLIENTS = 6;
const PACE = { pauseMs: 8, burst: 0, everyMs: 0 };
const HEAL_MS = 3000;
/** Too short for an election or a relay. */
const LAG_MS = 20;

/**
 * - `lag`: the link between two nodes stalls briefly, so that a follower falls behind.
 * - `failover`: like `lag`, but then one of the two dies, with the messages that it had queued.
 * - `isolation`: a node is cut off from all others, without any connection closing.
 */
export type ClientCacheFault = 'none' | 'lag' | 'failover' | 'isolation';

export interface ClientCacheResult {
  readonly violations: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
}

export async function runClientCacheWorkload(
  seed: number,
  planted: readonly PlantedBug[],
  faults: readonly ClientCacheFault[],
): Promise<ClientCacheResult> {
  const racks = ['a1', 'a2', 'a3', 'a4'];
  const ring = createSmallRingFixture(seed, 'client caches', {
    planted,
    racks,
    partitionBits: 2,
    unsharded: seed % 2 === 0 ? [] : [0],
  });
  const { random, violations, world } = ring;
  const workload = new TrackingWorkload(world, CLIENTS, random.fork('clients'), (what) => violations.push(what));
  await world.start();
  for (const fault of faults) {
    await world.settle(workload.run(30, PACE));
    await runDuring(fault, ring, workload);
  }
  workload.close();
  return { violations, counts: workload.counts };
}

/**
 * A node without a replica gets the invalidation of a key, and then reads the key from a follower that has missed the
 * write. No further invalidation follows, so the node must not let its client keep the value.
 */
export async function runLaggingReplicaRead(seed: number, planted: readonly PlantedBug[]): Promise<readonly string[]> {
  const options = { planted, racks: ['r1', 'r1', 'r2', 'r2', 'r3', 'r3'], partitionBits: 0, cruelty: 0 };
  const { violations, world } = createSmallRingFixture(seed, 'lagging replica', options);
  await world.start();
  await world.pass(HEAL_MS);
  const [leader, follower] = world.replicasOf({ db: 0, key: 'k' }) as [SimMember, SimMember];
  const reader = world.members.find((member) => member !== follower && member.rack === follower.rack) as SimMember;
  await sendPipeline(world, leader, 'SET k old');
  let [read, cached]: (string | undefined)[] = [];
  const client = new CallbackConnection(reader, () => (cached = undefined));
  for (const line of ['HELLO 3', 'TORC.LEVEL READ one', 'CLIENT TRACKING ON']) client.send(line.split(' '));
  await world.pass(HEAL_MS);
  const cut = world.network.cut([leader.host], [follower.host], 'stall');
  await sendPipeline(world, leader, 'SET k new');
  await world.pass(LAG_MS);
  client.send(['GET', 'k'], (reply) => (read = cached = replyText(reply)));
  await world.pass(LAG_MS);
  cut.heal();
  await world.pass(HEAL_MS);
  if (read !== 'old') violations.push(`the follower was expected to lag, but has replied ${read}`);
  if (cached === 'old') violations.push('a client keeps a stale value that it has read from a follower');
  return violations;
}

async function runDuring(
  fault: ClientCacheFault,
  { random, world }: SmallRingFixture,
  workload: TrackingWorkload,
): Promise<void> {
  const victim = random.pick(world.members);
  const other = random.pick(world.members.filter((member) => member !== victim));
  world.disableRelays();
  if (fault === 'lag' || fault === 'failover') world.network.cut([victim.host], [other.host], 'stall');
  if (fault === 'isolation') world.network.isolate([victim.host]);
  await world.settle(workload.run(25, PACE));
  if (fault === 'failover') victim.crash('process');
  if (fault === 'lag') world.network.heal();
  await workload.auditAll();
  if (fault === 'none' || fault === 'lag') return;
  world.network.heal();
  await world.settle(victim.start());
  await world.pass(HEAL_MS);
  await workload.auditAll();
}
