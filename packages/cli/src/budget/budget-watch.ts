/**
 * Finds out whether the target's budgets hold the keys of an import or a restore. A node acknowledges writes beyond its
 * budget and evicts afterwards, so the replies to the writes do not tell.
 *
 * 1. The members' eviction totals are compared with those from before the first write.
 * 2. Eviction lags behind the writes, so the verdict waits until it has ended. Data still above the limit count as
 *    lost.
 * 3. A member that fails takes its totals with it. A budget that is nearly full then counts as exceeded.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BudgetSurvey, ReportedBudget } from '@torc/server/admin/budgets';
import { Backoff, RETRY_POLICIES, type RetryPolicy } from '../retry.ts';
import { countWithNounText } from '../table.ts';
import { type BudgetReports, BudgetUsage } from './budget-usage.ts';
import { ESTIMATE_TOLERANCE, type LoadSize } from './load-size.ts';

const NEARLY_FULL = 0.9;

export interface BudgetWatchOptions {
  /** Sends TORC.BUDGETS. Resolves to `undefined` if the target lacks that command, or forbids it. */
  readonly ask: () => Promise<Uint8Array | undefined>;
  readonly note: (line: string) => void;
  /** Whether the load writes all its keys, and its databases may have others, which a cache is free to evict. */
  readonly replaces: boolean;
  /** How long to wait for evictions to end. */
  readonly settling?: RetryPolicy;
}

/** Whether an error reply is the OOM of a full budget. Other OOM errors pass once the node has flushed its memory. */
export function isFullBudgetError(text: string): boolean {
  return /\bOOM .*'maxmemory'/.test(text);
}

export class BudgetWatch {
  readonly #options: BudgetWatchOptions;
  /** Budgets and their databases stay here if they are removed during the load, since keys may be lost by then. */
  readonly #budgets = new Map<number | null, ReportedBudget>();
  #reports: BudgetReports = { first: [], latest: [], ended: [] };

  private constructor(options: BudgetWatchOptions) {
    this.#options = options;
  }

  /** Must precede the first write. */
  static async start(options: BudgetWatchOptions): Promise<BudgetWatch> {
    const watch = new BudgetWatch(options);
    await watch.#refresh();
    const { latest } = watch.#reports;
    watch.#reports = { first: latest, latest, ended: [] };
    if (latest.length === 0) options.note('note: evictions will go unnoticed, because the target forbids TORC.BUDGETS');
    return watch;
  }

  /** Returns a problem for each budget that is clearly too small for a load that has not been written. */
  predict(load: LoadSize): string[] {
    return this.#usagesOf([...load.bytes.keys()]).flatMap((usage) => {
      const keptFill = usage.evicts || this.#options.replaces ? 0 : usage.fill;
      if (usage.loadFill(load) / ESTIMATE_TOLERANCE + keptFill > 1)
        return [`the keys would not fit; ${usage.advice(load)}`];
      if (usage.loadFill(load) * ESTIMATE_TOLERANCE + usage.fill > 1)
        this.#options.note(`note: the keys may not fit; ${usage.advice(load)}`);
      return [];
    });
  }

  /** Whether the load has already lost keys in these databases. */
  async hasLostKeys(databases: readonly number[]): Promise<boolean> {
    await this.#refresh();
    return this.#usagesOf(databases).some((usage) => this.#lostKeys(usage, databases) > 0);
  }

  /** Call after the last write. Returns a problem for each budget that has not kept the load's keys. */
  async finish(databases: readonly number[], measure: () => LoadSize | Promise<LoadSize>): Promise<string[]> {
    for (const backoff = new Backoff(this.#options.settling ?? RETRY_POLICIES.evictionEnd); ;) {
      await this.#refresh();
      const pauseMs = backoff.nextPauseMs();
      if (pauseMs === undefined || this.#usagesOf(databases).every(({ isSettled }) => isSettled)) break;
      await sleep(pauseMs);
    }
    const problems: string[] = [];
    let load: LoadSize | undefined;
    for (const usage of this.#usagesOf(databases)) {
      const loss = this.#lossText(usage, databases);
      if (loss === undefined) this.#noteRisks(usage);
      else problems.push(`${loss}; ${usage.advice((load ??= await measure()))}`);
    }
    return problems;
  }

  /** Describes a load that the target has ended with OOM. `load` includes the keys that were not written. */
  async explainRejection(databases: readonly number[], load: LoadSize): Promise<string> {
    await this.#refresh();
    const usages = this.#usagesOf([...databases, ...load.bytes.keys()]);
    const full = usages.filter((usage) => usage.fill > NEARLY_FULL || usage.loadFill(load) > 1);
    const advice = full.map((usage) => usage.advice(load)).join('; ') || 'raise it, or delete other keys';
    return `the target rejects writes with OOM, because its budget is full; ${advice}`;
  }

  async #refresh(): Promise<void> {
    const reply = await this.#options.ask();
    if (reply === undefined) return;
    const { members } = JSON.parse(Buffer.from(reply).toString('utf8')) as BudgetSurvey;
    const { first, latest, ended } = this.#reports;
    const running = new Set(members.map(({ runId }) => runId));
    this.#reports = { first, latest: members, ended: [...ended, ...latest].filter(({ runId }) => !running.has(runId)) };
    for (const budget of members[0]?.budgets ?? []) {
      const databases = new Set([...budget.databases, ...(this.#budgets.get(budget.db)?.databases ?? [])]);
      this.#budgets.set(budget.db, { ...budget, databases: [...databases] });
    }
  }

  #usagesOf(databases: readonly number[]): BudgetUsage[] {
    return [...this.#budgets.values()]
      .filter((budget) => budget.databases.some((db) => databases.includes(db)))
      .map((budget) => new BudgetUsage(budget, this.#reports));
  }

  #lostKeys(usage: BudgetUsage, databases: readonly number[]): number {
    const loaded = usage.budget.databases.filter((db) => databases.includes(db));
    return this.#options.replaces && !usage.hasEvictedNewKeys(loaded) ? 0 : usage.evictedKeys(loaded);
  }

  #lossText(usage: BudgetUsage, databases: readonly number[]): string | undefined {
    const count = this.#lostKeys(usage, databases);
    if (count > 0) return `the target has evicted ${countWithNounText(count, 'key')}`;
    if (usage.evicts && usage.fill > 1) return 'the target is above its budget, and is about to evict keys';
    if (this.#isUncertain(usage) && usage.fill > NEARLY_FULL)
      return 'the target may have evicted keys: it is nearly full, and not every member could report its evictions';
    return undefined;
  }

  #isUncertain({ evicts, isCounted }: BudgetUsage): boolean {
    return evicts && (!isCounted || this.#reports.ended.length > 0);
  }

  #noteRisks(usage: BudgetUsage): void {
    const { note } = this.#options;
    const count = usage.evictedKeys(usage.budget.databases);
    if (count > 0) note(`note: the target has evicted ${countWithNounText(count, 'other key')} to make room`);
    if (usage.fill > 1) note('note: the target is now above its budget, and rejects writes with OOM: raise the budget');
    if (this.#isUncertain(usage)) note('note: not every member could report its evictions: compare the key counts');
  }
}
