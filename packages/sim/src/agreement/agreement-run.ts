/**
 * Simulates the topology agreement protocol in isolation. Members propose competing changes, including changes to the
 * set of voters, while messages are lost, delayed and duplicated, nodes crash, and disks are lost or replaced by old
 * copies. The run checks:
 *
 * 1. Each epoch has exactly one topology.
 * 2. Each term has one leader and one proposal.
 * 3. No change is applied twice. A change that was used or reported as agreed is never lost, unless a majority of the
 *    voters lost it.
 * 4. Progress: after the faults end, every disk becomes trusted again, and a bare majority of voters can agree on a
 *    change.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { decodeReply, decodeRequest, encodeReply, encodeRequest } from '@torc/cluster/agreement/codec';
import type { AgreementReply, AgreementRequest } from '@torc/cluster/agreement/messages';
import { EPOCHS_SKIPPED_AFTER_MAJORITY_LOSS } from '@torc/cluster/agreement/proposer';
import { withNextEpoch, setVoters } from '@torc/cluster/topology/edits';
import type { Topology } from '@torc/cluster/topology/topology';
import { TopologyEpochChecker } from '../checkers/topology-epochs.ts';
import { buildInitialTopology } from '../cluster/cluster-world.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';
import { Scheduler } from '../scheduler.ts';
import { type PersistedVoterState, VoterNode } from './voter-node.ts';

const STEPS = 150;
const WITHIN_MS = 3000;
const SIZES = [1, 2, 3, 3, 3, 4, 5, 5, 7];

export class TopologyConsensusSimulation {
  readonly probe: SimCoverageAndFaultProbe;
  readonly #scheduler = new Scheduler();
  readonly #random: SimRandom;
  readonly #nodes: readonly VoterNode[];
  /** The simulation may wipe the disk of any node except this one. */
  readonly #protectedNode: VoterNode;
  /** Whether the simulation may wipe a node's disk while another node is still recovering from the loss of its disk. */
  readonly #allowsConcurrentLosses: boolean;
  readonly #violations: string[] = [];
  readonly #epochs = new TopologyEpochChecker((what) => this.#violations.push(what));
  readonly #proposals = new Map<string, string>();
  readonly #diskSnapshots = new Map<VoterNode, PersistedVoterState>();
  /**
   * The sequence numbers of the topology changes that the protocol has reported as agreed. Each simulated change adds a
   * database that is identified by the change's number. If that database is later missing from the topology, the change
   * was lost.
   */
  readonly #agreed: number[] = [];
  /** The simulated node processes that have a proposal in progress. A restarted node counts as a new process. */
  readonly #busy = new Set<unknown>();
  #cutOff = new Set<number>();
  #lastChange = 0;
  #isHealed = false;

  constructor(seed: number, planted: readonly PlantedBug[] = []) {
    const random = new SimRandom(seed).fork('agreement run');
    this.#random = random;
    this.probe = new SimCoverageAndFaultProbe({ random: random.fork('probe'), cruelty: 0, planted });
    const first = firstOf(random.pick(SIZES));
    const world = {
      scheduler: this.#scheduler,
      random,
      probe: this.probe,
      first,
      refusals: () => (this.#isHealed ? 0 : 0.02),
      send: this.#send.bind(this),
      used: (actor: number, topology: Topology) => this.#epochs.used(`n${actor}`, topology),
    };
    this.#nodes = first.members.map(({ actor }) => new VoterNode(actor, world));
    this.#protectedNode = random.pick(this.#nodes);
    this.#allowsConcurrentLosses = random.chance(0.4);
  }

  /** Returns the violations found. */
  async run(): Promise<readonly string[]> {
    for (const node of this.#nodes) node.start();
    for (let step = 0; step < STEPS && this.#violations.length === 0; step += 1) {
      this.#step(this.#random.pick(this.#nodes));
      await this.#scheduler.runFor(this.#random.below(this.#random.pick([5, 30, 30, 400])));
    }
    if (this.#violations.length === 0) await this.#heal();
    this.#checkChanges();
    return this.#violations;
  }

  #step(node: VoterNode): void {
    const random = this.#random;
    const draw = random.below(100);
    if (draw < 55) {
      node.start();
      void this.#change(node);
    } else if (draw < 65) {
      for (const one of this.#nodes) one.start();
    } else if (draw < 77) {
      node.crash();
      if (random.chance(0.7)) node.start();
    } else if (draw < 85) {
      this.#cutOff = new Set(random.chance(0.5) ? [] : this.#someActors());
    } else if (draw < 90) {
      // Simulate gossip: unless `node` is partitioned from the others, it receives the topology of a randomly chosen
      // node.
      if (!this.#cutOff.has(node.actor)) void node.incarnation?.host.adopt(random.pick(this.#nodes).disk.topology);
    } else if (draw < 93) {
      this.#diskSnapshots.set(node, node.disk);
    } else if (
      node !== this.#protectedNode &&
      (this.#allowsConcurrentLosses || this.#nodes.every(({ mayHaveLostVotes }) => !mayHaveLostVotes))
    ) {
      node.replaceDisk(random.chance(0.5) ? this.#diskSnapshots.get(node) : undefined);
      node.start();
    }
  }

  #someActors(): number[] {
    return this.#nodes.filter(() => this.#random.chance(0.5)).map(({ actor }) => actor);
  }

  async #change(node: VoterNode): Promise<boolean> {
    const { incarnation } = node;
    if (incarnation === undefined || this.#busy.has(incarnation)) return false;
    this.#busy.add(incarnation);
    this.#lastChange += 1;
    const db = this.#lastChange;
    const voters = !this.#isHealed && this.#random.chance(0.1) ? this.#someActors().slice(0, 5) : [];
    const isAgreed = await incarnation.proposer.propose((now) => {
      if (now.buckets.some((bucket) => bucket.db === db)) {
        this.#violations.push(`change ${db} was applied twice`);
        return undefined;
      }
      const buckets = [...now.buckets, { name: `b${db}`, db, conflict: 'latest', placementClass: 'main' } as const];
      const next = withNextEpoch(now, { buckets: buckets.sort((a, b) => a.db - b.db) });
      return voters.length === 0 ? next : setVoters(next, voters);
    }, incarnation.clock.monotonicMs() + WITHIN_MS);
    this.#busy.delete(incarnation);
    if (!isAgreed) return false;
    this.probe.reached('agreed');
    this.#agreed.push(db);
    node.mayHaveLostVotes = false;
    return true;
  }

  #send(from: number, to: number, request: AgreementRequest, onReply: (reply: AgreementReply) => void): void {
    const bytes = encodeRequest(request);
    if (request.type === 'propose') {
      const [term, proposal] = [JSON.stringify(request.term), bytes.join()];
      if ((this.#proposals.get(term) ?? proposal) !== proposal) this.#violations.push(`two proposals in term ${term}`);
      this.#proposals.set(term, proposal);
    }
    const arrive = async (): Promise<void> => {
      const reply = await this.#nodes[to - 1]?.incarnation?.voter.serve(from, decodeRequest(bytes));
      if (reply !== undefined) this.#transmit(to, from, () => onReply(decodeReply(encodeReply(reply))));
    };
    this.#transmit(from, to, () => void arrive());
    if (!this.#isHealed && this.#random.chance(0.03)) this.#transmit(from, to, () => void arrive());
  }

  #transmit(from: number, to: number, arrive: () => void): void {
    const random = this.#random;
    const isCruel = !this.#isHealed;
    if (this.#cutOff.has(from) !== this.#cutOff.has(to) || (isCruel && random.chance(0.03))) return;
    this.#scheduler.at(this.#scheduler.nowMs() + random.below(isCruel && random.chance(0.15) ? 300 : 8), arrive);
  }

  async #heal(): Promise<void> {
    const scheduler = this.#scheduler;
    this.#isHealed = true;
    this.#cutOff.clear();
    for (const node of this.#nodes) node.start();
    await scheduler.runUntilIdle();
    for (const node of [...this.#nodes.filter(({ mayHaveLostVotes }) => mayHaveLostVotes), ...this.#nodes]) {
      if (await scheduler.settle(this.#change(node))) continue;
      this.#violations.push(`after healing: a change proposed by n${node.actor} was not agreed`);
      return;
    }
    const { voters } = this.#epochs.topologies.at(-1) as Topology;
    await scheduler.runUntilIdle();
    const left = this.#nodes.filter(({ actor }) => voters.slice(-1 - (voters.length >> 1)).includes(actor));
    for (const node of this.#nodes) if (!left.includes(node)) node.crash();
    if (!(await scheduler.settle(this.#change(this.#random.pick(left))))) {
      this.#violations.push('a majority of the voters failed to agree on a change');
    }
  }

  #checkChanges(): void {
    const { topologies: documents } = this.#epochs;
    const has = ({ buckets }: Topology, db: number): boolean => buckets.some((bucket) => bucket.db === db);
    for (const [at, later] of documents.entries()) {
      const earlier = documents[at - 1];
      if (earlier === undefined || later.epoch - earlier.epoch > EPOCHS_SKIPPED_AFTER_MAJORITY_LOSS / 2) continue;
      const lost = earlier.buckets.find(({ db }) => !has(later, db));
      if (lost !== undefined) this.#violations.push(`epoch ${later.epoch} lacks change ${lost.db} of ${earlier.epoch}`);
    }
    const unused = this.#agreed.find((db) => !documents.some((document) => has(document, db)));
    if (unused !== undefined) this.#violations.push(`change ${unused} was reported as agreed, but is in no topology`);
  }
}

function firstOf(size: number): Topology {
  return buildInitialTopology({
    members: Array.from({ length: size }, (_, n) => ({
      id: `n${n + 1}`,
      host: `h${n}`,
      rack: 'r',
      dc: 'd',
      weight: 1,
    })),
    partitionBits: 0,
    classes: [{ name: 'main', replicaCount: 1, replicaCountByDc: [] }],
    buckets: [],
  });
}
