/**
 * Keeps collections away from releases that cannot store them (`docs/internals/formats/topology.md`).
 *
 * 1. A member creates no collection until its topology allows collections.
 * 2. The voters allow them once every member has announced the feature. That is never undone.
 * 3. From then on, `Peers` refuses connections with nodes that lack the feature, and older releases cannot decode the
 *    topology.
 */
import { COLLECTIONS } from '@torc/base/ports/transport';
import { edited } from '@torc/cluster/topology/edits';
import { isAgreed, type Member, type Topology } from '@torc/cluster/topology/topology';
import { runAside } from '@torc/storage/run-aside';
import type { Needs } from '../shared-parts.ts';
import type { CollectionGate, GateKeeper } from '../store/collections/collection-gate.ts';
import { sleep } from '../time/sleep.ts';
import type { TopologyChanges } from './topology-changes.ts';

const PROPOSE_MS = 5000;
/**
 * How long commands wait for the voters' decision, after this node has started or a member has announced the feature.
 */
const WAIT_MS = 2000;
const POLL_MS = 20;

export interface CollectionsUpgradeParts extends Needs<'clock' | 'probe' | 'ring' | 'peers'> {
  readonly changes: TopologyChanges;
}

/** Returns the members that are not known to support collections, including those that have not connected yet. */
export function unannouncedMembers({ members }: Topology, { peers, ring }: Needs<'ring' | 'peers'>): Member[] {
  return members.filter(({ actor }) => actor !== ring.actor && !peers.knownFeatures.has(actor, COLLECTIONS));
}

export class CollectionsUpgrade implements GateKeeper {
  readonly #parts: CollectionsUpgradeParts;
  readonly #ignoresAbsent: boolean;
  #unannounced = Number.POSITIVE_INFINITY;
  #waitsUntilMs = 0;
  #isProposing = false;

  constructor(parts: CollectionsUpgradeParts) {
    this.#parts = parts;
    this.#ignoresAbsent = parts.probe.planted('collections-ignore-absent-member');
  }

  /** Closes the gate until the topology allows collections. */
  guard(gate: CollectionGate): void {
    const { peers, ring } = this.#parts;
    if (ring.topology.allowsCollections === true) return;
    gate.keeper = this;
    ring.onChange(({ allowsCollections }) => {
      if (allowsCollections === true) gate.keeper = undefined;
    });
    peers.handlers.onRound(() => this.#round());
  }

  get refusal(): string {
    const { peers, ring } = this.#parts;
    const [old] = peers.knownFeatures.lacking(COLLECTIONS);
    const [absent] = unannouncedMembers(ring.topology, this.#parts);
    const head = 'this ring stores only strings so far';
    if (old !== undefined) return `${head}, because member ${ring.nameOf(old)} runs an older release: upgrade it`;
    if (absent === undefined) return `${head}, because its members have not agreed on the upgrade yet: try again`;
    return `${head}, because member ${absent.id} is unreachable and may run an older release: start it, or remove it`;
  }

  wait(): Promise<void> | undefined {
    const { clock, peers } = this.#parts;
    this.#look();
    const isExpected =
      peers.knownFeatures.lacking(COLLECTIONS).length === 0 && clock.monotonicMs() < this.#waitsUntilMs;
    return isExpected && !peers.isClosed ? sleep(clock, POLL_MS) : undefined;
  }

  #look(): void {
    const { clock, ring } = this.#parts;
    const { length } = unannouncedMembers(ring.topology, this.#parts);
    if (length < this.#unannounced) this.#waitsUntilMs = clock.monotonicMs() + WAIT_MS;
    this.#unannounced = length;
  }

  #round(): void {
    const { changes, clock, ring } = this.#parts;
    if (ring.topology.allowsCollections === true) return;
    this.#look();
    // A new ring allows collections in the change that hands the topology over to the voters (`topology-editor.ts`).
    if (this.#isProposing || !isAgreed(ring.topology) || !changes.isLeading || !this.#isDue(ring.topology)) return;
    this.#isProposing = true;
    const allow = (now: Topology): Topology | undefined =>
      this.#isDue(now) ? edited(now, { allowsCollections: true }) : undefined;
    void runAside(
      clock,
      changes.propose(allow, clock.monotonicMs() + PROPOSE_MS).finally(() => {
        this.#isProposing = false;
      }),
    );
  }

  #isDue(topology: Topology): boolean {
    if (topology.allowsCollections === true) return false;
    if (this.#ignoresAbsent) return this.#parts.peers.knownFeatures.lacking(COLLECTIONS).length === 0;
    return unannouncedMembers(topology, this.#parts).length === 0;
  }
}
