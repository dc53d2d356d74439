/**
 * Simulates the replication protocol under random interleavings. Each step delivers a message, syncs a disk, advances
 * time, runs a command or injects a fault. The faults are crashes, pauses, lost disks, broken connections, changes of
 * replicas and leadership transfers. At the end all faults are healed, and the run checks three things:
 *
 * 1. Every key's history is linearizable. So no acknowledged write is lost, and no deleted value reappears.
 * 2. The replicas of each partition have the same data.
 * 3. Each partition has a leader that answers requests.
 */
import { assert, InvariantError } from '@torc/base/assert';
import type { ReplicationNoticeToLocalNode } from '@torc/cluster/replication/outbox';
import type { ReplicaConfiguration } from '@torc/cluster/replication/replica';
import { History, type Request } from '../checkers/history.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';
import { SimTombstoneHorizonGossip } from './horizon-gossip.ts';
import { ReplicationRunClients } from './replication-clients.ts';
import type { ReplicationNode } from './replication-node.ts';
import { createReplicationNodes, preloadLegacyLeaderlessWrites } from './ring-nodes.ts';
import { DEFAULT_RUN_OPTIONS, type ReplicationRunOptions } from './run-options.ts';
import { checkReplicationRunFinalState } from './final-state.ts';
import { SimNetworkLinks } from './link.ts';
import { KEY_NAMES_IN_EACH_PARTITION } from './replica-store.ts';

export interface ReplicationRunResult {
  readonly violations: readonly string[];
  /**
   * Counters by name: the number of commands that were answered, and how often each rarely taken code path was reached.
   */
  readonly counts: ReadonlyMap<string, number>;
}

type Wait = Generator<Promise<void> | undefined>;

export class ReplicationRun {
  readonly #options: ReplicationRunOptions & typeof DEFAULT_RUN_OPTIONS;
  readonly #random: SimRandom;
  readonly #probe: SimCoverageAndFaultProbe;
  readonly #history = new History();
  readonly #links: SimNetworkLinks;
  readonly #nodes: ReplicationNode[];
  readonly #placements: ReplicaConfiguration[];
  /** For each partition, the newest version of its replica set under which a leader has started to serve. */
  readonly #served: number[];
  readonly #trace: (line: string) => void;
  readonly #violations: string[] = [];
  readonly #clients: ReplicationRunClients;
  readonly #gossip: SimTombstoneHorizonGossip;
  #nowMs = 1000;
  /** Pending restarts of crashed nodes. */
  readonly #restarting: Promise<void>[] = [];
  /** The node that is cut off from the network (-1 if none), and the time at which it is reconnected. */
  #cut = { node: -1, untilMs: 0 };
  /**
   * The node that lost its disk (-1 if none), and the partitions whose replicas on that node have not been rebuilt yet.
   * Only one disk is lost at a time.
   */
  #lost = { node: -1, partitions: new Set<number>() };

