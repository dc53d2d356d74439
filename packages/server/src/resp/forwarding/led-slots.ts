/** Which node leads which slots: clients take the first replica of a slot for its master, and send it what they ask. */
import type { SlotRange } from '@torc/node/api/ring-api';
import type { RingHost } from '../ring/ring-host.ts';

export const POSITIONS_PER_SLOT: number = 2 ** 18;

/** The slots of a bucket, neighbours with the same replicas taken together. Where nobody is known to lead, the first replica that is up is asked. */
export function slotsOf({ leaders, ring }: RingHost, db: number): readonly SlotRange[] {
  const ranges = ring.slots(db);
  const found: SlotRange[] = [];
  for (const { from, to, replicas } of ranges) {
    let last: number | undefined;
    for (let slot = from; slot <= to; slot += 1) {
      const partition = leaders.partitionAt(db, slot * POSITIONS_PER_SLOT);
      const isNew = slot === from || partition !== last;
      last = partition;
      if (!isNew || partition === undefined) continue;
      const leader = leaders.leaderOf(partition);
      // Clients that all went to gathered leaders would keep them gathered. They spread, and the leaders follow.
      take(found, slot, to, led(replicas, leader === leaders.gatheredAt ? undefined : leader));
    }
  }
  return found;
}

/** How many slots are served. A node that has a copy knows whether there is a leader; of others, it takes a replica that is up for one. */
export function servedSlots({ leaders, ring }: RingHost, db: number): number {
  let served = 0;
  for (const { from, to, replicas } of ring.slots(db)) {
    const isUp = replicas.some((actor) => !ring.isDown(actor));
    if (!replicas.includes(ring.actor)) {
      served += isUp ? to - from + 1 : 0;
      continue;
    }
    for (let slot = from; slot <= to; slot += 1) {
      const partition = leaders.partitionAt(db, slot * POSITIONS_PER_SLOT);
      const leader = partition === undefined ? undefined : leaders.leaderOf(partition);
      if (leader !== undefined && !ring.isDown(leader)) served += 1;
    }
  }
  return served;
}

/** From `from` on slots have these replicas, at least until another range begins. */
function take(found: SlotRange[], from: number, to: number, replicas: readonly number[]): void {
  const last = found.at(-1);
  const isSame = last?.replicas.join() === replicas.join();
  if (last !== undefined) found[found.length - 1] = { ...last, to: isSame ? to : from - 1 };
  if (!isSame) found.push({ from, to, replicas });
}

/** The leader, then the others in their order. */
function led(replicas: readonly number[], leader: number | undefined): readonly number[] {
  return leader === undefined ? replicas : [leader, ...replicas.filter((actor) => actor !== leader)];
}
