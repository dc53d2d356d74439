/**
 * Shrinks the plan of a failing run. It tries fewer operations, faults, clients, nodes and keys, no idle periods, and
 * shorter faults, and repeats until nothing gets smaller. The result must fail with the same kind of violation as the
 * original: a plan that fails differently shows another bug, and would hide this one.
 */
import type { Fault } from './fault-plan.ts';
import type { ClientPlan, ClusterPlan, WorkloadPlan } from './plan.ts';
import { shrinkList, shrinkNumber, type ShrinkBudget } from './shrink.ts';

export interface ShrinkResult {
  readonly plan: ClusterPlan;
  readonly violations: readonly string[];
  readonly runs: number;
}

export interface ShrinkOptions {
  /** Runs the plan and returns its violations. */
  run(plan: ClusterPlan): Promise<readonly string[]>;
  readonly maxRuns: number;
  /** Called with each smaller plan that still fails. */
  readonly progress?: (plan: ClusterPlan, runs: number) => void;
}

/**
 * Shrinks a failing simulation plan to a smaller one that still fails. Returns `undefined` if the given plan does not
 * fail.
 */
export async function shrinkPlan(plan: ClusterPlan, options: ShrinkOptions): Promise<ShrinkResult | undefined> {
  const violations = await options.run(plan);
  if (violations.length === 0) return undefined;
  return new PlanShrinker(plan, violations, options).run();
}

/**
 * Reduces a violation message to a signature by which similar violations can be matched. The signature is the message's
 * first line, with lists and all words that contain digits masked.
 */
export function violationSignature(violation: string): string {
  const [line = ''] = violation.split('\n');
  return line.replaceAll(/\[[^\]]*\]/g, '[]').replaceAll(/\S*\d\S*/g, '#');
}

class PlanShrinker {
  readonly #options: ShrinkOptions;
  readonly #kinds: ReadonlySet<string>;
  readonly #budget: ShrinkBudget;
  /** The smallest plan known to fail. */
  #plan: ClusterPlan;
  #violations: readonly string[];

  constructor(plan: ClusterPlan, violations: readonly string[], options: ShrinkOptions) {
    this.#options = options;
    this.#plan = plan;
    this.#violations = violations;
    this.#kinds = new Set(violations.map(violationSignature));
    this.#budget = { left: options.maxRuns };
  }