  constructor(options: ReplicationRunOptions) {
    this.#options = { ...DEFAULT_RUN_OPTIONS, ...options };
    const { replicaCount, partitions, planted, seed } = this.#options;
    this.#random = new SimRandom(seed);
    this.#probe = new SimCoverageAndFaultProbe({ random: this.#random.fork('probe'), cruelty: 0.3, planted });
    this.#links = new SimNetworkLinks(this.#random.fork('links'));
    this.#trace = options.trace ?? ((): void => {});
    const replicas = Array.from({ length: replicaCount }, (_, node) => ({ node, counts: true }));
    this.#placements = Array.from({ length: partitions }, (_, at) => ({
      number: 1,
      replicas: [...replicas.slice(at % replicaCount), ...replicas.slice(0, at % replicaCount)],
    }));
    this.#served = this.#placements.map(() => 0);
    this.#nodes = createReplicationNodes(this.#options, this.#random, this.#probe, this.#nowMs);
    this.#gossip = new SimTombstoneHorizonGossip(this.#random.fork('gossip'), this.#nodes, (node) =>
      this.#clients.oldestOf(node),
    );
    this.#clients = new ReplicationRunClients({
      random: this.#random,
      probe: this.#probe,
      history: this.#history,
      nodes: this.#nodes,
      placements: this.#placements,
    });
  }

  run(): ReplicationRunResult {
    for (const wait of this.live()) assert(wait === undefined, 'small stores are synchronous');
    return this.result;
  }

  get result(): ReplicationRunResult {
    return { violations: this.#violations, counts: this.#probe.counts };
  }

  /**
   * Runs the whole simulation as a generator. It yields a promise whenever a store works asynchronously, and the caller
   * must await that promise before resuming.
   */
  *live(): Wait {
    try {
      yield* this.#live();
    } catch (error: unknown) {
      // A real node would crash on a violated invariant. Record it as a violation.
      if (!(error instanceof InvariantError)) throw error;
      this.#violations.push(`invariant violated: ${error.message}`);
    }
  }

  *#live(): Wait {
    const { isOld, powerCuts, steps } = this.#options;
    const random = this.#random;
    if (isOld)
      preloadLegacyLeaderlessWrites(this.#nodes, this.#placements, this.#history, random.fork('earlier'), this.#nowMs);
    for (const node of this.#nodes) {
      this.#sendPlacements(node, !isOld);
      node.sync(this.#nowMs);
    }
    this.#connectAll();
    if (!isOld) yield* this.#quietRounds(80);
    else if (random.chance(0.5)) this.#pause(random.pick(this.#nodes), random.below(1500));
    for (let step = 0; step < steps; step += 1) {
      this.#step();
      yield* this.#restarting.splice(0);
      for (const node of powerCuts > 0 && random.chance(powerCuts) ? this.#nodes : []) {
        this.#restart(node, false);
        yield* this.#restarting.splice(0);
      }
      if (step % 16 === 0) for (const { store } of this.#nodes) yield store.rest?.();
    }
    yield* this.#heal();
  }

  #step(): void {
    const random = this.#random;
    if (random.chance(this.#options.pace)) this.#nowMs += 1 + random.below(3);
    if (this.#cut.untilMs < this.#nowMs) this.#cut = { node: -1, untilMs: 0 };
    const draw = random.fraction();
    const node = random.pick(this.#nodes);
    if (random.chance(0.05) && this.#runs(node)) this.#gossip.announce(node);
    if (draw < 0.5) this.#deliver();
    else if (draw < 0.7) this.#sync(node);
    else if (draw < 0.82) this.#ifRunning(node, () => node.tick(this.#nowMs));
    else if (draw < 0.975) this.#command();
    else if (draw < 0.98) this.#readBack();
    else if (draw < 0.99) this.#connectAll();
    else this.#fault(node);
  }

  #fault(node: ReplicationNode): void {
    const random = this.#random;
    const draw = random.fraction();
    if (draw < 0.2) this.#restart(node, false);
    else if (draw < 0.4) this.#pause(node, 20 + random.below(400));
    else if (draw < 0.55) this.#break(node.node, random.pick(this.#nodes).node);
    else if (draw < 0.65) this.#cutOff();
    else if (draw < 0.75) this.#sendPlacements(node, false);
    else if (draw < 0.88) this.#handOver(node);
    else if (draw < 0.96) this.#move(random.below(this.#placements.length));
    else if (this.#lost.partitions.size === 0 && this.#isSafeToLose()) this.#restart(node, true);
  }

  /**
   * Whether a disk loss may be injected. Every partition needs at least three voting replicas; with fewer, losing one
   * disk loses the majority, and recovery needs an operator.
   */
  #isSafeToLose(): boolean {
    return this.#placements.every(({ replicas }) => replicas.filter(({ counts }) => counts).length >= 3);
  }

  /** Isolates a node, usually a leader, which keeps acting as leader while the others elect a new one. */
  #cutOff(): void {
    const random = this.#random;
    const partition = random.below(this.#placements.length);
    const node = this.#nodes.find(({ leadership }) => leadership.canRun(partition)) ?? random.pick(this.#nodes);
    this.#cut = { node: node.node, untilMs: this.#nowMs + 50 + random.below(600) };
    this.#trace(`${this.#nowMs} n${node.node} is cut off until ${this.#cut.untilMs}`);
  }

  #pause(node: ReplicationNode, forMs: number): void {
    this.#trace(`${this.#nowMs} n${node.node} stands still for ${forMs} ms`);
    node.pausedUntilMs = this.#nowMs + forMs;
  }

  #restart(node: ReplicationNode, isLost: boolean): void {
    this.#trace(`${this.#nowMs} n${node.node} ${isLost ? 'loses its disk' : 'crashes'}`);
    this.#probe.reached(isLost ? 'disks lost' : 'crashes');
    for (const other of this.#nodes) this.#break(node.node, other.node);
    this.#links.forget(node.node);
    const restarting = node.restart(this.#nowMs, isLost);
    node.pausedUntilMs = 0;
    if (isLost) {
      this.#lost = { node: node.node, partitions: new Set() };
      // With its disk, the node has lost the record of its election votes and could vote twice in one term. Prevent
      // that by raising the version of every replica set that it belongs to, which invalidates the earlier terms.
      for (const [partition, placement] of this.#placements.entries()) {
        if (placement.replicas.some((replica) => replica.node === node.node)) {
          this.#placements[partition] = { ...placement, number: placement.number + 1 };
          this.#lost.partitions.add(partition);
        }
      }
    }
    this.#clients.restarted(node, isLost);
    this.#gossip.restarted(node.node);
    if (restarting === undefined) this.#sendPlacements(node, false);
    else this.#restarting.push(restarting.then(() => this.#sendPlacements(node, false)));
  }

  #break(a: number, b: number): void {
    if (a === b || !this.#links.break(a, b)) return;
    for (const node of [a, b]) {
      const { leadership } = this.#nodes[node] as ReplicationNode;
      leadership.disconnected(node === a ? b : a, (this.#nodes[node] as ReplicationNode).ownMs(this.#nowMs));
      this.#flush(this.#nodes[node] as ReplicationNode);
    }
  }

  #connectAll(): void {
    for (const a of this.#nodes) {
      for (const b of this.#nodes) {
        if (a.node >= b.node || this.#links.isConnected(a.node, b.node)) continue;
        this.#links.connect(a.node, b.node);
        a.leadership.connected(b.node);
        b.leadership.connected(a.node);
      }
    }
  }

  /** Tells the node the current replica set of every partition. */
  #sendPlacements(node: ReplicationNode, isNew: boolean): void {
    for (const [partition, placement] of this.#placements.entries())
      node.place(partition, placement, isNew, this.#nowMs);
    this.#flush(node);
  }

  #handOver(node: ReplicationNode): void {
    const partition = this.#random.below(this.#placements.length);
    const { replicas } = this.#placements[partition] as ReplicaConfiguration;
    const successor = this.#random.pick(replicas);
    if (successor.node === node.node || !successor.counts || !node.leadership.canRun(partition)) return;
    this.#trace(`${this.#nowMs} n${node.node} hands p${partition} over to n${successor.node}`);
    this.#probe.reached('handed over');
    this.#ifRunning(node, () => node.leadership.handOver(partition, successor.node));
  }

  /**
   * Adds a replica to the partition, or removes one. A new replica counts towards quorums only after it has caught up.
   * Nothing is changed until the previous change is complete: all replicas count towards quorums, and a leader has
   * served with the current replica set.
   */
  #move(partition: number): void {
    const placement = this.#placements[partition] as ReplicaConfiguration;
    const { number, replicas } = placement;
    if (this.#nodes.length === replicas.length && replicas.every(({ counts }) => counts)) return;
    if ((this.#served[partition] as number) < number || replicas.some(({ counts }) => !counts)) return;
    const spare = this.#nodes.find(({ node }) => !replicas.some((replica) => replica.node === node));
    const isFull = replicas.length > Math.min(3, this.#nodes.length - 1);
    const next = isFull
      ? replicas.toSpliced(this.#random.below(replicas.length), 1)
      : [...replicas, { node: spare?.node ?? 0, counts: false }];
    if (!isFull && spare === undefined) return;
    this.#replace(partition, next);
  }

  #replace(partition: number, replicas: ReplicaConfiguration['replicas']): void {
    const number = (this.#placements[partition] as ReplicaConfiguration).number + 1;
    this.#placements[partition] = { number, replicas };
    this.#probe.reached('replicas changed');
    this.#trace(
      `${this.#nowMs} p${partition} is at ${replicas.map(({ node, counts }) => (counts ? node : `(${node})`)).join()}`,
    );
  }

  #command(): void {
    const random = this.#random;
    if (random.chance(0.12)) {
      const written = random.below(this.#placements.length);
      const asked = this.#clients.writeHint(written, (node) => this.#runs(node), this.#nowMs);
      return asked === undefined ? undefined : this.#flush(asked);
    }
    const leadersOf = (partition: number): ReplicationNode[] =>
      this.#nodes.filter((node) => this.#runs(node) && node.leadership.canRun(partition));
    const contested = [...this.#placements.keys()].filter((partition) => leadersOf(partition).length > 1);
    const partition = contested.length > 0 ? random.pick(contested) : random.below(this.#placements.length);
    const leaders = leadersOf(partition);
    if (leaders.length === 0 || random.chance(this.#cut.node < 0 ? 0.1 : 0.4)) {
      // Simulate a client that cannot reach the leader and tries another replica, which may trigger an election.
      return this.#suspect(partition);
    }
    if (leaders.length > 1) this.#probe.reached('two leaders');
    const leader = random.pick(leaders);
    if (random.chance(0.25) && this.#clients.sendAgain(leader, partition, this.#nowMs)) return this.#flush(leader);
    this.#ask(leader, partition, random.pick(KEY_NAMES_IN_EACH_PARTITION), this.#clients.request(), random.chance(0.3));
  }

  #ask(leader: ReplicationNode, partition: number, key: string, request: Request, isStrict: boolean): number {
    const operation = this.#clients.ask(leader, { partition, key, request, isStrict }, this.#nowMs);
    // Usually end the event-loop turn after one command, but sometimes batch several commands in one turn.
    if (this.#random.chance(0.7)) this.#flush(leader);
    return operation;
  }

  #readBack(): void {
    const wrong = this.#clients.checkReadYourWrites();
    if (wrong !== undefined) this.#violations.push(wrong);
  }

  #suspect(partition: number): void {
    const node = this.#random.pick(this.#nodes);
    this.#ifRunning(node, () => node.leadership.suspect(partition, node.ownMs(this.#nowMs)));
  }

  #deliver(): void {
    const next = this.#links.take(({ from, to }) => {
      return from !== this.#cut.node && to !== this.#cut.node && this.#runs(this.#nodes[to] as ReplicationNode);
    });
    if (next === undefined) return;
    const { pipe, message } = next;
    const node = this.#nodes[pipe.to] as ReplicationNode;
    node.receive(pipe.from, message, this.#nowMs);
    this.#flush(node);
  }

  /**
   * Has the node's replication protocol write its pending state, and then syncs the node's disk. Data changes and their
   * positions in the replication log then become durable together.
   */
  #sync(node: ReplicationNode): void {
    this.#ifRunning(node, () => this.#flush(node));
    this.#ifRunning(node, () => node.sync(this.#nowMs));
  }

  #isLed(partition: number): boolean {
    return this.#nodes.some((node) => node.leadership.canRun(partition));
  }

  #runs(node: ReplicationNode): boolean {
    return node.pausedUntilMs <= this.#nowMs;
  }

  #ifRunning(node: ReplicationNode, act: () => void): void {
    if (!this.#runs(node)) return;
    act();
    this.#flush(node);
  }

  #flush(node: ReplicationNode): void {
    const { sent, notices, ended } = node.flush(this.#nowMs);
    this.#clients.end(ended, this.#nowMs);
    for (const { to, message } of sent) this.#links.send(node.node, to, message);
    for (const notice of notices) this.#note(node, notice);
  }

  #note(node: ReplicationNode, notice: ReplicationNoticeToLocalNode): void {
    if (notice.type === 'committed') this.#probe.reached('answered');
    if (notice.type === 'serves') {
      const { partition, term } = notice;
      this.#probe.reached('terms');
      this.#trace(`${this.#nowMs} n${node.node} leads p${partition} in ${term.placement}.${term.count}`);
      this.#served[partition] = Math.max(this.#served[partition] as number, term.placement);
    }
    if (notice.type === 'caught-up') {
      const { partition, node: follower } = notice;
      const { number, replicas } = this.#placements[partition] as ReplicaConfiguration;
      if (this.#lost.node === follower) this.#lost.partitions.delete(partition);
      const isAdded = replicas.some((replica) => replica.node === follower && !replica.counts);
      if (isAdded && this.#served[partition] === number) {
        const counted = replicas.map((replica) => ({ ...replica, counts: true }));
        this.#replace(partition, counted);
      }
    }
    if (notice.type === 'placement' && this.#random.chance(0.5)) {
      this.#sendPlacements(node, false);
      this.#sendPlacements(this.#nodes[notice.node] as ReplicationNode, false);
    }
  }

  /**
   * Ends all faults, waits until leaders are elected and followers have caught up, and then reads every key once more.
   */
  *#heal(): Wait {
    this.#cut = { node: -1, untilMs: 0 };
    for (const node of this.#nodes) node.pausedUntilMs = 0;
    for (const node of this.#nodes) this.#sendPlacements(node, false);
    yield* this.#quietRounds(100);
    // Keep advancing time until every partition has a leader. This can take seconds, because failed elections increase
    // the election backoff.
    for (let n = 0; n < 20 && !this.#placements.every((_, at) => this.#isLed(at)); n += 1)
      yield* this.#quietRounds(100);
    yield* this.#quietRounds(100);
    const asked = new Map<number, string>();
    for (const partition of this.#placements.keys()) {
      const leader = this.#nodes.find((node) => node.leadership.canRun(partition));
      if (leader === undefined)
        this.#violations.push(`partition ${partition} has no leader after everything was healed`);
      else
        for (const key of KEY_NAMES_IN_EACH_PARTITION)
          asked.set(this.#ask(leader, partition, key, { kind: 'read' }, true), `${partition}/${key}`);
    }
    yield* this.#quietRounds(40);
    const [nodes, placements] = [this.#nodes, this.#placements];
    this.#violations.push(...checkReplicationRunFinalState({ nodes, placements, asked, history: this.#history }));
    this.#violations.push(...this.#clients.checkHintsSurvived());
  }

  *#quietRounds(count: number): Wait {
    for (let round = 0; round < count; round += 1) {
      this.#quietRound();
      for (const { store } of this.#nodes) yield store.rest?.();
    }
  }

  #quietRound(): void {
    this.#nowMs += 4;
    this.#connectAll();
    for (const node of this.#nodes) this.#ifRunning(node, () => node.tick(this.#nowMs));
    for (const partition of this.#placements.keys()) {
      // Trigger an election for a partition without a leader. In a real cluster, a node would do this when a client's
      // command finds no leader.
      if (!this.#isLed(partition)) this.#suspect(partition);
    }
    for (const node of this.#nodes) this.#gossip.announce(node);
    for (let message = 0; message < 60; message += 1) this.#deliver();
    for (const node of this.#nodes) this.#sync(node);
  }
}
