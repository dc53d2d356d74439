/**
 * Has the voters allow the stored forms that release 0.3 would ignore or misread, such as intents. That is format
 * number 8 of the topology (`docs/internals/formats/topology.md`).
 *
 * 1. No member writes such a form until its topology allows it.
 * 2. Only a command that would use one asks for the change, or the sharding of a database that has recorded a command
 *    across slots, or a member that stored such forms as a standalone node. Other rings can still return to an earlier
 *    release.
 * 3. The change needs every member to have announced the feature, and is never undone. From then on, `Peers` refuses
 *    connections with nodes that lack the feature.
 */
import { FEATURE_TRANSACTIONS } from '@torc/base/ports/transport';
import { withNextEpoch } from '@torc/cluster/topology/edits';
import { type Member, type Topology, usesTopologyVoting } from '@torc/cluster/topology/topology';
import { allowsTransactions, withTransactions } from '@torc/cluster/transactions/topology-format';
import { runInBackground } from '@torc/storage/background-errors';
import { FORMAT_VERSION_OF_RELEASE_0_4 } from '@torc/storage/commit-log/frame';
import type { Engine } from '@torc/storage/engine';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { FormatGate, FormatGatePolicy } from '../store/format-gate.ts';
import { sleep } from '../time/sleep.ts';
import type { GossipHost } from './gossip-host.ts';
import type { TopologyChangeProposer } from './topology-change-proposer.ts';

const PROPOSE_MS = 2000;
/** Within one data centre, an attempt that succeeds takes far less than this. */
const SHORT_WAIT_MS = 200;
/** A rewrite of a large value takes about this long itself, and would delay the attempt further. */
const WAIT_MS_PER_BYTE = 50 / (1024 * 1024);
/** After a failed attempt, commands that can use an older form make no other one for this long. */
const RETRY_MS = 5000;

export interface DataFormatUpgradeDeps extends PickNodeDependencies<'clock' | 'probe' | 'ring' | 'peers'> {
  readonly changes: TopologyChangeProposer;
  readonly gossip: Pick<GossipHost, 'statusOf'>;
  /** Whether replicas may move, which the new format allows too. */
  mayMoveReplicas(): Promise<boolean>;
}

export class DataFormatUpgrade implements FormatGatePolicy {
  readonly #deps: DataFormatUpgradeDeps;
  #attempt: Promise<void> | undefined;
  #attemptBeganMs = 0;
  /** The wait that commands share during the current attempt, and the bytes that they would otherwise rewrite. */
  #shortWait: Promise<void> | undefined;
  #waitingBytes = 0;
  #retriesAtMs = 0;

  constructor(deps: DataFormatUpgradeDeps) {
    this.#deps = deps;
  }

  /** Closes the gate until the topology allows the new forms. */
  guard(gate: FormatGate, engine: Pick<Engine, 'formatVersion'>): void {
    gate.policy = this;
    this.#deps.peers.handlers.onRound(() => {
      if (engine.formatVersion >= FORMAT_VERSION_OF_RELEASE_0_4) gate.request();
    });
  }

  get isDone(): boolean {
    return allowsTransactions(this.#deps.ring.topology);
  }

  get #hasWaiters(): boolean {
    return this.#shortWait !== undefined;
  }

  /** The reason why the upgrade has not happened. */
  get obstacle(): string {
    const { peers, ring } = this.#deps;
    const [member] = this.#membersWithoutSupport(ring.topology);
    if (member === undefined) return 'the members have not agreed on it yet: start those that are down, and try again';
    return peers.knownFeatures.lacking(FEATURE_TRANSACTIONS).includes(member.actor)
      ? `member ${member.id} runs an older release: upgrade it`
      : `member ${member.id} is unreachable and may run an older release: start it, or remove it`;
  }

  /** Proposes the upgrade if it is possible now. Concurrent callers share one proposal. */
  attempt(): Promise<void> {
    if (this.#attempt === undefined) this.#attemptBeganMs = this.#deps.clock.monotonicMs();
    return (this.#attempt ??= this.#propose().finally(() => (this.#attempt = undefined)));
  }

  attemptIfPossible(): Promise<void> | undefined {
    const { clock, ring } = this.#deps;
    if (this.#attempt !== undefined) return runInBackground(clock, this.#attempt);
    if (clock.monotonicMs() < this.#retriesAtMs || !this.#isDue(ring.topology)) return undefined;
    const attempt = this.attempt().finally(() => (this.#retriesAtMs = clock.monotonicMs() + RETRY_MS));
    return runInBackground(clock, attempt);
  }

  attemptWithShortWait(rewriteBytes: number): Promise<void> | undefined {
    const attempt = this.attemptIfPossible();
    if (attempt === undefined) return undefined;
    this.#waitingBytes = (this.#hasWaiters ? this.#waitingBytes : 0) + rewriteBytes;
    if (this.#waitLeftMs() > 0) this.#shortWait ??= this.#waitShortly(attempt);
    return this.#shortWait;
  }

  async #waitShortly(attempt: Promise<void>): Promise<void> {
    const current = this.#attempt;
    do await Promise.race([attempt, sleep(this.#deps.clock, Math.max(0, this.#waitLeftMs()))]);
    while (this.#attempt === current && this.#waitLeftMs() > 0);
    this.#shortWait = undefined;
  }

  /** Commands wait for about as long as all their rewrites would take. */
  #waitLeftMs(): number {
    const waitMs = Math.min(SHORT_WAIT_MS + this.#waitingBytes * WAIT_MS_PER_BYTE, PROPOSE_MS);
    return Math.floor(this.#attemptBeganMs + waitMs - this.#deps.clock.monotonicMs());
  }

  /** Adds the upgrade, if it is possible now, to an edit whose format already lets replicas move. */
  includedIn(next: Topology): Topology {
    return this.#isDue(next) ? withTransactions(next) : next;
  }

  async #propose(): Promise<void> {
    const { changes, clock, ring } = this.#deps;
    if (!this.#isDue(ring.topology) || !(await this.#deps.mayMoveReplicas())) return;
    const allow = (now: Topology): Topology | undefined =>
      this.#isDue(now) ? withNextEpoch(withTransactions(now), {}) : undefined;
    await changes.propose(allow, clock.monotonicMs() + PROPOSE_MS);
  }

  #isDue(topology: Topology): boolean {
    if (allowsTransactions(topology) || !usesTopologyVoting(topology)) return false;
    return (
      this.#deps.probe.planted('transactions-ignore-absent-member') ||
      this.#membersWithoutSupport(topology).length === 0
    );
  }

  /** Gossip knows the release of a member that has been down since before this node's start. */
  #membersWithoutSupport({ members }: Topology): Member[] {
    const { gossip, peers, ring } = this.#deps;
    const { knownFeatures } = peers;
    return members.filter(({ actor }) => {
      if (actor === ring.actor || knownFeatures.has(actor, FEATURE_TRANSACTIONS)) return false;
      const { facts } = gossip.statusOf(actor);
      return knownFeatures.lacking(FEATURE_TRANSACTIONS).includes(actor) || !facts || !allowsTransactions(facts);
    });
  }
}
