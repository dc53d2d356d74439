/**
 * Connects the election of Sentinel's master (`@torc/cluster/sentinel/master-election`) to the peers and the topology.
 *
 * A report is sent until the peer has confirmed it on the current connection. A stable ring sends nothing.
 */
import { assert } from '@torc/base/assert';
import { mayBeFencedBy } from '@torc/cluster/quorum/possible-fence';
import { isMajority, oneVoteEach, smallestMajorityOf, type VoteCounts } from '@torc/cluster/quorum/ring-majority';
import { type Fitness, MasterElection, type MasterReport, NO_ACTOR } from '@torc/cluster/sentinel/master-election';
import { lastResortLeadersOf } from '@torc/cluster/topology/out-of-service';
import { memberOf } from '@torc/cluster/topology/topology';
import type { MasterReportMessage } from '@torc/wire/peer/sentinel-messages';
import type { SlowMembers } from '@torc/ring/membership/slow-members';
import type { Router } from '@torc/ring/routing/router';
import type { PickNodeDependencies } from '@torc/ring/shared-parts';
import { SentinelClients } from './sentinel-clients.ts';

const REPLY_MS = 2000;
const LAST_POSITION = 2 ** 32 - 1;

interface SentinelMasterDeps extends PickNodeDependencies<'clock' | 'peers' | 'probe' | 'ring'> {
  readonly router: Pick<Router, 'leaderOf' | 'partitionAt'>;
  readonly slowMembers: Pick<SlowMembers, 'verdictOf'>;
  readonly bootId: number;
}

export class SentinelMaster {
  readonly clients: SentinelClients;
  readonly #deps: SentinelMasterDeps;
  readonly #election: MasterElection;
  readonly #ignoresReplicas: boolean;
  /** For each peer, the report that it has confirmed, or that is on its way. */
  readonly #sent = new Map<number, MasterReport>();
  #reachable: ReadonlySet<number> = new Set();
  #mayOthersElect = false;
  /** Present while this node accepts clients. */
  #onChange: (() => void) | undefined;

