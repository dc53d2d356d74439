/**
 * Keeps collections away from releases that cannot store them (`docs/internals/formats/topology.md`).
 *
 * 1. A member creates no collection until its topology allows collections.
 * 2. The voters allow them once every member has announced the feature. That is never undone.
 * 3. From then on, `Peers` refuses connections with nodes that lack the feature, and older releases cannot decode the
 *    topology.
 */
import { FEATURE_COLLECTIONS } from '@torc/base/ports/transport';
import { withNextEpoch } from '@torc/cluster/topology/edits';
import { usesTopologyVoting, type Member, type Topology } from '@torc/cluster/topology/topology';
import { runInBackground } from '@torc/storage/background-errors';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type {
  CollectionFeatureGate,
  CollectionFeatureGatePolicy,
} from '../store/collections/collection-feature-gate.ts';
import { sleep } from '../time/sleep.ts';
import type { TopologyChangeProposer } from './topology-change-proposer.ts';

const PROPOSE_MS = 5000;
/**
 * How long commands wait for the voters' decision, after this node has started or a member has announced the feature.
 */
const WAIT_MS = 2000;
const POLL_MS = 20;

export interface CollectionSupportUpgradeDeps extends PickNodeDependencies<'clock' | 'probe' | 'ring' | 'peers'> {
  readonly changes: TopologyChangeProposer;
}

/** Returns the members that are not known to support collections, including those that have not connected yet. */
export function membersWithoutCollectionSupport(
  { members }: Topology,
  { peers, ring }: PickNodeDependencies<'ring' | 'peers'>,
): Member[] {
  return members.filter(({ actor }) => actor !== ring.actor && !peers.knownFeatures.has(actor, FEATURE_COLLECTIONS));
}

export class CollectionSupportUpgrade implements CollectionFeatureGatePolicy {
  readonly #deps: CollectionSupportUpgradeDeps;
  readonly #ignoresAbsent: boolean;
  #lackingCount = Number.POSITIVE_INFINITY;
  #waitsUntilMs = 0;
  #isProposing = false;

  constructor(deps: CollectionSupportUpgradeDeps) {
    this.#deps = deps;
    this.#ignoresAbsent = deps.probe.planted('collections-ignore-absent-member');
  }

  /** Closes the gate until the topology allows collections. */
  guard(gate: CollectionFeatureGate): void {
    const { peers, ring } = this.#deps;
    if (ring.topology.allowsCollections === true) return;
    gate.keeper = this;
    ring.onChange(({ allowsCollections }) => {
      if (allowsCollections === true) gate.keeper = undefined;
    });
    peers.handlers.onRound(() => this.#round());
  }

  get refusal(): string {
    const { peers, ring } = this.#deps;
    const [old] = peers.knownFeatures.lacking(FEATURE_COLLECTIONS);
    const [absent] = membersWithoutCollectionSupport(ring.topology, this.#deps);
    const head = 'this ring stores only strings so far';
    if (old !== undefined) return `${head}, because member ${ring.nameOf(old)} runs an older release: upgrade it`;
    if (absent === undefined) return `${head}, because its members have not agreed on the upgrade yet: try again`;
    return `${head}, because member ${absent.id} is unreachable and may run an older release: start it, or remove it`;
  }

  wait(): Promise<void> | undefined {
    const { clock, peers } = this.#deps;
    this.#updateWaitDeadline();
    const isExpected =
      peers.knownFeatures.lacking(FEATURE_COLLECTIONS).length === 0 && clock.monotonicMs() < this.#waitsUntilMs;
    return isExpected && !peers.isClosed ? sleep(clock, POLL_MS) : undefined;
  }

  #updateWaitDeadline(): void {
    const { clock, ring } = this.#deps;
    const { length } = membersWithoutCollectionSupport(ring.topology, this.#deps);
    if (length < this.#lackingCount) this.#waitsUntilMs = clock.monotonicMs() + WAIT_MS;
    this.#lackingCount = length;
  }

  #round(): void {
    const { changes, clock, ring } = this.#deps;
    if (ring.topology.allowsCollections === true) return;
    this.#updateWaitDeadline();
    // A new ring allows collections in the change that hands the topology over to the voters (`topology-editor.ts`).
    if (this.#isProposing || !usesTopologyVoting(ring.topology) || !changes.isLeading || !this.#isDue(ring.topology))
      return;
    this.#isProposing = true;
    const allow = (now: Topology): Topology | undefined =>
      this.#isDue(now) ? withNextEpoch(now, { allowsCollections: true }) : undefined;
    void runInBackground(
      clock,
      changes.propose(allow, clock.monotonicMs() + PROPOSE_MS).finally(() => {
        this.#isProposing = false;
      }),
    );
  }

  #isDue(topology: Topology): boolean {
    if (topology.allowsCollections === true) return false;
    if (this.#ignoresAbsent) return this.#deps.peers.knownFeatures.lacking(FEATURE_COLLECTIONS).length === 0;
    return membersWithoutCollectionSupport(topology, this.#deps).length === 0;
  }
}
