/**
 * Whether a member runs already, somewhere else: out of a copy of its directory, or with a list that was changed for
 * one of two. Both would give dots as one actor, and each would take the writes of the other for its own that it has
 * seen. At the same address the port is taken. For another address, the members are asked where they expect this node,
 * and the node there is asked for its name.
 *
 * Not noticed here: a twin that is paused or cut off, two that start at the same moment, and a place that nobody who is up
 * knows of. Then the earlier of the two stops when it greets a peer again (`@torc/node/membership/start-check`).
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { MembershipError } from '@torc/node/membership/enrol';
import { addressText } from './node-address.ts';
import type { MemberAddress } from './peer-list.ts';
import type { RollCall } from './roll-call.ts';

/** A member that is cut off must not hold up the start. */
const WAIT_MS = 1000;

/** Called before the node announces its address. Throws a `MembershipError` that names the other one. */
export async function requireNoTwin(roll: RollCall, node: string, own: MemberAddress): Promise<void> {
  const others = Object.entries(roll.addresses.all).filter(([name]) => name !== node);
  await inTime(Promise.all(others.map(([name, address]) => roll.callAt(address, name))));
  const elsewhere = roll.addresses.candidates(node).filter((place) => addressText(place) !== addressText(own));
  const calls = elsewhere.map(async (place) => {
    const twin = await roll.callAt(place, node);
    if (twin === undefined) return;
    const where = addressText(place).replace(/@\d+$/, '');
    throw new MembershipError(
      `${node} runs already, at ${where}, as process ${twin.processId}: stop that one first. Two of one name would lose writes`,
    );
  });
  await inTime(Promise.all(calls));
}

async function inTime(work: Promise<unknown>): Promise<void> {
  await Promise.race([work, sleep(WAIT_MS, undefined, { ref: false })]);
}
