/**
 * Has the voters allow commands across slots (`docs/internals/transactions.md`). Earlier releases would ignore intents.
 *
 * 1. No transaction begins until its primary's topology allows it.
 * 2. Only such a command asks for the change, or the sharding of a database that has recorded one. Other rings can
 *    still return to an earlier release.
 * 3. The change needs every member to have announced the feature, and is never undone. From then on, `Peers` refuses
 *    connections with nodes that lack the feature.
 */
import { FEATURE_TRANSACTIONS } from '@torc/base/ports/transport';
import { withNextEpoch } from '@torc/cluster/topology/edits';
import { type Member, type Topology, usesTopologyVoting } from '@torc/cluster/topology/topology';
import { allowsTransactions, withTransactions } from '@torc/cluster/transactions/topology-format';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { GossipHost } from './gossip-host.ts';
import type { TopologyChangeProposer } from './topology-change-proposer.ts';

const PROPOSE_MS = 2000;

export interface TransactionSupportUpgradeDeps extends PickNodeDependencies<'clock' | 'probe' | 'ring' | 'peers'> {
  readonly changes: TopologyChangeProposer;
  readonly gossip: Pick<GossipHost, 'statusOf'>;
  /** Whether replicas may move, which the new format allows too. */
  mayMoveReplicas(): Promise<boolean>;
}

export class TransactionSupportUpgrade {
  readonly #deps: TransactionSupportUpgradeDeps;
  #attempt: Promise<void> | undefined;

  constructor(deps: TransactionSupportUpgradeDeps) {
    this.#deps = deps;
  }

  get isDone(): boolean {
    return allowsTransactions(this.#deps.ring.topology);
  }

  /** The reason why the upgrade has not happened. */
  get obstacle(): string {
    const { peers, ring } = this.#deps;
    const [member] = this.#membersWithoutSupport(ring.topology);
    if (member === undefined) return 'the members have not agreed on it yet: start those that are down, and try again';
    return peers.knownFeatures.lacking(FEATURE_TRANSACTIONS).includes(member.actor)
      ? `member ${member.id} runs an older release: upgrade it`
      : `member ${member.id} is unreachable and may run an older release: start it, or remove it`;
  }

  /** Proposes the upgrade if it is possible now. Concurrent callers share one proposal. */
  attempt(): Promise<void> {
    return (this.#attempt ??= this.#propose().finally(() => (this.#attempt = undefined)));
  }

  /** Adds the upgrade, if it is possible now, to an edit whose format already lets replicas move. */
  includedIn(next: Topology): Topology {
    return this.#isDue(next) ? withTransactions(next) : next;
  }

  async #propose(): Promise<void> {
    const { changes, clock, ring } = this.#deps;
    if (!this.#isDue(ring.topology) || !(await this.#deps.mayMoveReplicas())) return;
    const allow = (now: Topology): Topology | undefined =>
      this.#isDue(now) ? withNextEpoch(withTransactions(now), {}) : undefined;
    await changes.propose(allow, clock.monotonicMs() + PROPOSE_MS);
  }

  #isDue(topology: Topology): boolean {
    if (allowsTransactions(topology) || !usesTopologyVoting(topology)) return false;
    return (
      this.#deps.probe.planted('transactions-ignore-absent-member') ||
      this.#membersWithoutSupport(topology).length === 0
    );
  }

  /** Gossip knows the release of a member that has been down since before this node's start. */
  #membersWithoutSupport({ members }: Topology): Member[] {
    const { gossip, peers, ring } = this.#deps;
    const { knownFeatures } = peers;
    return members.filter(({ actor }) => {
      if (actor === ring.actor || knownFeatures.has(actor, FEATURE_TRANSACTIONS)) return false;
      const { facts } = gossip.statusOf(actor);
      return knownFeatures.lacking(FEATURE_TRANSACTIONS).includes(actor) || !facts || !allowsTransactions(facts);
    });
  }
}
