/** Implements `torc topology`. The field names are public: they appear in its JSON. */
import type { VoterRecoveryPlan } from '@torc/cluster/agreement/voter-recovery';
import { usesTopologyVoting, memberOf, type Topology } from '@torc/cluster/topology/topology';
import type { RingMember } from '../member.ts';

export interface TopologyHistory {
  readonly epoch: number;
  readonly voters: readonly string[];
  /**
   * Whether topology changes are agreed by a vote. In older topology formats the first voting member decides alone, and
   * no history is kept.
   */
  readonly isAgreed: boolean;
  /** The history of topology changes, oldest first. */
  readonly changes: readonly {
    readonly epoch: number;
    readonly timeMs: number;
    readonly by: string;
    readonly change: string;
  }[];
}

export interface VoterRecoveryReport {
  readonly epoch: number;
  readonly verdict: VoterRecoveryPlan['verdict'];
  readonly voters: readonly string[];
  /** The members that cannot vote, because they did not reply (`silent`) or their disk is suspect (`doubtful`). */
  readonly silent: readonly string[];
  readonly doubtful: readonly string[];
  /** The members that a recovery would appoint to vote on topology changes. Empty unless a recovery is `possible`. */
  readonly newVoters: readonly string[];
}

export class TopologyApi {
  readonly #member: RingMember;

  constructor(member: RingMember) {
    this.#member = member;
  }

  history(): TopologyHistory {
    const { topology } = this.#member.ring;
    const { epoch, voters, history = [] } = topology;
    const changes = history.map((past) => ({ epoch: past.epoch, timeMs: past.wallMs, by: past.by, change: past.text }));
    return { epoch, voters: namesOf(topology, voters), isAgreed: usesTopologyVoting(topology), changes };
  }

  /** Queries every member. Resolves to `undefined` if the topology keeps changing during the query. */
  async voters(): Promise<VoterRecoveryReport | undefined> {
    const { changes } = this.#member;
    const plan = await changes.plan();
    if (plan === undefined) return undefined;
    const { base, silent, verdict } = plan;
    return {
      epoch: base.epoch,
      verdict,
      voters: namesOf(base, base.voters),
      silent: namesOf(base, silent),
      doubtful: namesOf(base, plan.doubtful),
      newVoters: verdict === 'possible' ? namesOf(base, plan.voters) : [],
    };
  }

  /**
   * Appoints a new group of members to vote on topology changes, if that is necessary. It does so only if `gone` names
   * exactly the members that are unreachable. Resolves to whether new voters were appointed.
   */
  async recover(gone: readonly string[]): Promise<boolean> {
    const { changes, ring } = this.#member;
    const actors = ring.topology.members.filter(({ id }) => gone.includes(id)).map(({ actor }) => actor);
    return actors.length === new Set(gone).size && changes.recover(actors);
  }
}

function namesOf(topology: Topology, actors: readonly number[]): string[] {
  return actors.map((actor) => memberOf(topology, actor)?.id ?? String(actor));
}
