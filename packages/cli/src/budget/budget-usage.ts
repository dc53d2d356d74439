/** Adds up the members' reports (TORC.BUDGETS) for one budget, and compares them with those from before a load. */
import type { MemberBudgets, ReportedBudget } from '@torc/server/admin/budgets';
import { sumBy } from '../sum-by.ts';
import { sizeText } from '../table.ts';
import { ESTIMATE_TOLERANCE, type LoadSize } from './load-size.ts';

const MIB = 1024 * 1024;
const HEADROOM = 1.1;

export interface BudgetReports {
  readonly first: readonly MemberBudgets[];
  readonly latest: readonly MemberBudgets[];
  /** The last reports of members that have since stopped answering, or have restarted. */
  readonly ended: readonly MemberBudgets[];
}

type Eviction = MemberBudgets['evictions'][number];

export class BudgetUsage {
  readonly budget: ReportedBudget;
  readonly #reports: BudgetReports;
  /** The databases that count against the budget now. */
  readonly #databases: readonly number[];

  constructor(budget: ReportedBudget, reports: BudgetReports) {
    this.budget = budget;
    this.#reports = reports;
    this.#databases = this.#budgetOf(reports.latest[0] as MemberBudgets)?.databases ?? [];
  }

  get evicts(): boolean {
    return this.budget.policy !== 'noeviction';
  }

  /** The live bytes of the fullest member, as a fraction of its limit. */
  get fill(): number {
    const { latest } = this.#reports;
    return this.#highest((one) => this.#liveBytes(latest, one.actor) / Math.max(1, this.#limitOf(one)));
  }

  /** Whether every partition has a leader that has reported its exact size. */
  get isCounted(): boolean {
    const sizes = this.#sizesIn(this.#reports.latest);
    return sumBy(sizes, ({ countedShare }) => countedShare) === this.#databases.length;
  }

  /** Whether no eviction is under way or due. */
  get isSettled(): boolean {
    const isEvicting = this.#reports.latest.some((one) => this.#budgetOf(one)?.isEvicting === true);
    return !this.evicts || (this.isCounted && this.fill <= 1 && !isEvicting);
  }

  /** The number of keys that these databases have lost since the first reports. */
  evictedKeys(databases: readonly number[]): number {
    return this.#increase(databases, ({ keys }) => keys);
  }

  /** Whether these databases have evicted a key that was written since the members first reported their budgets. */
  hasEvictedNewKeys(databases: readonly number[]): boolean {
    const { first, latest, ended } = this.#reports;
    const beganMs = Math.floor(Math.min(...first.map(({ timeMs }) => timeMs)));
    return evictionsIn([...latest, ...ended], databases).some(({ newestWriteMs }) => newestWriteMs >= beganMs);
  }

  /** Like `fill`, for the estimated size of a load alone. */
  loadFill(load: LoadSize): number {
    return this.#highest((one) => this.#loadBytes(load, one.actor) / Math.max(1, this.#limitOf(one)));
  }

  /** Names the budget that would hold the load beside the earlier data, and the command that sets it. */
  advice(load: LoadSize): string {
    const { first, latest } = this.#reports;
    const { db, databases, maxBytes, policy } = this.budget;
    // The measured size lacks the keys that were rejected, and the estimate assumes that keys are spread evenly.
    const neededBytes = this.#highest(({ actor }) => {
      const measured = this.#liveBytes(latest, actor) + this.#increase(databases, ({ bytes }) => bytes[actor] ?? 0);
      const estimated = this.#liveBytes(first, actor) + ESTIMATE_TOLERANCE * this.#loadBytes(load, actor);
      return Math.max(HEADROOM * measured, estimated);
    });
    const size = `${Math.ceil(neededBytes / MIB)}mb`;
    const need = `the data need a budget of about ${size}${latest.length > 1 ? ' on each node' : ''}`;
    const limitBytes = Math.min(...latest.map((one) => this.#limitOf(one)));
    if (limitBytes < (maxBytes || Infinity))
      return `${need}, but the free disk space allows only ${sizeText(limitBytes)}: enlarge the disk`;
    if (neededBytes <= limitBytes) return `${need}, which the target has`;
    const [name, command] =
      db === null
        ? ['maxmemory', `CONFIG SET maxmemory ${size}`]
        : [`that of database ${db}`, `torc db cache ${db} --max ${size} --policy ${policy}`];
    return `${need}, and ${name} is ${sizeText(maxBytes)}: raise it with ${command}`;
  }

  #highest(figureOf: (member: MemberBudgets) => number): number {
    return Math.max(...this.#reports.latest.map(figureOf));
  }

  #budgetOf({ budgets }: MemberBudgets): ReportedBudget | undefined {
    return budgets.find(({ db }) => db === this.budget.db);
  }

  #limitOf(member: MemberBudgets): number {
    return this.#budgetOf(member)?.limitBytes ?? Infinity;
  }

  #sizesIn(members: readonly MemberBudgets[]): MemberBudgets['sizes'] {
    return members.flatMap(({ sizes }) => sizes).filter(({ db }) => this.#databases.includes(db));
  }

  #liveBytes(members: readonly MemberBudgets[], actor: number): number {
    return sumBy(this.#sizesIn(members), ({ liveBytes }) => liveBytes[actor] ?? 0);
  }

  #loadBytes({ bytes }: LoadSize, actor: number): number {
    return sumBy(this.#sizesIn(this.#reports.latest), ({ db, shares }) => (bytes.get(db) ?? 0) * (shares[actor] ?? 0));
  }

  #increase(databases: readonly number[], figureOf: (eviction: Eviction) => number): number {
    const { first, latest, ended } = this.#reports;
    const totalOf = (members: readonly MemberBudgets[]): number => sumBy(evictionsIn(members, databases), figureOf);
    return totalOf([...latest, ...ended]) - totalOf(first);
  }
}

function evictionsIn(members: readonly MemberBudgets[], databases: readonly number[]): Eviction[] {
  return members.flatMap(({ evictions }) => evictions).filter(({ db }) => databases.includes(db));
}
