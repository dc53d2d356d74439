/**
 * Distinguishes current members from other nodes of the cluster. A name may be reused after a removal, so each node
 * also announces its unique numeric id (actor id) in the feature list of its handshake.
 *
 * 1. A removed node is sent the topology, which shows that it was removed. Its messages are ignored.
 * 2. A node that joined after this node's topology was written is asked for its newer topology, and is accepted on its
 *    next connection.
 */
import type { Connection, ConnectionHandler, PeerIdentity } from '@torc/base/ports/transport';
import { memberNamed, type Topology } from '@torc/cluster/topology/topology';
import type { PeerMessage } from '@torc/wire/peer/messages';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { RingView } from '../membership/ring-view.ts';
import type { PeerHandlers } from './peer-handlers.ts';
import { receiveMessage } from './receive-message.ts';

const ACTOR = 'actor=';

export function actorIdHandshakeFeature(actor: number): string {
  return `${ACTOR}${actor}`;
}

/**
 * The peer's numeric node id, or `undefined` unless the name and the id that it announced belong to the same member.
 */
export function memberActorIdOf(topology: Topology, peer: PeerIdentity | undefined): number | undefined {
  const actor = memberNamed(topology, peer?.node ?? '')?.actor;
  return announcedBy(peer) === actor ? actor : undefined;
}

export interface UnknownPeerDeps {
  readonly ring: RingView;
  readonly stamps: HybridTimestampSource;
  readonly handlers: PeerHandlers;
}

/** Handles a connection from a node that is not a member. */
export function unknownPeerHandler(
  connection: Connection,
  deps: UnknownPeerDeps,
  send: (message: PeerMessage) => void,
): ConnectionHandler {
  const { ring, stamps } = deps;
  const actor = announcedBy(connection.peer) ?? 0;
  return {
    opened: () => {
      // Ask for any epoch: a topology that is not newer proves this node's ring false (`false-ring.ts`).
      if (actor >= ring.topology.nextActor) return send({ kind: 'want-topology', stamp: stamps.last, epoch: 0 });
      if (actor > 0) send({ kind: 'topology', stamp: stamps.last, document: ring.bytes });
      connection.close();
    },
    received: (bytes, start, end) => {
      const message = receiveMessage(bytes, start, end, stamps);
      if (message?.kind === 'topology') deps.handlers.deliver(actor, message);
      if (message === undefined || message.kind === 'topology' || actor < ring.topology.nextActor) connection.close();
    },
    drained: () => {},
    closed: () => {},
  };
}

function announcedBy(peer: PeerIdentity | undefined): number | undefined {
  const feature = peer?.features.find((one) => one.startsWith(ACTOR));
  return feature === undefined ? undefined : Number(feature.slice(ACTOR.length));
}
