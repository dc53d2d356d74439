/** Options for simulated rings with predictable leaders and timing, and an operator's actions on them. */
import assert from 'node:assert/strict';
import type { RingApi } from '@torc/control/ring-api';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import type { SimRing, SimRingOptions } from '@torc/testkit/sim-ring';

/** One sharded database, on a network without jitter. */
export const SHARDED: SimRingOptions = { unsharded: [], buckets: DEFAULT_BUCKETS.slice(0, 1), hasFixedLatency: true };

/** Like `SHARDED`, with a single partition. Its replicas are on `n1`, the preferred leader, `n2` and `n3`. */
export const ONE_PARTITION: SimRingOptions = {
  ...SHARDED,
  partitionBits: 0,
  partitionsPerMember: 0,
  editTopology: (topology) => ({
    ...topology,
    classes: topology.classes.map((placed) => ({
      ...placed,
      homes: placed.placements.map(({ replicas }) => replicas.map((_, at) => at + 1)),
      placements: placed.placements.map((one) => ({
        ...one,
        replicas: one.replicas.map((replica, at) => ({ ...replica, actor: at + 1 })),
      })),
    })),
  }),
};

/** Starts removing a member, and advances time until it has handed over its last replica. */
export async function drain(ring: SimRing, name: string): Promise<void> {
  const { growth } = apiOf(ring, name);
  const change = await ring.world.settle(growth.apply({ kind: 'remove', node: name }));
  assert(!('refused' in change), JSON.stringify(change));
  await ring.world.until(() => growth.isDraining, { stepMs: 100 });
}

export async function quiesce(ring: SimRing, name: string, forMs: number): Promise<void> {
  const status = await ring.world.settle(apiOf(ring, name).quiesce.set(name, forMs));
  assert(!('refused' in status), JSON.stringify(status));
}

function apiOf(ring: SimRing, name: string): RingApi {
  return ring.sim(name).server?.ring ?? assert.fail(`${name} does not run`);
}
