/** The topology for `torc topology`. The names of the fields are published, in its JSON. */
import type { VotersPlan } from '@torc/cluster/agreement/voters-plan';
import { isAgreed, memberOf, type Topology } from '@torc/cluster/topology/topology';
import type { Member } from '../member.ts';

export interface TopologyHistory {
  readonly epoch: number;
  readonly voters: readonly string[];
  /** False: the first voter still changes the topology alone, and no history is kept. */
  readonly isAgreed: boolean;
  /** Oldest first. */
  readonly changes: readonly {
    readonly epoch: number;
    readonly timeMs: number;
    readonly by: string;
    readonly change: string;
  }[];
}

export interface VotersReport {
  readonly epoch: number;
  readonly verdict: VotersPlan['verdict'];
  readonly voters: readonly string[];
  /** The members that give no vote. */
  readonly silent: readonly string[];
  readonly doubtful: readonly string[];
  /** Always empty. The field is published. */
  readonly outdated: readonly string[];
  /** Empty unless a recovery is `possible`. */
  readonly newVoters: readonly string[];
}

export class TopologyApi {
  readonly #member: Member;

  constructor(member: Member) {
    this.#member = member;
  }

  history(): TopologyHistory {
    const { topology } = this.#member.ring;
    const { epoch, voters, history = [] } = topology;
    const changes = history.map((past) => ({ epoch: past.epoch, timeMs: past.wallMs, by: past.by, change: past.text }));
    return { epoch, voters: namesOf(topology, voters), isAgreed: isAgreed(topology), changes };
  }

  /** Asks every member. Undefined: the topology keeps changing. */
  async voters(): Promise<VotersReport | undefined> {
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
      outdated: [],
      newVoters: verdict === 'possible' ? namesOf(base, plan.voters) : [],
    };
  }

  /** Names new voters, if that is needed and exactly the members `gone` are silent. Settles with whether it did. */
  async recover(gone: readonly string[]): Promise<boolean> {
    const { changes, ring } = this.#member;
    const actors = ring.topology.members.filter(({ id }) => gone.includes(id)).map(({ actor }) => actor);
    return actors.length === new Set(gone).size && changes.recover(actors);
  }
}

function namesOf(topology: Topology, actors: readonly number[]): string[] {
  return actors.map((actor) => memberOf(topology, actor)?.id ?? String(actor));
}