  constructor(deps: SentinelMasterDeps) {
    const { handlers } = deps.peers;
    this.#deps = deps;
    this.clients = new SentinelClients(deps);
    this.#ignoresReplicas = deps.probe.planted('ring-majority-ignores-replicas');
    this.#election = new MasterElection(deps.ring.actor);
    handlers.onRequest('report-master', (from, request) => {
      this.#update({ from, message: request });
      return { kind: 'master-reported', bootId: deps.bootId, ...this.#election.report };
    });
    handlers.on('lost', (peer) => {
      this.#sent.delete(peer);
      this.#update();
    });
    handlers.on('reached', () => this.#update());
    handlers.onRound(() => this.#update());
  }

  /** The last agreed master, or `NO_ACTOR` if this node has heard of none since its start. */
  get actor(): number {
    return this.#election.report.master;
  }

  get epoch(): number {
    return this.#election.report.epoch;
  }

  get hasMajority(): boolean {
    return this.#election.hasMajority;
  }

  /**
   * Whether the members that this node cannot reach are enough to elect a master, if necessary after a fence. In an
   * even split of a single data centre they are not.
   */
  get mayOthersElect(): boolean {
    return this.#mayOthersElect;
  }

  /** The fewest members that can elect a master. */
  get quorum(): number {
    return smallestMajorityOf(this.#votes());
  }

  /** All members, the preferred master first. The replicas of slot 0 come first, because they can lead database 0. */
  get members(): number[] {
    return [...new Set([...this.#replicas(), ...this.#deps.ring.topology.members.map(({ actor }) => actor)])];
  }

  /** The master that this node would choose by itself: the leader of database 0, or the first member in service. */
  get localChoice(): number {
    const candidates = [this.#leader(), ...this.members].filter((actor) => this.#reachable.has(actor));
    return candidates.find((actor) => this.#fitnessInTopology(actor) !== 'maintenance') ?? candidates[0] ?? NO_ACTOR;
  }

  isReachable(actor: number): boolean {
    return this.#reachable.has(actor);
  }

  fitnessOf(actor: number): Fitness {
    if (!this.hasMajority || !this.#reachable.has(actor)) return 'unavailable';
    return this.#election.reportOf(actor)?.fitness ?? this.#fitnessInTopology(actor);
  }

  /**
   * Call when the node accepts clients, so that it can be elected. `onChange` is called whenever `actor`,
   * `hasMajority` or `mayOthersElect` changes.
   */
  start(onChange: () => void): void {
    this.#onChange = onChange;
    this.#update();
  }

  /** Call when the node stops accepting clients. If it is the master, it is replaced before its process ends. */
  resign(): void {
    this.#onChange = undefined;
    this.#update();
  }

  #update(received?: { readonly from: number; readonly message: MasterReportMessage }): void {
    const { clock, peers, ring } = this.#deps;
    if (peers.isClosed) return;
    const { actor: previous, hasMajority: hadMajority, mayOthersElect: couldOthersElect, members } = this;
    const election = this.#election;
    const previousEpoch = this.epoch;
    if (received !== undefined) election.receive(received.from, received.message.bootId, received.message);
    // The failure detector alone is not enough: after a start, it takes all peers to be up.
    const isKnown = (peer: number): boolean => election.reportOf(peer) !== undefined;
    const isReachable = (actor: number): boolean => actor === ring.actor || (isKnown(actor) && !peers.isDown(actor));
    const reachable = new Set(ring.self === undefined ? [] : members.filter(isReachable));
    this.#reachable = reachable;
    const fitness = this.#onChange === undefined ? 'unavailable' : this.#fitnessInTopology(ring.actor);
    const votes = this.#votes();
    const unreachable = new Set(members.filter((actor) => !reachable.has(actor)));
    this.#mayOthersElect =
      isMajority(votes, (actor) => unreachable.has(actor)) ||
      mayBeFencedBy(ring.topology, unreachable, ring.votesByReplicas);
    election.update({ members, votes, reachable, fitness, wallMs: clock.wallMs() });
    assert(this.epoch >= previousEpoch, 'a member never returns to an earlier master');
    for (const peer of members) this.#sendReport(peer);
    if (this.actor !== previous || this.hasMajority !== hadMajority || this.#mayOthersElect !== couldOthersElect)
      this.#onChange?.();
  }

  #votes(): VoteCounts {
    return this.#ignoresReplicas ? oneVoteEach(this.members) : this.#deps.ring.votesByReplicas;
  }

  #sendReport(peer: number): void {
    const { bootId, clock, peers } = this.#deps;
    const { report } = this.#election;
    if (this.#sent.get(peer) === report || !peers.isConnected(peer)) return;
    this.#sent.set(peer, report);
    peers.request(peer, { kind: 'report-master', bootId, ...report }, clock.monotonicMs() + REPLY_MS, (reply) => {
      if (typeof reply !== 'string' && reply.kind === 'master-reported') this.#update({ from: peer, message: reply });
      else if (this.#sent.get(peer) === report) this.#sent.delete(peer);
    });
  }

  #fitnessInTopology(actor: number): Fitness {
    const { clock, ring, slowMembers } = this.#deps;
    if (slowMembers.verdictOf(actor) !== undefined) return 'maintenance';
    const isLastResort = lastResortLeadersOf(ring.topology, clock.wallMs()).has(actor);
    if (isLastResort || memberOf(ring.topology, actor)?.state !== 'active') return 'maintenance';
    return this.#onlyPartition() === undefined || this.#replicas().includes(actor) ? 'in-service' : 'forwarding';
  }

  #replicas(): number[] {
    return this.#deps.ring.locateAt(0, 0)?.placement.replicas.map(({ actor }) => actor) ?? [];
  }

  /** The partition of database 0, if that is unsharded. */
  #onlyPartition(): number | undefined {
    const { router } = this.#deps;
    const partition = router.partitionAt(0, 0);
    return partition === router.partitionAt(0, LAST_POSITION) ? partition : undefined;
  }

  /** The leader of that partition. A node without a replica may have an outdated guess, and does not use it. */
  #leader(): number {
    const { ring, router } = this.#deps;
    const partition = this.#onlyPartition();
    if (partition === undefined || !this.#replicas().includes(ring.actor)) return NO_ACTOR;
    return router.leaderOf(partition) ?? NO_ACTOR;
  }
}
