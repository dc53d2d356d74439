/** Proposes the newest formats that all members can read (`@torc/cluster/format-upgrades`). */
import { assert } from '@torc/base/assert';
import { MIN_PROTOCOL, PROTOCOL } from '@torc/base/protocol';
import { hasFormats, withFormats } from '@torc/cluster/format-upgrades';
import { pendingShardingLayoutSwitchOf } from '@torc/cluster/layout/change-state';
import { withNextEpoch } from '@torc/cluster/topology/edits';
import { MIN_FORMAT_FOR_REPLICA_MOVES, type Topology, usesTopologyVoting } from '@torc/cluster/topology/topology';
import { obstacleToFormats } from '@torc/ring/membership/agreed-formats';
import type { TopologyChangeProposer } from '@torc/ring/membership/topology-change-proposer';
import type { PickNodeDependencies } from '@torc/ring/shared-parts';
import { runInBackground } from '@torc/storage/background-errors';
import type { MemberQueries } from '../moves/member-queries.ts';

const PROPOSE_MS = 2000;

export interface FormatUpgraderDeps extends PickNodeDependencies<'clock' | 'probe' | 'ring' | 'peers'> {
  readonly changes: TopologyChangeProposer;
  readonly queries: Pick<MemberQueries, 'survey'>;
}

export class FormatUpgrader {
  readonly #deps: FormatUpgraderDeps;
  readonly #ignoresAbsentMembers: boolean;
  #isProposing = false;

  constructor(deps: FormatUpgraderDeps) {
    this.#deps = deps;
    this.#ignoresAbsentMembers = deps.probe.planted('format-ignores-absent-member');
  }

  begin(): void {
    const { clock, peers, ring } = this.#deps;
    peers.handlers.onRound(() => {
      if (this.#isProposing || this.#upgradeOf(ring.topology) === undefined || !this.#isProposer) return;
      this.#isProposing = true;
      void runInBackground(
        clock,
        this.#propose().finally(() => (this.#isProposing = false)),
      );
    });
  }

  /** A leading voter of the previous release proposes no upgrade, so the members of this release do. */
  get #isProposer(): boolean {
    const { changes, peers } = this.#deps;
    return changes.isLeading || peers.protocols.anyKnownToLack(PROTOCOL);
  }

  async #propose(): Promise<void> {
    const { changes, clock, queries, ring } = this.#deps;
    if (ring.topology.formatNumber < MIN_FORMAT_FOR_REPLICA_MOVES) {
      const answers = await queries.survey([]);
      if (ring.topology.members.some(({ actor }) => answers.get(actor)?.hasOldCopies !== false)) return;
    }
    const upgrade = (now: Topology): Topology | undefined => {
      const protocol = this.#upgradeOf(now);
      if (protocol === undefined) return undefined;
      const next = withNextEpoch(now, withFormats(now, protocol));
      assert(hasFormats(next, protocol), 'one change adds all the formats of a protocol');
      return next;
    };
    await changes.propose(upgrade, clock.monotonicMs() + PROPOSE_MS);
  }

  /** The newest protocol whose formats the topology lacks, and can take now. */
  #upgradeOf(topology: Topology): number | undefined {
    if (hasFormats(topology, PROTOCOL) || !usesTopologyVoting(topology)) return undefined;
    // The obstacles are known only for this node's own topology, which a proposal may find to be outdated.
    if (topology.epoch !== this.#deps.ring.epoch || pendingShardingLayoutSwitchOf(topology) !== undefined)
      return undefined;
    const isReadable = (protocol: number): boolean =>
      this.#ignoresAbsentMembers
        ? !this.#deps.peers.protocols.anyKnownToLack(protocol)
        : obstacleToFormats(this.#deps, protocol) === undefined;
    return [PROTOCOL, MIN_PROTOCOL].find((protocol) => !hasFormats(topology, protocol) && isReadable(protocol));
  }
}
