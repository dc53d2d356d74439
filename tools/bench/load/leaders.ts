/** Finds the leader of each key in a ring, in the same way as a Redis Cluster client. */
import { ringPositionOf, slotOf } from '@torc/base/position';
import { Redis } from 'ioredis';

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
