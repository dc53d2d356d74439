/** Only the link between a leader and one follower fails. Every member must soon serve counters again, and exactly. */
import type { PlantedBug } from '@torc/base/ports/probe';
import { TransactionRing } from './transaction-ring.ts';

const SERVES_WITHIN_MS = 3000;
const STEP_MS = 50;

export async function runBrokenLinkScenario(seed: number, planted: readonly PlantedBug[]): Promise<readonly string[]> {
  const ring = await new TransactionRing(seed, planted).start();
  const { world, violations } = ring;
  const key = ring.keys.x;
  world.network.cut([ring.leaderOf(key).host], [ring.followerOf(key).host]);
  // The leader's own clients keep its lease alive, so it is not replaced.
  for (let ms = 0; ms < SERVES_WITHIN_MS; ms += STEP_MS) {
    ring.send(ring.leaderOf(key), `INCR ${key}own`);
    await world.pass(STEP_MS);
  }
  let count = 0;
  for (const member of world.members) {
    const reply = await ring.ask(member, `INCR ${key}`);
    if (reply === String(count + 1)) count += 1;
    else violations.push(`INCR through ${member.id} answered ${reply} with one broken link, instead of ${count + 1}`);
  }
  return violations;
}
