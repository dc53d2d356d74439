/** Spreads a newer topology: beats and gossip name the epoch, and a node that is behind asks for the document. */
import type { Clock } from '@torc/base/ports/clock';
import { runAside } from '@torc/storage/run-aside';
import type { PeerMessage } from '@torc/wire/peer/messages';
import type { StampSource } from '../time/stamp-source.ts';
import type { Peers } from '../peers/peers.ts';
import type { RingView } from './ring-view.ts';

/** Sends this node's document to every member. */
export function announceTopology(ring: RingView, peers: Peers, stamps: StampSource): void {
  const message = { kind: 'topology', stamp: stamps.last, document: ring.bytes } as const;
  for (const { actor } of ring.topology.members) peers.send(actor, message);
}

/** Does what a message that is neither a request nor a reply asks for. */
export function spreadTopology(
  clock: Clock,
  ring: RingView,
  peers: Peers,
  stamps: StampSource,
  from: number,
  message: PeerMessage,
): void {
  if (message.kind === 'beat' && message.epoch > ring.epoch) {
    peers.send(from, { kind: 'want-topology', stamp: stamps.last, epoch: ring.epoch });
  } else if (message.kind === 'want-topology' && message.epoch < ring.epoch) {
    peers.send(from, { kind: 'topology', stamp: stamps.last, document: ring.bytes });
  } else if (message.kind === 'topology') {
    void runAside(clock, ring.adoptBytes(message.document));
  }
}
