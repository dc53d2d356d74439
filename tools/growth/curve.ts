/**
 * Grows a standalone node to three and then nine members and shrinks it to three, with a steady period between changes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ReadVerifyingWorkload } from '@torc/testkit/load/read-verifying-workload';
import type { TorcRing } from '@torc/testkit/processes/torc-ring';

const STEADY_MS = 10_000;

export interface Phase {
  readonly name: string;
  readonly isSteady: boolean;
  /** The start of the period, in seconds since the load began. */
  readonly from: number;
  readonly to: number;
}

/** Grows and then shrinks the ring while `load` runs. Calls `told` at the end of each phase. */
export async function growAndShrink(
  ring: TorcRing,
  load: ReadVerifyingWorkload,
  told: (phase: Phase) => void,
): Promise<void> {
  const now = (): number => Math.round((performance.now() - load.beganMs) / 1000);
  const phase = async (name: string, work?: () => Promise<unknown>): Promise<void> => {
    const from = now();
    await (work?.() ?? sleep(STEADY_MS));
    told({ name, isSteady: work === undefined, from, to: now() });
  };
  const growTo = async (count: number): Promise<void> => {
    const names = Array.from({ length: count - ring.nodes.length }, (_, at) => `n${ring.nodes.length + at + 1}`);
    await Promise.all(names.map((name) => ring.join(name, '--may-shard', '0')));
    await ring.run('torc moves --wait');
  };
  const shrinkTo = async (count: number): Promise<void> => {
    const leaving = ring.nodes.slice(count);
    for (const { name } of leaving) await ring.run(`torc remove ${name} --yes --no-wait`);
    // Stop sending requests to the nodes that are leaving, as a load balancer would. Six nodes leave at once, and a
    // client retries a request only once. Without this, both attempts could go to nodes that have already stopped.
    for (const node of leaving) ring.forget(node);
    await ring.run('torc moves --wait');
    for (const node of leaving) await ring.waitUntilRemoved(node);
  };
  await phase('1');
  await phase('1 to 3', () => growTo(3));
  await phase('3');
  await phase('3 to 9', () => growTo(9));
  await phase('9');
  await phase('9 to 3', () => shrinkTo(3));
  await phase('3');
}
