/** Checks that every node keeps serving commands that need a leader, while the ring has a single partial failure. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@torc/base/ports/random';
import { NemesisClient } from '../client.ts';
import type { FaultInjectableMachine } from './fault-injectable-machine.ts';

/** Multiplies the product's bounds, because all nodes, proxies and clients share one machine. */
const NOISY_MACHINE_FACTOR = 3;

export const BROKEN_LINK_BOUND_MS: number = 3000 * NOISY_MACHINE_FACTOR;
export const SLOW_LEADER_BOUND_MS: number = 10_000 * NOISY_MACHINE_FACTOR;

/** Enough keys that each node of a sharded ring is likely to lead one. */
const KEYS = 16;
const PAUSE_MS = 50;

type Checked = Pick<FaultInjectableMachine, 'name' | 'port'>;

/**
 * Increments keys through every node until `during` settles, repeating each increment until it succeeds. Returns a
 * line for each node through which one took longer than `boundMs`.
 */
export async function outagesDuring(
  during: Promise<unknown>,
  machines: readonly Checked[],
  boundMs: number,
  random: Random,
): Promise<string[]> {
  let isOver = false;
  void Promise.allSettled([during]).then(() => (isOver = true));
  const outageOf = async ({ name, port }: Checked): Promise<string[]> => {
    using client = new NemesisClient([port], random.fork(name), false);
    for (let served = 0, sinceMs = performance.now(); ;) {
      const key = `serving:${served % KEYS}`;
      const outcome = await client.ask(['INCR', key]);
      const waitedMs = Math.round(performance.now() - sinceMs);
      if (waitedMs > boundMs)
        return [`${name} did not serve INCR ${key} for ${waitedMs} ms: ${JSON.stringify(outcome)}`];
      if (isOver) return [];
      await sleep(PAUSE_MS);
      if (outcome.kind === 'answered') [served, sinceMs] = [served + 1, performance.now()];
    }
  };
  return (await Promise.all(machines.map(outageOf))).flat();
}
