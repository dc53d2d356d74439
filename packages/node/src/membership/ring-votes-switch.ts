/**
 * Switches a ring that needs it to votes by replicas, once every member has announced release 0.5. Switches it back if
 * a member is downgraded.
 */
import { FEATURE_RELEASE_0_5 } from '@torc/base/ports/transport';
import { pendingShardingLayoutSwitchOf } from '@torc/cluster/layout/change-state';
import { needsReplicaVotes, usesReplicaVotes, withReplicaVotes } from '@torc/cluster/quorum/replica-votes-label';
import type { Topology } from '@torc/cluster/topology/topology';
import type { PickNodeDependencies } from '../shared-parts.ts';

type Deps = PickNodeDependencies<'peers' | 'ring'>;

export class RingVotesSwitch {
  readonly #deps: Deps;
  /** Caches a negative result of `needsReplicaVotes`, which reads every partition. */
  #unneeded: { readonly topology: Topology; readonly downKey: string } | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Returns the topology to propose, if a switch is due. */
  next(topology: Topology, down: ReadonlySet<number>): Topology | undefined {
    const { peers, ring } = this.#deps;
    const { knownFeatures } = peers;
    const downKey = [...down].join();
    if (topology === this.#unneeded?.topology && downKey === this.#unneeded.downKey) return undefined;
    // Any edit would make the attempt to switch a database's layout fail.
    if (pendingShardingLayoutSwitchOf(topology) !== undefined) return undefined;
    if (usesReplicaVotes(topology))
      return knownFeatures.lacking(FEATURE_RELEASE_0_5).length > 0 ? withReplicaVotes(topology, false) : undefined;
    if (!topology.members.every(({ actor }) => actor === ring.actor || knownFeatures.has(actor, FEATURE_RELEASE_0_5)))
      return undefined;
    if (needsReplicaVotes(topology, down)) return withReplicaVotes(topology, true);
    this.#unneeded = { topology, downKey };
    return undefined;
  }
}
