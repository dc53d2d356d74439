/**
 * A cluster in virtual time: members with simulated disks and skewed clocks, and a network between them. Every topology
 * that a member uses is checked against those of the others.
 */
import { asciiBytes } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { leavingMemberOf, unfinishedMemberChanges } from '@torc/cluster/moves/unfinished-member-changes';
import { withUnshardedPlacementClass } from '@torc/cluster/layout/unsharded-class';
import { replicaEditsOf } from '@torc/cluster/placement/moves';
import { planReplicas } from '@torc/cluster/placement/plan';
import { withShardingLayout } from '@torc/cluster/topology/database-layout';
import {
  addMember,
  bootstrap,
  changeMember,
  pickOddNumberOfVoters,
  type NewMember,
} from '@torc/cluster/topology/edits';
import { changeReplicas } from '@torc/cluster/topology/replica-edits';
import { GROWTH_LABEL } from '@torc/cluster/layout/growth-label';
import {
  MIN_FORMAT_FOR_TOPOLOGY_VOTING,
  type Bucket,
  memberOf,
  type PlacementClass,
  type Topology,
} from '@torc/cluster/topology/topology';
import { withFormats } from '@torc/cluster/format-upgrades';
import { DEFAULT_TREE_SIZE_LIMITS, TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '@torc/collections/pages/tree-size-limits';
import { DEFAULT_HINT_POLICY, type HintPolicy } from '@torc/ring/hints/hint-policy';
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from '@torc/node/options';
import { Partitions } from '@torc/ring/replication/partitions';
import { TopologyEpochChecker } from '../checkers/topology-epochs.ts';
import { SimClock } from '../clock.ts';
import { SimulatedCrash } from '../crash.ts';
import { SimNetwork } from '../network/network.ts';
import { RELIABLE_NETWORK, type NetworkSettings } from '../network/settings.ts';
import type { SimCoverageAndFaultProbe } from '../probe.ts';
import type { SimRandom } from '../random.ts';
import { randomEngineOptions } from '../runs/engine-setup.ts';
import { Scheduler } from '../scheduler.ts';
import { IdleTimerCoalescer } from '../idle-timer-coalescer.ts';
import type { DbAndKey } from './buckets.ts';
import { LayoutChecker } from './layout-checker.ts';
import { PlacementChecker } from './placement-checker.ts';
import { type MemberOverrides, SimMember } from './sim-member.ts';
import { Trace } from './trace.ts';

const LARGE_ENGINE_SIZES = {
  segmentBytes: 16_384,
  memoryBytes: 262_144,
  memtableBytes: 32_768,
  logBytes: 65_536,
  tableBytes: 16_384,
};

const SCALED_SIZES = ['segmentBytes', 'memoryBytes', 'memtableBytes', 'logBytes', 'tableBytes'] as const;

export interface ClusterWorldOptions {
  readonly random: SimRandom;
  readonly probe: SimCoverageAndFaultProbe;
  readonly topology: Topology;
  /** Maximum error of a wall clock, in ms. */
  readonly skewMs?: number;
  /** Called with each line of the trace as it is produced. */
  readonly print?: ((line: string) => void) | undefined;
  /**
   * The fraction of members, from 0 to 1, whose storage engine gets larger memtables and tables than the simulation's
   * tiny default sizes.
   */
  readonly roomyShare?: number;
  /** Whether collections have tiny pages, so that a few dozen elements make a deep tree. */
  readonly hasTinyPages?: boolean | undefined;
  /** Multiplies the sizes of memtables, logs and tables, for a workload that writes more bytes. Default: 1. */
  readonly engineScale?: number;
  readonly settings?: NetworkSettings;
  readonly hintPolicy?: Partial<HintPolicy>;
  readonly spareAfterMs?: number | undefined;
  /** Partitions are split until there are at least this many per member. If omitted, they are never split. */
  readonly partitionsPerMember?: number | undefined;
  /** Whether timers may fire late while the ring is idle (see `IdleTimerCoalescer`). */
  readonly hasSlack?: boolean;
  /** How long a node keeps running after it learns of its removal. */
  readonly lingersMs?: number;
  /** The default levels that every member's flags choose. */
  readonly levels?: NodeOptions['levels'];
  readonly overrides?: MemberOverrides;
  reportViolation(what: string): void;
}

interface WaitOptions {
  readonly withinMs?: number | undefined;
  readonly stepMs?: number;
}

export class ClusterWorld {
  readonly scheduler: Scheduler = new Scheduler();
  readonly slack: IdleTimerCoalescer = new IdleTimerCoalescer(this.scheduler);
  readonly trace: Trace;
  readonly network: SimNetwork;
  /** The ring's members, including those that have been removed from the topology but have not stopped yet. */
  readonly members: SimMember[];
  /** Members that were removed and have stopped. */
  readonly departed: SimMember[] = [];
  /** The last time a node joined or left. */
  changedAtMs: number = Number.NEGATIVE_INFINITY;
  readonly placements: PlacementChecker;
  readonly layouts: LayoutChecker;
  /** The clients' clock, which belongs to no node. */
  readonly clock: SimClock;
  readonly #options: ClusterWorldOptions;
  readonly #topology: Topology;
  readonly epochs: TopologyEpochChecker;
  /** The newest topology that any member has used. */
  #newest: Topology;
  /** The numeric ids of the nodes that were removed as dead. */
  readonly #removedAsDead = new Set<number>();
  readonly #retiring = new Set<SimMember>();

  constructor(options: ClusterWorldOptions) {
    const { random, topology, print, settings = RELIABLE_NETWORK } = options;
    this.#options = options;
    this.#topology = topology;
    this.#newest = topology;
    this.epochs = new TopologyEpochChecker((what) => options.reportViolation(what));
    this.trace = new Trace(() => this.scheduler.nowMs(), print);
    this.clock = new SimClock(this.scheduler);
    this.network = new SimNetwork(
      {
        scheduler: this.scheduler,
        random: random.fork('network'),
        trace: this.trace,
      },
      settings,
    );
    this.placements = new PlacementChecker(topology, {
      members: () => this.members,
      nowMs: () => this.scheduler.nowMs(),
      reportViolation: (what) => options.reportViolation(what),
    });
    this.layouts = new LayoutChecker(topology, (what) => options.reportViolation(what));
    this.members = topology.members.map(({ id, actor, host: label, rack, dc }, at, all) => {
      // Faults address a member by its machine, so members that share a host label still get one each.
      const host = all.findIndex((one) => one.host === label) === at ? label : `m${actor}`;
      this.network.addHost({ name: host, rack, dc });
      return this.#member({ id, actor, host, rack, dc }, random.fork(`member ${id}`), topology);
    });
  }

  /** The newest topology that any member has used. */
  get topology(): Topology {
    return this.#newest;
  }

  get hasCorruptedMember(): boolean {
    return [...this.members, ...this.departed].some(({ isCorrupted }) => isCorrupted);
  }

  /** Starts every member except those in `absent`, and gives them time to connect. */
  async start(absent: readonly string[] = []): Promise<void> {
    await this.settle(Promise.all(this.members.filter(({ id }) => !absent.includes(id)).map((one) => one.start())));
    await this.pass(500);
  }

  /**
   * Advances time until `work` settles. A `SimulatedCrash` thrown from a scheduled event only ends its own node, so it
   * is ignored.
   */
  async settle<T>(work: Promise<T>, maxTurns?: number): Promise<T> {
    for (;;) {
      try {
        return await this.scheduler.settle(work, maxTurns);
      } catch (error) {
        if (!(error instanceof SimulatedCrash)) throw error;
      }
    }
  }

  /** Keeps the present members from relaying broken links, so that a cut between two of them causes lag or hints. */
  disableRelays(): void {
    for (const member of this.members) member.usesRelays = false;
  }

  get probe(): SimCoverageAndFaultProbe {
    return this.#options.probe;
  }

  pass(ms: number): Promise<void> {
    return this.settle(this.sleep(ms));
  }

  /** Advances time in steps until the condition holds, and throws if that takes longer than `withinMs`. */
  async until(holds: () => boolean, { withinMs = 60_000, stepMs = 10 }: WaitOptions = {}): Promise<void> {
    for (let waitedMs = 0; !holds(); waitedMs += stepMs) {
      if (waitedMs >= withinMs) throw new Error(`not within ${withinMs} ms: ${holds.toString()}`);
      await this.pass(stepMs);
    }
  }

  /**
   * Resolves after `ms` of simulated time. It does not advance simulated time itself, so some other caller must be
   * running the scheduler.
   */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.setTimer(ms, resolve));
  }

  /** Returns the replicas of a key that count towards quorums, in order of preference. */
  replicasOf({ db, key }: DbAndKey): readonly SimMember[] {
    const partitions = new Partitions(this.topology);
    const partition = partitions.at(db, ringPositionOf(asciiBytes(key), 0, key.length));
    const counted = partition === undefined ? [] : partitions.countedOf(partition);
    return counted.flatMap((actor) => this.members.filter((member) => member.actor === actor));
  }

  /**
   * Stops a node that has been removed from the cluster. If it was removed because it was considered dead, the writes
   * that only it held for hinted handoff are lost.
   */
  async retire(sim: SimMember): Promise<void> {
    if (this.#retiring.has(sim)) return;
    this.#retiring.add(sim);
    await sim.retire();
    if (this.#removedAsDead.has(sim.actor)) sim.lostAtMs = Math.max(sim.lostAtMs, this.scheduler.nowMs());
    this.members.splice(this.members.indexOf(sim), 1);
    this.departed.push(sim);
    this.changedAtMs = this.scheduler.nowMs();
  }

  /**
   * Reacts to a new topology: starts each newly admitted node on its own machine, and stops a node that has learned of
   * its removal.
   */
  #follow(actor: number, topology: Topology): void {
    const { random } = this.#options;
    const sim = this.members.find((member) => member.actor === actor);
    if (sim !== undefined && memberOf(topology, actor) === undefined)
      this.clock.setTimer(this.#options.lingersMs ?? 0, () => void this.retire(sim));
    const last = this.#newest;
    if (topology.epoch <= last.epoch) return;
    this.#newest = topology;
    for (const change of unfinishedMemberChanges(last)) {
      const leaver = leavingMemberOf(last, change)?.actor;
      if (leaver === undefined || memberOf(topology, leaver) !== undefined) continue;
      this.#options.probe.reached(change.isDead ? 'members: removed as dead' : 'members: left');
      if (change.isDead) this.#removedAsDead.add(leaver);
      this.changedAtMs = this.scheduler.nowMs();
    }
    for (const { id, actor: next, rack, dc } of topology.members.filter((one) => one.actor >= last.nextActor)) {
      const place = { id, actor: next, host: `m${next}`, rack, dc };
      this.network.addHost({ name: place.host, rack, dc });
      const joiner = this.#member(place, random.fork(`actor ${next}`), topology);
      this.members.push(joiner);
      this.#options.probe.reached('members: joined');
      this.changedAtMs = this.scheduler.nowMs();
      this.clock.setTimer(random.fork(`start ${next}`).below(200), () => void joiner.start());
    }
  }

  #member(
    place: Pick<SimMember, 'id' | 'actor' | 'host' | 'rack' | 'dc'>,
    random: SimRandom,
    first: Topology,
  ): SimMember {
    const { probe, skewMs = 0, levels, overrides = {} } = this.#options;
    // Engines with tiny memtables flush and compact constantly, which is slow to simulate. Some members therefore get
    // larger memtables and tables. Member 1 always keeps the tiny sizes.
    const sizes =
      place.actor > 1 && random.fork('sizes').chance(this.#options.roomyShare ?? 0) ? LARGE_ENGINE_SIZES : {};
    const engine = { ...randomEngineOptions(random.fork('engine')), ...sizes, scrubBytesPerSecond: 0 };
    for (const size of SCALED_SIZES) engine[size] *= this.#options.engineScale ?? 1;
    const treeSizes = this.#options.hasTinyPages === true ? TINY_TREE_SIZE_LIMITS_FOR_TESTS : DEFAULT_TREE_SIZE_LIMITS;
    return new SimMember({
      ...place,
      scheduler: this.scheduler,
      slack: this.#options.hasSlack === true ? this.slack : undefined,
      network: this.network,
      random,
      probe,
      options: {
        ...DEFAULT_NODE_OPTIONS,
        engine,
        treeSizes,
        levels,
        buckets: this.#topology.buckets,
        ...overrides.node,
      },
      overrides,
      skewMs: Math.floor((random.fraction() * 2 - 1) * skewMs),
      rate: skewMs === 0 ? 1 : 1 + (random.fraction() - 0.5) * 0.001,
      topology: first,
      hintPolicy: { ...DEFAULT_HINT_POLICY, ...this.#options.hintPolicy },
      spareAfterMs: this.#options.spareAfterMs,
      partitionsPerMember: this.#options.partitionsPerMember ?? 0,
      adopted: (topology) => {
        if (!this.epochs.used(place.id, topology)) return;
        this.placements.checkTopology(topology);
        this.layouts.checkTopology(topology);
        this.#follow(place.actor, topology);
      },
      reportViolation: (what) => this.#options.reportViolation(what),
      note: (text) => this.trace.note(text),
    });
  }
}

export interface ClusterShape {
  readonly members: readonly NewMember[];
  readonly partitionBits: number;
  readonly classes: readonly PlacementClass[];
  readonly buckets: readonly Bucket[];
  /**
   * Number of members that vote on topology changes. The first members in the list are chosen. Default: as many as in a
   * real cluster.
   */
  readonly voters?: number | undefined;
  /**
   * The protocol whose formats the ring has agreed on. With `oldest`, one fixed member decides changes instead of the
   * voters. With `voting`, it has no formats but that. Default: all formats.
   */
  readonly formats?: number | 'oldest' | 'voting' | undefined;
  /** The numbers of the unsharded databases. Default: none. */
  readonly unsharded?: readonly number[] | undefined;
  /** Whether to write `GROWTH_LABEL`, as a default ring does. Database 0 must then be among `unsharded`. */
  readonly hasGrowthLabel?: boolean | undefined;
}

/**
 * Builds the topology for a cluster of the given shape, with all members active and all replicas placed and complete.
 */
export function buildInitialTopology(shape: ClusterShape): Topology {
  const { members, partitionBits, classes, buckets, formats, unsharded = [] } = shape;
  const formatNumber = formats === 'oldest' ? 1 : MIN_FORMAT_FOR_TOPOLOGY_VOTING;
  const [first, ...others] = members as readonly [NewMember, ...NewMember[]];
  let topology = bootstrap({ clusterId: 'sim', formatNumber, partitionBits, member: first, classes, buckets });
  for (const member of others) {
    const actor = topology.nextActor;
    topology = changeMember(addMember(topology, member), actor, { state: 'active' });
  }
  const voters = pickOddNumberOfVoters(topology.members.slice(0, shape.voters).map(({ actor }) => actor));
  topology = changeReplicas({ ...topology, voters }, replicaEditsOf(topology, planReplicas(topology)));
  if (unsharded.length > 0) {
    const labelled = shape.hasGrowthLabel === true && { labels: [GROWTH_LABEL] };
    const placed = { ...withUnshardedPlacementClass(topology), allowsCollections: true as const, ...labelled };
    topology = withShardingLayout(placed, unsharded, 'unsharded');
  }
  return typeof formats === 'string' ? topology : withFormats(topology, formats);
}
