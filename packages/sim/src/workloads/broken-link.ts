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
  const passWithLoad = async (ms: number): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      ring.send(ring.leaderOf(key), `INCR ${key}own`);
      await world.pass(STEP_MS);
    }
  };
  await passWithLoad(SERVES_WITHIN_MS);
  for (const [at, member] of world.members.entries()) {
    const reply = ring.send(member, `INCR ${key}count`);
    await passWithLoad(2 * STEP_MS);
    if (reply.text !== String(at + 1))
      violations.push(`INCR through ${member.id} answered ${reply.text ?? 'nothing'} instead of ${at + 1}`);
  }
  return violations;
}
