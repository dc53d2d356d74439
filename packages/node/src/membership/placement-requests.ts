/**
 * How a node has the states of its own replicas changed: it asks the authority, which may be itself, and adopts what
 * that says.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { ChangeReplicas, ReplicaName } from '@torc/wire/peer/messages';
import { PlacementAuthority } from './authority.ts';
import type { Peers } from '../peers/peers.ts';
import type { RingView } from './ring-view.ts';

const WITHIN_MS = 5000;

export interface PlacementRequestsParts {
  readonly clock: Clock;
  readonly ring: RingView;
  readonly peers: Peers;
  readonly authority: PlacementAuthority;
}

export class PlacementRequests {
  readonly #parts: PlacementRequestsParts;

  constructor(parts: PlacementRequestsParts) {
    this.#parts = parts;
  }

  /** Whether the authority has answered, and its topology is in use here. Which replicas it changed stands in that. */
  async make(change: ChangeReplicas['change'], replicas: readonly ReplicaName[]): Promise<boolean> {
    const { clock, ring, peers, authority } = this.#parts;
    const actor = PlacementAuthority.of(ring.topology);
    if (actor === undefined) return false;
    const deadlineMs = clock.monotonicMs() + WITHIN_MS;
    const answer =
      actor === ring.actor
        ? await authority.serve(ring.actor, { change, replicas }, deadlineMs)
        : await peers.ask(actor, { kind: 'change-replicas', change, replicas }, deadlineMs);
    if (typeof answer === 'string' || answer.kind !== 'replicas-changed') return false;
    return ring.adoptBytes(answer.document);
  }
}
