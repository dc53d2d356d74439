/**
 * Carries out the scaling decisions of `@torc/cluster/autoscale`. Every member with a scaling policy runs an
 * autoscaler, but only one is active. The topology records which member runs the active one.
 *
 * 1. Another member takes over when that member has been unreachable for a while, or no longer has a scaling policy.
 * 2. A node is stopped only after it has left the ring, and only while all members agree that it has left.
 * 3. The topology is the only persistent state. After a takeover, the new autoscaler pauses. Its predecessor may have
 *    left one node running outside the ring, and the new autoscaler stops that node.
 */
import { assert } from '@torc/base/assert';
import type { Clock, Timer } from '@torc/base/ports/clock';
import {
  decideScaling,
  type ScalingDecision,
  initialAutoscalerState,
  type AutoscalerState,
  type ClusterLoadMetrics,
} from '@torc/cluster/autoscale/decide';
import type { Policy } from '@torc/cluster/autoscale/policy';
import { runInBackground } from '@torc/storage/background-errors';
import {
  nextNodeToProvision,
  managedNodesAmong,
  type ManagedNode,
  type NodeProvider,
  ProviderError,
} from './provider.ts';
import type { ScalableRing, RingLoadSnapshot } from './scalable-ring.ts';

export { formatLoadSignal } from '@torc/cluster/autoscale/decide';
export { DEFAULT_POLICY, type ScalingRule, type LoadSignal, LOAD_SIGNALS } from '@torc/cluster/autoscale/policy';
export { decideScaling, initialAutoscalerState, type ClusterLoadMetrics, type Policy };

const TAKE_OVER = { intervals: 3, minMs: 5000 };
const STOP_ATTEMPTS = 5;
const KEPT_DECISIONS = 64;
/** The number of intervals to wait before retrying an action that the provider or the ring rejected. */
const RETRY_INTERVALS = 6;

/** A scaling decision with its inputs and outcome. The field names are part of the public output. */
export interface ScalingDecisionRecord extends ScalingDecision {
  readonly timeMs: number;
  readonly inputs: ClusterLoadMetrics;
  /** Set unless the action is `hold`. `advised` means that no provider is configured, so nothing was done. */
  readonly outcome?: 'begun' | 'advised' | 'refused';
  readonly node?: string;
  /** The reason, if the outcome is `refused`. */
  readonly problem?: string;
}

interface OwnStatus {
  readonly policy: Policy;
  readonly advises: boolean;
  /** The recent scaling decisions. A decision that repeats the previous one is omitted, unless it is the latest. */
  readonly decisions: readonly ScalingDecisionRecord[];
}

/** The reply to TORC.AUTOSCALE. */
export interface AutoscaleStatus {
  readonly node: string;
  /** The member that runs the active autoscaler, according to the topology. */
  readonly runner: string | null;
  /** The status of this member's own autoscaler, or null if this member has no scaling policy. */
  readonly own: OwnStatus | null;
}

export interface AutoscalerListener {
  tookOver(from: string | undefined): void;
  /** `isNews` is true if the decision differs from the previous one, or started an action. */
  decided(record: ScalingDecisionRecord, isNews: boolean): void;
  failed(problem: string): void;
}

export interface AutoscalerDeps {
  readonly clock: Clock;
  readonly ring: ScalableRing;
  readonly policy: Policy;
  /** Without a provider, the autoscaler only reports recommendations. */
  readonly provider: NodeProvider | undefined;
  /** A started node that has not joined within this time is stopped. */
  readonly joinTimeoutMs: number;
  readonly listener: AutoscalerListener;
}

/** A node that may be running although it is not a member of the ring. */
interface NonMember {
  readonly node: ManagedNode;
  /**
   * Why the node may be running outside the ring:
   *
   * - `joins`: this autoscaler started it, and it has not joined yet.
   * - `left`: it is a former member.
   * - `unknown`: either may be the case, or the node may not exist.
   */
  readonly state: 'joins' | 'left' | 'unknown';
  readonly stopAtMs: number;
  attempts: number;
}

type Outcome = Pick<ScalingDecisionRecord, 'outcome' | 'node' | 'problem'>;

