/**
 * A leader is deposed while a pipeline waits for its commit, with a reply from another node queued behind that wait.
 * Each command must still get a reply. Random runs reach this schedule too rarely.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { TransactionRing } from './transaction-ring.ts';

export async function runDeposedPipelineScenario(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const ring = await new TransactionRing(seed, planted).start();
  const { x, y } = ring.keys;
  ring.cutLeaderFromFollowers(x);
  const last = await ring.ask(ring.leaderOf(x), `INCR ${x}`, `GET ${y}`);
  return last === 'no reply' ? ['a pipeline got fewer replies than it has commands'] : [];
}
