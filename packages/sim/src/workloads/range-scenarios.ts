/** One scripted schedule for each rule of listing a ring in name order. Each scenario judges only replies. */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { SimMember } from '../cluster/sim-member.ts';
import { TransactionRing, UNSHARDED_DB } from './transaction-ring.ts';

const FAILOVER_MS = 3000;

export type RangeScenarioName =
  'one source has more than its share' | 'a source is deposed while it waits for its index';

const RANGE_SCENARIOS: Readonly<Record<RangeScenarioName, (ring: TransactionRing) => Promise<void>>> = {
  async 'one source has more than its share'(ring) {
    const names = ['k{a}', 'k~'].flatMap((prefix) => Array.from({ length: 60 }, (_, n) => `${prefix}${10 + n}`));
    await ring.ask(ring.bystander, ...names.map((name) => `SET ${name} v`));
    const listed: string[] = [];
    for (let next = '-', pages = 0; next !== 'null' && pages < names.length; pages += 1) {
      const page = (await ring.ask(ring.bystander, `TORC.RANGE k MIN ${next} COUNT 70`)).trim().split(' ');
      next = page[0] as string;
      listed.push(...page.slice(1));
    }
    ring.expect('the listing', listed.join(), names.join());
  },

  async 'a source is deposed while it waits for its index'(ring) {
    const { world } = ring;
    const setup = [`SELECT ${UNSHARDED_DB}`, 'TORC.LEVEL READ strict WRITE strict'];
    const [leader, follower] = world.replicasOf({ db: UNSHARDED_DB, key: 'k' }) as [SimMember, SimMember];
    await ring.ask(leader, ...setup, 'SET key:committed v');
    const { leaders, node, router } = leader.running;
    const partition = leaders.partitions.at(UNSHARDED_DB, 0) as number;
    const { keyIndex } = node.engine.parts;
    const isComplete = keyIndex.isComplete.bind(keyIndex);
    keyIndex.isComplete = (scope) => router.routes.to(partition) !== leader.actor && isComplete(scope);
    const cut = world.network.isolate([leader.host]);
    await ring.begin(leader, ...setup, 'SET key:uncommitted v');
    const listing = await ring.replyOf(ring.send(leader, ...setup, 'TORC.RANGE key:'));
    leader.crash('process');
    world.network.reset([leader.host]);
    await world.pass(FAILOVER_MS);
    cut.heal();
    ring.expect('the keys', await ring.ask(follower, ...setup, 'TORC.RANGE key:'), 'null key:committed');
    if (listing.includes('key:uncommitted')) ring.violations.push('a listing has a key that was never committed');
  },
};

export async function runRangeScenario(
  name: RangeScenarioName,
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const ring = await new TransactionRing(seed, planted).start();
  await RANGE_SCENARIOS[name](ring);
  return ring.violations;
}
