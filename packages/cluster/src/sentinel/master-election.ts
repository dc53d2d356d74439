/**
 * Elects the member that all nodes name to Sentinel clients as the master (`docs/internals/sentinel.md`). Any node
 * serves any command, so no data depends on the result, and nothing is stored on disk.
 *
 * Each member sends its `MasterReport` to all others whenever the report changes.
 *
 * 1. A member votes only for a member that is fitter than the master. An unreachable member counts as unavailable.
 * 2. A member becomes the master when a majority has voted for it as the successor of the same master.
 * 3. Every member adopts the latest master that it hears of, and never returns to an earlier epoch.
 */
import { isMajority, type VoteCounts } from '../quorum/ring-majority.ts';

/**
 * A member's own judgement of whether it should get clients, worst first:
 * - `unavailable`: it is starting or stopping, or reaches no majority.
 * - `maintenance`: it is quiesced, slow, joining or leaving, or its data centre is out of service.
 * - `forwarding`: database 0 is unsharded and has no replica on it, so it would have to forward every command.
 */
const FITNESS_ORDER = ['unavailable', 'maintenance', 'forwarding', 'in-service'] as const;
export type Fitness = (typeof FITNESS_ORDER)[number];

/** Stands for an absent master or vote. Actors begin at 1. */
export const NO_ACTOR = 0;

export interface MasterReport {
  /** Increases with each of the sender's reports, from 0 at its start. */
  readonly sequence: number;
  /** Orders the masters. It is 0 until the sender knows one. */
  readonly epoch: number;
  readonly master: number;
  readonly fitness: Fitness;
  /** The member that should replace `master`. */
  readonly vote: number;
}

/** The ring as one member sees it. */
export interface ElectionView {
  /** All members, the preferred master first. The order must depend only on the topology. */
  readonly members: readonly number[];
  readonly votes: VoteCounts;
  /** The members that this one reaches, including itself. */
  readonly reachable: ReadonlySet<number>;
  /** This member's fitness, provided that it reaches a majority. */
  readonly fitness: Fitness;
  readonly wallMs: number;
}

export class MasterElection {
  readonly #actor: number;
  readonly #peers = new Map<number, { readonly bootId: number; readonly report: MasterReport }>();
  #own: MasterReport = { sequence: 0, epoch: 0, master: NO_ACTOR, fitness: 'unavailable', vote: NO_ACTOR };
  #hasMajority = false;

  constructor(actor: number) {
    this.#actor = actor;
  }

  /** The same object is returned until the report changes. */
  get report(): MasterReport {
    return this.#own;
  }

  get hasMajority(): boolean {
    return this.#hasMajority;
  }

  /** A member's latest report, if one has arrived. */
  reportOf(actor: number): MasterReport | undefined {
    return actor === this.#actor ? this.#own : this.#peers.get(actor)?.report;
  }

  /** Records a peer's report, unless a later one has overtaken it. Call `update` afterwards. */
  receive(from: number, bootId: number, report: MasterReport): void {
    const known = this.#peers.get(from);
    if (known?.bootId === bootId && known.report.sequence > report.sequence) return;
    this.#peers.set(from, { bootId, report });
    if (compareMasters(report, this.#own) > 0) this.#adopt(report.epoch, report.master);
  }

  update(view: ElectionView): void {
    const { members, reachable, votes } = view;
    for (const actor of this.#peers.keys()) if (!members.includes(actor)) this.#peers.delete(actor);
    this.#hasMajority = isMajority(votes, (actor) => reachable.has(actor));
    this.#set('fitness', this.#hasMajority ? view.fitness : 'unavailable');
    this.#set('vote', this.#successor(view));
    if (this.#own.fitness === 'unavailable') return;
    if (!isMajority(votes, (actor) => reachable.has(actor) && this.#hasVoteOf(actor))) return;
    // A majority that has restarted knows no epoch. With the clock, its choice outranks that of a member that was away.
    this.#adopt(Math.max(this.#own.epoch + 1, Math.floor(view.wallMs)), this.#actor);
  }

  /** The first of the fittest members, if it is fitter than the master. */
  #successor({ members, reachable }: ElectionView): number {
    const rank = (actor: number): number =>
      reachable.has(actor) ? FITNESS_ORDER.indexOf(this.reportOf(actor)?.fitness ?? 'unavailable') : 0;
    const { master } = this.#own;
    const fittest = members.reduce((best, actor) => (rank(actor) > rank(best) ? actor : best), master);
    return fittest === master ? NO_ACTOR : fittest;
  }

  #hasVoteOf(actor: number): boolean {
    const report = this.reportOf(actor);
    return report?.vote === this.#actor && compareMasters(report, this.#own) === 0;
  }

  #adopt(epoch: number, master: number): void {
    this.#own = { ...this.#own, sequence: this.#own.sequence + 1, epoch, master, vote: NO_ACTOR };
  }

  #set<Field extends 'fitness' | 'vote'>(field: Field, value: MasterReport[Field]): void {
    if (this.#own[field] !== value) this.#own = { ...this.#own, sequence: this.#own.sequence + 1, [field]: value };
  }
}

/** A member may change its vote, so two members can win the same epoch. The actor breaks that tie. */
function compareMasters(a: MasterReport, b: MasterReport): number {
  return a.epoch - b.epoch || a.master - b.master;
}