  async run(): Promise<ShrinkResult> {
    for (let before = ''; before !== JSON.stringify(this.#plan) && this.#budget.left > 0;) {
      before = JSON.stringify(this.#plan);
      if (this.#plan.workload.eviction !== undefined)
        await this.#try(withWorkload(this.#plan, { eviction: undefined }));
      if (this.#plan.workload.watches !== undefined) await this.#try(withWorkload(this.#plan, { watches: undefined }));
      if (this.#plan.workload.keyGroups !== undefined)
        await this.#try(withWorkload(this.#plan, { keyGroups: undefined }));
      if (this.#plan.workload.feeds !== undefined) await this.#try(withWorkload(this.#plan, { feeds: undefined }));
      if (this.#plan.workload.ranges !== undefined) await this.#try(withWorkload(this.#plan, { ranges: undefined }));
      if (this.#plan.workload.search !== undefined) await this.#try(withWorkload(this.#plan, { search: undefined }));
      await this.#fewerCollections();
      await this.#lessTracking();
      await this.#fewerOperations();
      await this.#fewerFaults();
      await this.#fewerClients();
      await this.#fewerNodes();
      await this.#fewerKeys();
      await this.#removeIdlePeriods();
      await this.#shorterFaults();
    }
    const runs = this.#options.maxRuns - this.#budget.left;
    return { plan: this.#plan, violations: this.#violations, runs };
  }

  async #fails(plan: ClusterPlan): Promise<boolean> {
    const violations = await this.#options.run(plan);
    if (!violations.some((violation) => this.#kinds.has(violationSignature(violation)))) return false;
    this.#plan = plan;
    this.#violations = violations;
    this.#options.progress?.(plan, this.#options.maxRuns - this.#budget.left);
    return true;
  }

  /** Tries one candidate plan, if the budget allows. */
  async #try(plan: ClusterPlan): Promise<void> {
    if (this.#budget.left <= 0) return;
    this.#budget.left -= 1;
    await this.#fails(plan);
  }

  async #lessTracking(): Promise<void> {
    if (this.#plan.workload.tracking === undefined) return;
    await this.#try(withWorkload(this.#plan, { tracking: undefined }));
    const plan = this.#plan;
    const { tracking } = plan.workload;
    if (tracking === undefined) return;
    const fails = (operations: number): Promise<boolean> =>
      this.#fails(withWorkload(plan, { tracking: { ...tracking, operations } }));
    await shrinkNumber(tracking.operations, 1, fails, this.#budget);
  }

  async #fewerCollections(): Promise<void> {
    if (this.#plan.workload.collections === undefined) return;
    await this.#try(withWorkload(this.#plan, { collections: undefined }));
    const plan = this.#plan;
    const { collections } = plan.workload;
    if (collections === undefined) return;
    const fails = (operations: number): Promise<boolean> =>
      this.#fails(withWorkload(plan, { collections: { ...collections, operations } }));
    await shrinkNumber(collections.operations, 1, fails, this.#budget);
  }

  async #fewerOperations(): Promise<void> {
    const plan = this.#plan;
    const maxOperations = Math.max(...plan.workload.clients.map(({ operations }) => operations));
    await shrinkNumber(maxOperations, 1, (count) => this.#fails(withOperations(plan, count)), this.#budget);
  }

  async #fewerFaults(): Promise<void> {
    const plan = this.#plan;
    await shrinkList(plan.faults, (faults) => this.#fails({ ...plan, faults }), this.#budget);
  }

  async #fewerClients(): Promise<void> {
    const plan = this.#plan;
    const fails = async (clients: readonly ClientPlan[]): Promise<boolean> =>
      clients.length > 0 && this.#fails(withWorkload(plan, { clients }));
    await shrinkList(plan.workload.clients, fails, this.#budget);
  }

  /** Removes members from the last to the first, while every data centre keeps enough hosts for its replicas. */
  async #fewerNodes(): Promise<void> {
    for (let at = this.#plan.shape.members.length - 1; at >= 0; at -= 1) {
      const smaller = withoutMember(this.#plan, at);
      if (smaller !== undefined) await this.#try(smaller);
    }
  }

  async #fewerKeys(): Promise<void> {
    const plan = this.#plan;
    await shrinkNumber(plan.workload.keys, 1, (keys) => this.#fails(withWorkload(plan, { keys })), this.#budget);
  }

  async #removeIdlePeriods(): Promise<void> {
    const { workload } = this.#plan;
    if (workload.pace.burst === 0) return;
    await this.#try(withWorkload(this.#plan, { pace: { ...workload.pace, burst: 0, everyMs: 0 } }));
  }

  async #shorterFaults(): Promise<void> {
    for (let at = 0; at < this.#plan.faults.length; at += 1) {
      const { faults } = this.#plan;
      const fault = faults[at] as Fault;
      if (fault.lastsMs < SHORT_MS) continue;
      const lastsMs = Math.floor(fault.lastsMs / 2);
      await this.#try({ ...this.#plan, faults: faults.with(at, { ...fault, lastsMs }) });
    }
  }
}

const SHORT_MS = 200;

function withOperations(plan: ClusterPlan, maxOperations: number): ClusterPlan {
  const clients = plan.workload.clients.map((client) => ({
    ...client,
    operations: Math.min(client.operations, maxOperations),
  }));
  return withWorkload(plan, { clients });
}

function withWorkload(plan: ClusterPlan, change: Partial<WorkloadPlan>): ClusterPlan {
  return { ...plan, workload: { ...plan.workload, ...change } };
}

/**
 * Removes a member and its faults, and renumbers the members in the other faults. Returns `undefined` if the member is
 * needed.
 */
function withoutMember(plan: ClusterPlan, gone: number): ClusterPlan | undefined {
  const { shape, faults } = plan;
  const { dc } = shape.members[gone] as (typeof shape.members)[number];
  const left = shape.members.filter((member, at) => at !== gone && member.dc === dc).length;
  if (left < (shape.copies.find((each) => each.dc === dc)?.copies ?? 0) || left === 0) return undefined;
  const place = (at: number): number => (at > gone ? at - 1 : at);
  return {
    ...plan,
    shape: { ...shape, members: shape.members.toSpliced(gone, 1) },
    faults: faults
      .filter(({ node }) => node !== gone)
      .map((fault) => ({
        ...fault,
        node: place(fault.node),
        side: fault.side.filter((at) => at !== gone).map(place),
      })),
  };
}
