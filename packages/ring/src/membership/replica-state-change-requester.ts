/**
 * Requests changes to the state of this node's replicas in the topology, and adopts the resulting topology. A request
 * goes to one of the members that vote on topology changes, which may be this node.
 */
import type { ChangeReplicaStateRequest, PartitionReplicaReference } from '@torc/wire/peer/messages';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { TopologyEditor } from './topology-editor.ts';

const WITHIN_MS = 5000;

export interface ReplicaStateChangeRequesterDeps extends PickNodeDependencies<'clock' | 'ring' | 'peers'> {
  readonly changes: TopologyEditor;
}

export class ReplicaStateChangeRequester {
  readonly #deps: ReplicaStateChangeRequesterDeps;

  constructor(deps: ReplicaStateChangeRequesterDeps) {
    this.#deps = deps;
  }

  /** Resolves to whether a voter replied and its topology was adopted. That topology shows which replicas changed. */
  async make(
    change: ChangeReplicaStateRequest['change'],
    replicas: readonly PartitionReplicaReference[],
  ): Promise<boolean> {
    const { clock, ring, peers, changes } = this.#deps;
    // Try each voter in turn, because a reachable voter may itself be unable to reach a majority.
    for (const actor of changes.proposers) {
      const deadlineMs = clock.monotonicMs() + WITHIN_MS;
      const answer =
        actor === ring.actor
          ? await changes.serve(ring.actor, { change, replicas }, deadlineMs)
          : await peers.ask(actor, { kind: 'change-replicas', change, replicas }, deadlineMs);
      if (typeof answer !== 'string' && answer.kind === 'replicas-changed') return ring.adoptBytes(answer.document);
    }
    return false;
  }
}
