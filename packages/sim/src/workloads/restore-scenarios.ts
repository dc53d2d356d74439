/** Scripted restores of a whole ring from copies of its members' directories. Each scenario judges only replies. */
import type { PlantedBug } from '@torc/base/ports/probe';
import { FLUSH_WORLD_OPTIONS } from '../cluster/flush-workload.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { TransactionRing } from './transaction-ring.ts';
import { incrementAll } from './transaction-scenarios.ts';

type Scenario = (ring: TransactionRing, keys: TransactionRing['keys']) => Promise<void>;

const SPARE_AFTER_MS = 2000;
const MERGE_MS = 5000;

export type RestoreScenarioName =
  | 'only one copy has a flush, whose keys are freed'
  | 'the copies have a committed command that is not applied everywhere'
  | 'the member with the newest copy starts after the delay for spares';

const RESTORE_SCENARIOS: Readonly<Record<RestoreScenarioName, Scenario>> = {
  async 'only one copy has a flush, whose keys are freed'(ring, { x }) {
    const { world } = ring;
    await ring.ask(ring.bystander, `SET ${x} flushed`, `RPUSH ${x}list flushed`);
    const restore = await copyAllBut(ring, ring.followerOf(x));
    await ring.ask(ring.bystander, 'FLUSHDB', `SET ${x}later kept`);
    await world.until(() => world.members.every(({ running }) => !running.node.engine.flushMarks.any));
    restore();
    await world.start();
    await world.pass(MERGE_MS);
    ring.expect('the keys', await ring.ask(ring.bystander, 'KEYS *'), `${x}later`);
  },

  async 'the copies have a committed command that is not applied everywhere'(ring, { x, y }) {
    ring.hold('resolve', y);
    await ring.begin(ring.bystander, ...incrementAll(x, y));
    ring.markRestored();
    await ring.world.start();
    await ring.world.pass(MERGE_MS);
    ring.expect('the result', await ring.read(x, y), '1 1');
  },

  async 'the member with the newest copy starts after the delay for spares'(ring, { x }) {
    const { world } = ring;
    const late = ring.followerOf(x);
    const restore = await copyAllBut(ring, late);
    await ring.ask(ring.bystander, 'TORC.LEVEL WRITE all', `SET ${x} newest`);
    restore();
    await world.start([late.id]);
    await world.pass(5 * SPARE_AFTER_MS);
    await world.settle(late.start());
    await world.pass(MERGE_MS);
    ring.expect('the key', await ring.read(x), 'newest');
  },
};

export async function runRestoreScenario(
  name: RestoreScenarioName,
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const options = { ...FLUSH_WORLD_OPTIONS, spareAfterMs: SPARE_AFTER_MS };
  const ring = await new TransactionRing(seed, planted, [], options).start();
  await RESTORE_SCENARIOS[name](ring, ring.keys);
  return ring.violations;
}

/** Copies the other members' disks. The returned function restores the ring, with `newest` as it is by then. */
export async function copyAllBut(ring: TransactionRing, newest: SimMember): Promise<() => void> {
  await ring.world.pass(100);
  const images = ring.world.members.filter((one) => one !== newest).map((one) => [one, one.copyDisk()] as const);
  return () => {
    for (const [member, image] of images) member.restoreDisk(image);
    ring.markRestored();
  };
}
