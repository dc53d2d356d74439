/** Spreads a newer topology. Heartbeats and gossip carry the epoch, and a node that is behind requests the document. */
import { runInBackground } from '@torc/storage/background-errors';
import type { HybridTimestampSource } from '@torc/node/time/hybrid-timestamp-source';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { Peers } from '../peers/peers.ts';
import type { FalseRingCheck } from './false-ring.ts';
import type { RingView } from './ring-view.ts';

/** Sends this node's topology to every member. */
export function announceTopology(ring: RingView, peers: Peers, stamps: HybridTimestampSource): void {
  const message = { kind: 'topology', stamp: stamps.last, document: ring.bytes } as const;
  for (const { actor } of ring.topology.members) peers.send(actor, message);
}

type ExchangeParts = PickNodeDependencies<'clock' | 'ring' | 'peers' | 'stamps'>;

/** Registers the handlers that request, send and adopt newer topologies. */
export function exchangeTopologies({ clock, peers, ring, stamps }: ExchangeParts, falseRing: FalseRingCheck): void {
  const onHeartbeat = (from: number, { epoch }: { readonly epoch: number }): void => {
    if (epoch > ring.epoch) peers.send(from, { kind: 'want-topology', stamp: stamps.last, epoch: ring.epoch });
  };
  peers.handlers.onMessage('beat', onHeartbeat);
  peers.handlers.onMessage('beat-answer', onHeartbeat);
  peers.handlers.onMessage('want-topology', (from, { epoch }) => {
    if (epoch < ring.epoch && falseRing.maySendTopologyTo(from))
      peers.send(from, { kind: 'topology', stamp: stamps.last, document: ring.bytes });
  });
  peers.handlers.onMessage('topology', (from, { document }) => {
    void runInBackground(clock, falseRing.receiveTopology(from, document));
  });
}
