/**
 * Grows a default ring beyond its replica count. The first addition must leave every layout as it is. The second is
 * told to shard database 0, and must do so although a member crashes meanwhile. No key may be lost.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { unshardedDatabases } from '@torc/cluster/topology/database-layout';
import { convergenceProblems } from '../cluster/convergence.ts';
import { callMembershipApi } from '../cluster/operator.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import { sendPipeline } from './list-client.ts';
import { createSmallRingFixture, type SmallRingFixture } from './small-ring.ts';

const KEYS = Array.from({ length: 20 }, (_, n) => `k${n}`);
const WITHIN_MS = 120_000;

export async function runGrowingRingScenario(seed: number, planted: readonly PlantedBug[] = []): Promise<string[]> {
  const layouts = { buckets: ['default', 'other'], unsharded: [0, 1], hasGrowthLabel: true };
  const ring = createSmallRingFixture(seed, 'growing ring', {
    racks: ['r', 'r', 'r'],
    partitionBits: 2,
    planted,
    ...layouts,
  });
  const { random, violations, world } = ring;
  world.layouts.enable();
  await world.start();
  await world.pass(2500);
  const written = await sendPipeline(world, random.pick(world.members), ...KEYS.map((key) => `SET ${key} ${key}`));

  await add(ring, 'a4', []);
  await converge(ring);

  world.layouts.noteRequest(0, 'sharded');
  const victim = random.pick(world.members);
  await add(ring, 'a5', [0]);
  await world.pass(random.below(1500));
  victim.crash(random.pick(['process', ...UNSYNCED_DATA_LOSS_MODES] as const));
  await world.pass(random.below(3000));
  await world.settle(victim.start());
  await converge(ring);

  const unsharded = unshardedDatabases(world.topology).join();
  if (unsharded !== '1') violations.push(`the unsharded databases are ${unsharded} instead of 1`);
  const read = await sendPipeline(world, random.pick(world.members), ...KEYS.map((key) => `GET ${key}`));
  const lost = KEYS.filter((key, at) => written[at] === 'OK' && read[at] !== key);
  return [...violations, ...lost.map((key) => `${key} is lost`)];
}

async function add({ random, violations, world }: SmallRingFixture, id: string, shards: number[]): Promise<void> {
  const node = { id, host: id, address: id, rack: 'r', dc: 'a', weight: 100 };
  const at = random.pick(world.members);
  const answer = await world.settle(callMembershipApi(at, (api) => api.apply({ kind: 'add', node }, { shards })));
  if (answer === undefined || 'refused' in answer) violations.push(`${id} is not added: ${JSON.stringify(answer)}`);
}

async function converge({ violations, world }: SmallRingFixture): Promise<void> {
  for (let ms = 0; ms < WITHIN_MS && convergenceProblems(world, []).length > 0; ms += 500) await world.pass(500);
  violations.push(...convergenceProblems(world, []));
}
