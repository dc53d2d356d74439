/** Waits until a ring has the formats of a protocol (`@torc/cluster/format-upgrades`), or says why it lacks them. */
import { hasFormats } from '@torc/cluster/format-upgrades';
import { MIN_FORMAT_FOR_REPLICA_MOVES } from '@torc/cluster/topology/topology';
import { sleep } from '@torc/node/time/sleep';
import type { PickNodeDependencies } from '../shared-parts.ts';

const POLL_MS = 20;
/** An upgrade takes a few gossip rounds, once all members have been seen. */
const WAIT_MS = 2000;

type Deps = PickNodeDependencies<'clock' | 'peers' | 'ring'>;

/** Explains why the ring lacks the formats of a protocol. A member that has not been seen may run any release. */
export function obstacleToFormats({ peers, ring }: Omit<Deps, 'clock'>, protocol: number): string {
  const lacking = peers.protocols.lacking(protocol);
  const older = lacking.find((actor) => peers.protocols.of(actor) !== undefined);
  if (older !== undefined) return `member ${ring.nameOf(older)} runs an older release: upgrade it`;
  const absent = lacking[0] ?? ring.others.find((actor) => !peers.isConnected(actor));
  if (absent === undefined) return 'its members have not agreed on the newest formats yet: try again';
  const isRemovable = ring.topology.formatNumber >= MIN_FORMAT_FOR_REPLICA_MOVES;
  const remedy = isRemovable ? 'or remove it' : 'on an empty directory if its disk is lost';
  return `member ${ring.nameOf(absent)} is unreachable, and the upgrade of the ring's formats needs it: start it, ${remedy}`;
}

/** Resolves to `undefined` once the ring has the formats, or to the obstacle if it does not get them soon. */
export async function awaitFormats(
  deps: Deps,
  protocol: number,
  waitMs: number = WAIT_MS,
): Promise<string | undefined> {
  const { clock, peers, ring } = deps;
  const deadlineMs = clock.monotonicMs() + waitMs;
  while (!hasFormats(ring.topology, protocol)) {
    if (clock.monotonicMs() >= deadlineMs || peers.isClosed || peers.protocols.anyKnownToLack(protocol))
      return obstacleToFormats(deps, protocol);
    await sleep(clock, POLL_MS);
  }
  return undefined;
}
