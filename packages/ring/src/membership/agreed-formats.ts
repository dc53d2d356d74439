/** Says whether a ring can take the formats of a protocol (`@torc/cluster/format-upgrades`), and waits for them. */
import { MIN_PROTOCOL } from '@torc/base/protocol';
import { hasFormats } from '@torc/cluster/format-upgrades';
import { MIN_FORMAT_FOR_REPLICA_MOVES } from '@torc/cluster/topology/topology';
import { sleep } from '@torc/node/time/sleep';
import type { PickNodeDependencies } from '../shared-parts.ts';

const POLL_MS = 20;
/** An upgrade takes one gossip round, once the members that are up have been seen. */
const WAIT_MS = 2000;

export const NOT_UPGRADED = 'the members have not agreed on the newest format yet: start those that are down';

type Deps = PickNodeDependencies<'clock' | 'peers' | 'ring'>;

/**
 * Names a member that keeps the ring from the formats of a protocol, if there is one. A member that has not been seen
 * since this node started may run any release. If it is down, it does not delay the formats of `MIN_PROTOCOL`, without
 * which it could not be replaced: with an older release it could not return anyway.
 */
export function obstacleToFormats({ peers, ring }: Omit<Deps, 'clock'>, protocol: number): string | undefined {
  const lacking = peers.protocols.lacking(protocol);
  const older = lacking.find((actor) => peers.protocols.of(actor) !== undefined);
  if (older !== undefined) return `member ${ring.nameOf(older)} runs an older release: upgrade it`;
  if (ring.topology.formatNumber < MIN_FORMAT_FOR_REPLICA_MOVES) {
    const absent = ring.others.find((actor) => !peers.isConnected(actor));
    if (absent === undefined) return undefined;
    return `member ${ring.nameOf(absent)} is unreachable, and the ring's first upgrade needs every member: start it, on an empty directory if its disk is lost`;
  }
  const unseen = lacking.find((actor) => protocol > MIN_PROTOCOL || !peers.isDown(actor));
  if (unseen === undefined) return undefined;
  return `member ${ring.nameOf(unseen)} is unreachable and may run an older release: start it, or remove it`;
}

/** Waits until the ring has the formats of a protocol. If it does not get them soon, resolves to the reason. */
export async function awaitFormats(
  deps: Deps,
  protocol: number,
  waitMs: number = WAIT_MS,
): Promise<string | undefined> {
  const { clock, peers, ring } = deps;
  const deadlineMs = clock.monotonicMs() + waitMs;
  while (!hasFormats(ring.topology, protocol)) {
    if (clock.monotonicMs() >= deadlineMs || peers.isClosed || peers.protocols.anyKnownToLack(protocol))
      return obstacleToFormats(deps, protocol) ?? NOT_UPGRADED;
    await sleep(clock, POLL_MS);
  }
  return undefined;
}
