/**
 * Whether a ring may take the format that lets members change. Earlier releases cannot read it, so it is taken with the
 * first request that needs it, and a ring can be rolled back until then.
 */
import { ChangeRefusal } from '@torc/cluster/moves/requests';
import { canGrow, GROWTH_FORMAT, isAgreed } from '@torc/cluster/topology/topology';
import type { GossipHost } from '../membership/gossip-host.ts';
import type { RingView } from '../membership/ring-view.ts';
import type { Peers } from '../peers/peers.ts';
import { type Mover, MOVES_FORMAT } from './mover.ts';

export interface GateParts {
  readonly ring: RingView;
  readonly peers: Peers;
  readonly gossip: Pick<GossipHost, 'statusOf'>;
  readonly mover: Mover;
}

/**
 * Throws a `ChangeRefusal` that names the member in the way. `excused`: the names of members that need not be up; one
 * that returns with an earlier release is refused until it is upgraded.
 */
export async function requireGrowth(parts: GateParts, excused: readonly string[]): Promise<void> {
  const { gossip, mover, peers, ring } = parts;
  const { topology } = ring;
  if (canGrow(topology)) return;
  const surveys = topology.formatNumber < MOVES_FORMAT ? await mover.inquiries.survey([]) : undefined;
  for (const { actor, id } of topology.members) {
    const isUp = actor === ring.actor || (peers.isConnected(actor) && !peers.isDown(actor));
    if (!isUp && excused.includes(id)) continue;
    const isKnown = surveys === undefined && (gossip.statusOf(actor).facts?.formatNumber ?? 0) >= GROWTH_FORMAT;
    if (!isUp && !isKnown) {
      const why = `${id} does not answer, and the first change of a ring needs every member: start it, or replace it`;
      throw new ChangeRefusal('unavailable', why);
    }
    if (surveys !== undefined && surveys.get(actor)?.hasOldCopies !== false) {
      throw new ChangeRefusal('unavailable', `${id} is still starting: try again`);
    }
  }
  if (!isAgreed(topology)) throw new ChangeRefusal('unavailable', 'the voters have not taken over yet: try again');
}