export class Autoscaler {
  readonly #deps: AutoscalerDeps;
  readonly #decisions: ScalingDecisionRecord[] = [];
  #latest: ScalingDecisionRecord | undefined;
  /** The state carried between decisions. Undefined while this member is not the active autoscaler. */
  #memory: AutoscalerState | undefined;
  #members: readonly string[] = [];
  readonly #nonMembers = new Map<string, NonMember>();
  #unresponsive: { readonly activeAutoscaler: string | undefined; readonly sinceMs: number } | undefined;
  /**
   * Set when this member has tried to become the active autoscaler, until the takeover has been reported. It is needed
   * because an attempt that timed out can still succeed later. `from` is the member that was active before.
   */
  #claim: { readonly from: string | undefined } | undefined;
  #refused:
    | { readonly action: ScalingDecision['action']; readonly outcome: Outcome; readonly untilMs: number }
    | undefined;
  #lastProblem: string | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(deps: AutoscalerDeps) {
    this.#deps = deps;
  }

  get status(): OwnStatus {
    const { policy, provider } = this.#deps;
    const decisions = [...new Set([...this.#decisions, ...(this.#latest === undefined ? [] : [this.#latest])])];
    return { policy, advises: provider === undefined, decisions };
  }

  /** Whether this autoscaler has started a node of this name, and is waiting for it to join. */
  expects(name: string): boolean {
    return this.#isActive && this.#nonMembers.get(name)?.state === 'joins';
  }

  begin(): void {
    const { clock, policy } = this.#deps;
    if (this.#isClosed) return;
    this.#timer = clock.setTimer(policy.everyMs, () => {
      const round = (this.#isActive ? this.#scale() : this.#standBy()).finally(() => this.begin());
      void runInBackground(clock, round);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** Whether this member is the active autoscaler. Check again after every `await`. */
  get #isActive(): boolean {
    return !this.#isClosed && this.#deps.ring.activeAutoscaler === this.#deps.ring.self;
  }

  async #standBy(): Promise<void> {
    const { clock, policy, ring } = this.#deps;
    const { activeAutoscaler } = ring;
    this.#memory = undefined;
    const isMember = activeAutoscaler !== undefined && ring.members.includes(activeAutoscaler);
    if (isMember && (await ring.canRun(activeAutoscaler))) {
      this.#unresponsive = undefined;
      return;
    }
    const nowMs = clock.monotonicMs();
    if (this.#unresponsive === undefined || this.#unresponsive.activeAutoscaler !== activeAutoscaler)
      this.#unresponsive = { activeAutoscaler, sinceMs: nowMs };
    const patienceMs = isMember ? Math.max(TAKE_OVER.minMs, TAKE_OVER.intervals * policy.everyMs) : 0;
    if (this.#isClosed || nowMs - this.#unresponsive.sinceMs < patienceMs) return;
    this.#claim = { from: activeAutoscaler };
    const problem = await ring.claim(activeAutoscaler);
    if (problem === undefined) this.#reportTakeOver();
    // Report the failed takeover only if the topology still lists the previous member as the autoscaler. Otherwise
    // another member took over first, which is not an error.
    else if (ring.activeAutoscaler === activeAutoscaler)
      this.#fail(`this member could not take over as the autoscaler: ${problem}`);
  }

  #reportTakeOver(): void {
    if (this.#claim !== undefined) this.#deps.listener.tookOver(this.#claim.from);
    this.#claim = undefined;
  }

  async #scale(): Promise<void> {
    const { clock, policy, provider, ring } = this.#deps;
    const before = this.#memory ?? this.#beginTerm();
    const snapshot = await ring.observe();
    if (!this.#isActive) return;
    await this.#stopNonMembers(snapshot);
    if (!this.#isActive) return;
    const isBusy = [...this.#nonMembers.values()].some(({ state }) => state !== 'unknown');
    const isOutdated = ring.members.length !== snapshot.observation.nodes;
    const observed = withManagedNodesMarked(snapshot.observation, provider);
    const inputs = isBusy || isOutdated ? { ...observed, isChanging: true } : observed;
    const { decision, memory } = decideScaling(policy, before, inputs, clock.monotonicMs());
    assert(decision.action === 'hold' || !inputs.isChanging, 'the autoscaler makes one change at a time');
    assert(decision.action !== 'remove' || inputs.isReplicated, 'only a fully replicated ring shrinks');
    this.#memory = memory;
    this.#record({ timeMs: clock.wallMs(), ...decision, ...(await this.#act(decision)), inputs });
  }

  #beginTerm(): AutoscalerState {
    const { clock, joinTimeoutMs, provider, ring } = this.#deps;
    const nowMs = clock.monotonicMs();
    this.#reportTakeOver();
    this.#unresponsive = undefined;
    this.#members = ring.members;
    this.#nonMembers.clear();
    if (provider !== undefined)
      this.#watch(nextNodeToProvision(ring.members, provider), 'unknown', nowMs + joinTimeoutMs);
    return initialAutoscalerState(nowMs);
  }

  #watch(node: ManagedNode, state: NonMember['state'], stopAtMs: number): void {
    this.#nonMembers.set(node.name, { node, state, stopAtMs, attempts: 0 });
  }

  async #stopNonMembers({ isUnanimous }: RingLoadSnapshot): Promise<void> {
    const { clock, joinTimeoutMs, provider, ring } = this.#deps;
    if (provider === undefined) return;
    const { members } = ring;
    const gone = this.#members.filter((name) => !members.includes(name));
    this.#members = members;
    for (const node of managedNodesAmong(gone, provider)) this.#watch(node, 'left', 0);
    for (const name of members) this.#nonMembers.delete(name);
    // Stop at most one node per autoscaler interval, so that each stop follows a fresh check that all members agree on
    // the membership. The node with the highest number in its name is stopped first, as in a Kubernetes StatefulSet.
    const due = [...this.#nonMembers.values()].filter(({ stopAtMs }) => stopAtMs <= clock.monotonicMs());
    const [outsider] = due.sort((a, b) => b.node.number - a.node.number);
    if (outsider === undefined || !isUnanimous) return;
    const { node, state } = outsider;
    if (state === 'joins' && outsider.attempts === 0) {
      this.#fail(`${node.name} has not joined within ${joinTimeoutMs / 1000} s and will be stopped: see its log`);
    }
    assert(this.#isActive, 'only the active autoscaler stops nodes');
    assert(!ring.members.includes(node.name), 'a node is stopped only after it has left the ring');
    const problem = await problemOf(provider.stop(node));
    outsider.attempts += 1;
    if (problem === undefined || outsider.attempts >= STOP_ATTEMPTS) this.#nonMembers.delete(node.name);
    if (problem !== undefined) this.#fail(`${node.name} is not a member, and could not be stopped: ${problem}`);
  }

  async #act({ action, db }: ScalingDecision): Promise<Outcome> {
    const { clock, policy, provider } = this.#deps;
    if (action === 'hold') return {};
    assert(this.#isActive, 'only the active autoscaler changes the ring');
    if (provider === undefined) return { outcome: 'advised' };
    if (this.#refused?.action === action && clock.monotonicMs() < this.#refused.untilMs) return this.#refused.outcome;
    const outcome = await (db !== undefined
      ? this.#shard(db)
      : action === 'add'
        ? this.#add(provider)
        : this.#remove(provider));
    const untilMs = clock.monotonicMs() + RETRY_INTERVALS * policy.everyMs;
    this.#refused = outcome.outcome === 'refused' ? { action, outcome, untilMs } : undefined;
    return outcome;
  }

  async #shard(db: number): Promise<Outcome> {
    const { clock, ring } = this.#deps;
    const problem = await ring.shard(db);
    if (problem !== undefined) return { outcome: 'refused', problem };
    // The change may end before the next observation, and the load that was measured before it is obsolete.
    this.#memory &&= initialAutoscalerState(clock.monotonicMs());
    return { outcome: 'begun' };
  }

  async #add(provider: NodeProvider): Promise<Outcome> {
    const { clock, joinTimeoutMs, ring } = this.#deps;
    const node = nextNodeToProvision(ring.members, provider);
    assert(
      [...this.#nonMembers.values()].every(({ state }) => state === 'unknown'),
      'a node is started only after the previous one has joined or stopped',
    );
    const problem = await problemOf(provider.start(node));
    // Track the node even if starting it failed, because the provider may have partly created it.
    this.#watch(node, problem === undefined ? 'joins' : 'unknown', clock.monotonicMs() + joinTimeoutMs);
    return outcomeOf(node, problem);
  }

  async #remove(provider: NodeProvider): Promise<Outcome> {
    const { ring } = this.#deps;
    const node = managedNodesAmong(ring.members, provider).at(-1);
    if (node === undefined) {
      return {
        outcome: 'refused',
        problem: `no member's name begins with ${provider.prefix}, so the autoscaler has no node to remove: use torc remove`,
      };
    }
    const problem = await ring.planRemoval(node.name);
    if (!this.#isActive) return outcomeOf(node, 'this member no longer runs the autoscaler');
    return outcomeOf(node, problem ?? (await ring.remove(node.name)));
  }

  #record(record: ScalingDecisionRecord): void {
    const last = this.#latest;
    const isSame = last?.reason === record.reason && last.outcome === record.outcome && last.problem === record.problem;
    const isNews = !isSame || record.outcome === 'begun';
    this.#latest = record;
    if (isNews && this.#decisions.push(record) > KEPT_DECISIONS) this.#decisions.shift();
    if (record.outcome === 'begun') this.#lastProblem = undefined;
    this.#deps.listener.decided(record, isNews);
  }

  #fail(problem: string): void {
    if (problem !== this.#lastProblem) this.#deps.listener.failed(problem);
    this.#lastProblem = problem;
  }
}

function withManagedNodesMarked(seen: ClusterLoadMetrics, provider: NodeProvider | undefined): ClusterLoadMetrics {
  if (seen.withoutReplicas === undefined || provider === undefined) return seen;
  const withoutReplicas = seen.withoutReplicas.map((member) => ({
    ...member,
    isManaged: managedNodesAmong([member.node], provider).length > 0,
  }));
  return { ...seen, withoutReplicas };
}

function outcomeOf({ name }: ManagedNode, problem: string | undefined): Outcome {
  return problem === undefined ? { outcome: 'begun', node: name } : { outcome: 'refused', node: name, problem };
}

async function problemOf(work: Promise<void>): Promise<string | undefined> {
  try {
    await work;
    return undefined;
  } catch (error) {
    if (!(error instanceof ProviderError)) throw error;
    return error.message;
  }
}
