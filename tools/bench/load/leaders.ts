/** Finds the leader of each key in a ring, in the same way as a Redis Cluster client. */
import { ringPositionOf, slotOf } from '@torc/base/position';
import { fetchTorcProcessStatus, isBalanced, isCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { Redis } from 'ioredis';

/** Waits for the elections and hand-overs of a new ring. */
export async function waitUntilPreferredReplicasLead(ports: readonly number[]): Promise<void> {
  await until('the preferred replicas lead', 120_000, async () => {
    const statuses = await Promise.all(ports.map((port) => fetchTorcProcessStatus({ port })));
    return statuses.every((status) => isCaughtUp(status) && isBalanced(status));
  });
}

/** Returns, for each of `ports`, the indexes of the keys that its node leads. */
export async function keysByLeader(ports: readonly number[], keys: readonly string[]): Promise<number[][]> {
  const client = new Redis({ host: '127.0.0.1', port: ports[0] as number });
  const ranges = await client.cluster('SLOTS').finally(() => client.disconnect());
  const leaders = new Map<number, number>();
  for (const [first, last, master] of ranges) {
    for (let slot = first; slot <= last; slot += 1) leaders.set(slot, ports.indexOf(master?.[1] ?? 0));
  }
  const led = ports.map((): number[] => []);
  for (const [at, key] of keys.entries()) {
    led[leaders.get(slotOf(ringPositionOf(Buffer.from(key), 0, key.length))) ?? 0]?.push(at);
  }
  return led;
}
