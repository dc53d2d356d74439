/**
 * Proposes the newest formats that all members can read (`@torc/cluster/format-upgrades`).
 *
 * It waits until every member has been seen, even for formats that all possible peers can read. Members that have lost
 * their disks or were restored could otherwise change the topology without the one member that has the real one.
 */
import { assert } from '@torc/base/assert';
import { MIN_PROTOCOL, PROTOCOL } from '@torc/base/protocol';
import { hasFormats, withFormats } from '@torc/cluster/format-upgrades';
import { pendingShardingLayoutSwitchOf } from '@torc/cluster/layout/change-state';
import { withNextEpoch } from '@torc/cluster/topology/edits';
import { MIN_FORMAT_FOR_REPLICA_MOVES, type Topology, usesTopologyVoting } from '@torc/cluster/topology/topology';
import type { TopologyChangeProposer } from '@torc/ring/membership/topology-change-proposer';
import type { PickNodeDependencies } from '@torc/ring/shared-parts';
import { runInBackground } from '@torc/storage/background-errors';
import type { MemberQueries } from '../moves/member-queries.ts';

const PROPOSE_MS = 2000;

/** The leading voter proposes first. It may run the previous release, or may not have seen every member. */
const ROUNDS_BEFORE_OTHERS_PROPOSE = 3;

export interface FormatUpgraderDeps extends PickNodeDependencies<'clock' | 'probe' | 'ring' | 'peers'> {
  readonly changes: TopologyChangeProposer;
  readonly queries: Pick<MemberQueries, 'survey'>;
}

export class FormatUpgrader {
  readonly #deps: FormatUpgraderDeps;
  readonly #ignoresAbsentMembers: boolean;
  #dueRounds = 0;
  #isProposing = false;

  constructor(deps: FormatUpgraderDeps) {
    this.#deps = deps;
    this.#ignoresAbsentMembers = deps.probe.planted('format-ignores-absent-member');
  }

  begin(): void {
    this.#deps.peers.handlers.onRound(() => this.#round());
  }

  #round(): void {
    const { changes, clock, ring } = this.#deps;
    if (this.#isProposing) return;
    this.#dueRounds = this.#upgradeOf(ring.topology) === undefined ? 0 : this.#dueRounds + 1;
    if (this.#dueRounds <= (changes.isLeading ? 0 : ROUNDS_BEFORE_OTHERS_PROPOSE)) return;
    this.#dueRounds = 0;
    this.#isProposing = true;
    void runInBackground(
      clock,
      this.#propose().finally(() => (this.#isProposing = false)),
    );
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
    // A proposal may find a newer topology, with members that this node does not know yet.
    if (topology.epoch !== this.#deps.ring.epoch || pendingShardingLayoutSwitchOf(topology) !== undefined)
      return undefined;
    const { protocols } = this.#deps.peers;
    const isReadable = (protocol: number): boolean =>
      this.#ignoresAbsentMembers ? !protocols.anyKnownToLack(protocol) : protocols.allHave(protocol);
    return [PROTOCOL, MIN_PROTOCOL].find((protocol) => !hasFormats(topology, protocol) && isReadable(protocol));
  }
}
