/**
 * Runs a whole ring according to a plan: members on simulated disks and a simulated network, clients that contend for a
 * few keys, and faults. Then all faults are healed, every key is read once more, and the checkers verify the replies.
 *
 * The result lists the violations found. The same options always produce the same run, trace and hash.
 */
import { InvariantError } from '@torc/base/assert';
import type { Level } from '@torc/base/consistency-level';
import { CodecError } from '@torc/base/errors';
import type { PlantedBug } from '@torc/base/ports/probe';
import { DEFAULT_HINT_POLICY } from '@torc/ring/hints/hint-policy';
import { burstCountOf } from './bursts.ts';
import { CollectionWorkload } from './collections/collection-workload.ts';
import { RELIABLE_NETWORK, UNRELIABLE_NETWORK } from '../network/settings.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';
import { formatDbAndKey } from './buckets.ts';
import { CallLog, FINAL_READ_CLIENT_NAME, type CompletedCall, type OperationCounts } from './call-log.ts';
import { ClusterClient } from './cluster-client.ts';
import { ClusterWorld } from './cluster-world.ts';
import { FinalFaults } from './episodes/final-faults.ts';
import { SettingChanges } from './episodes/setting-changes.ts';
import { EvictionWorkload } from './eviction/eviction-workload.ts';
import type { FaultKind } from './fault-plan.ts';
import { MAX_TURNS } from '../scheduler.ts';
import { FeedWorkload } from './feed/workload.ts';
import { FLUSH_WORLD_OPTIONS, FlushWorkload } from './flush-workload.ts';
import { FaultInjector, type FaultInjectorHost } from './fault-injector.ts';
import { flushAndCompactAllMembers, stopNodesWhosePeersAllLeft, convergenceProblems } from './convergence.ts';
import { SimShardingOperator } from './sharding-operator.ts';
import { checkMixedConsistencyLevels } from './mixed-keys.ts';
import { EPISODE_CPU, OverloadEpisodes } from './overload-episodes.ts';
import { KeyGroupWorkload } from './transactions/key-group-workload.ts';
import { TransactionWorkload } from './transactions/workload.ts';
import { checkWriteDurability, type WriteDurabilityCheckInput } from './write-durability.ts';
import { generatePlan, type GeneratePlanOptions } from './plan-generator.ts';
import { topologyOfPlan } from './plan-topology.ts';
import { type ClientPlan, type ClusterPlan, leaderLevelOf } from './plan.ts';
import { RangeWorkload } from './range-workload.ts';
import { SEARCH_ENGINE_SCALE, SearchWorkload } from './search-workload.ts';
import { checkScan, type ScanResult } from './scans.ts';
import type { SimMember } from './sim-member.ts';
import { SmallDiskWorkload } from './small-disk-workload.ts';
import {
  checkCounterIncrementHistory,
  checkKeyCallsAreLinearizable,
  type RegisterVerdictCounts,
} from './strong-keys.ts';
import { TrackingWorkload } from './tracking/tracking-workload.ts';
import { WatchWorkload } from './watch-workload.ts';

/** Either a plan, or the options from which to generate one. */
export type ClusterRunOptions = (GeneratePlanOptions | { readonly plan: ClusterPlan }) & {
  readonly planted?: readonly PlantedBug[];
  /** Called with each line of the trace as it is produced. */
  readonly print?: (line: string) => void;
};

export interface ClusterRunResult {
  readonly violations: readonly string[];
  readonly nodes: number;
  readonly dcs: number;
  readonly partitions: number;
  readonly operations: OperationCounts;
  /** Keys that two clients wrote concurrently. */
  readonly contended: readonly string[];
  readonly registers: RegisterVerdictCounts;
  /** Operations on a cache by outcome, and its evictions. Absent if the run has no cache. */
  readonly eviction?: Readonly<Record<string, number>> | undefined;
  /** Operations on collections by outcome, and their histories by verdict. */
  readonly collections: Readonly<Record<string, number>>;
  /** The values in client caches, by what happened to them. Absent if the run has no tracking clients. */
  readonly tracking?: Readonly<Record<string, number>> | undefined;
  /** Number of injected faults, by kind. */
  readonly faults: ReadonlyMap<FaultKind, number>;
  readonly reached: ReadonlyMap<string, number>;
  readonly virtualMs: number;
  readonly hash: string;
}

const HEALED_WITHIN_MS = 120_000;
const LOOK_EVERY_MS = 2000;
const LAST_READ_MS = 10_000;
/** The levels of the two clients that run during an episode. */
const EPISODE_CLIENT_LEVELS: readonly (readonly Level[])[] = [
  ['sloppy', 'strict'],
  ['sloppy', 'strict', 'one', 'all'],
];

export class ClusterRun {
  readonly log: CallLog;
  /** The virtual time at which clients and faults started, in ms. */
  beganMs = 0;
  readonly #plan: ClusterPlan;
  readonly #random: SimRandom;
  readonly #probe: SimCoverageAndFaultProbe;
  readonly #world: ClusterWorld;
  readonly #eviction: EvictionWorkload | undefined;
  readonly #faults: FaultInjector;
  readonly #settings: SettingChanges;
  readonly #finalFaults: FinalFaults;
  readonly #collections: CollectionWorkload | undefined;
  readonly #tracking: TrackingWorkload | undefined;
  readonly #transactions: TransactionWorkload | undefined;
  readonly #keyGroups: KeyGroupWorkload | undefined;
  readonly #flushes: FlushWorkload | undefined;
  readonly #watches: WatchWorkload | undefined;
  readonly #ranges: RangeWorkload | undefined;
  readonly #feeds: FeedWorkload | undefined;
  readonly #search: SearchWorkload | undefined;
  readonly #smallDisks: SmallDiskWorkload | undefined;
  readonly #overloads: OverloadEpisodes | undefined;
  readonly #violations: string[] = [];
  readonly #scans: ScanResult[] = [];
  readonly #samples: WriteDurabilityCheckInput[] = [];
  readonly #registers: RegisterVerdictCounts = { legal: 0, illegal: 0, undecided: 0 };
  #episodeClientCount = 0;

  constructor(options: ClusterRunOptions) {
    const plan = 'plan' in options ? options.plan : generatePlan(options);
    const random = new SimRandom(plan.seed).fork('cluster run');
    const { collections, eviction, flushes, tracking, transactions, watches } = plan.workload;
    const hasOverload = plan.faults.some(({ kind }) => kind === 'overload');
    const hasUsers = plan.faults.some(({ kind }) => kind === 'user-change');
    const cpu = { ...EPISODE_CPU, isActive: () => this.#overloads?.isActive === true };
    this.#plan = plan;
    this.#random = random;
    this.#probe = new SimCoverageAndFaultProbe({
      random: random.fork('probe'),
      cruelty: 0.2,
      planted: options.planted ?? [],
    });
    this.#world = new ClusterWorld({
      random,
      probe: this.#probe,
      topology: topologyOfPlan(plan, plan.workload),
      skewMs: 1000,
      roomyShare: 0.7,
      hasSlack: true,
      engineScale: hasOverload ? 8 : (collections?.engineScale ?? (transactions === undefined ? 1 : 8)),
      hasTinyPages: collections?.hasTinyPages,
      lingersMs: 300,
      ...(plan.workload.search && { engineScale: SEARCH_ENGINE_SCALE }),
      ...(flushes && FLUSH_WORLD_OPTIONS),
      overrides: { ...(flushes && FLUSH_WORLD_OPTIONS.overrides), ...(hasOverload && { cpu }), hasUsers },
      settings: plan.shape.isCruel === true ? UNRELIABLE_NETWORK : RELIABLE_NETWORK,
      hintPolicy: { tombstoneGraceMs: plan.shape.tombstoneGraceMs ?? DEFAULT_HINT_POLICY.tombstoneGraceMs },
      spareAfterMs: plan.shape.spareAfterMs,
      partitionsPerMember: plan.shape.partitionsPerMember,
      print: options.print,
      reportViolation: (what) => this.#violations.push(what),
    });
    this.#eviction = eviction && new EvictionWorkload(plan, eviction, this.#world, random.fork('eviction'));
    this.#overloads = hasOverload ? this.#createOverloads() : undefined;
    this.#settings = new SettingChanges(this.#world, random.fork('settings'), this.#eviction);
    this.#faults = this.#createFaultInjector();
    this.#smallDisks = this.#createSmallDisks();
    this.log = new CallLog(this.#world);
    this.#finalFaults = new FinalFaults(this.#world, (targets, isOver) => this.#runEpisodeClients(targets, isOver));
    this.#collections =
      collections && new CollectionWorkload(plan, collections, this.#world, this.log, random.fork('collections'));
    this.#transactions =
      transactions && new TransactionWorkload(plan, transactions, this.#world, random.fork('transactions'));
    this.#keyGroups = plan.workload.keyGroups && new KeyGroupWorkload(this.#world, random.fork('key groups'));
    this.#flushes = flushes && new FlushWorkload(plan, flushes, this.#world, random.fork('flushes'));
    this.#watches = watches && new WatchWorkload(this.#world, random.fork('watches'));
    this.#ranges =
      plan.workload.ranges &&
      new RangeWorkload(this.#world, this.log, random.fork('ranges'), leaderLevelOf(plan.workload));
    this.#feeds = plan.workload.feeds && new FeedWorkload(plan, this.#world, random.fork('feeds'));
    this.#search = plan.workload.search && new SearchWorkload(plan, this.#world, random.fork('search'));
    this.#tracking =
      tracking &&
      new TrackingWorkload(this.#world, tracking.clients, random.fork('tracking'), (what) =>
        this.#violations.push(what),
      );
    if (this.#tracking !== undefined) this.#tracking.hasFlushes = (flushes ?? this.#search) !== undefined;
  }

  async run(): Promise<ClusterRunResult> {
    const { scheduler, trace } = this.#world;
    const { shape } = this.#plan;
    try {
      await this.#runWorkload();
      await this.#heal();
      await this.#check();
    } catch (error) {
      if (!(error instanceof InvariantError || error instanceof CodecError)) throw error;
      this.#violations.push(`invariant violated: ${error.stack ?? error.message}`);
    }
    const struck = Map.groupBy(this.#faults.injected, ({ kind }) => kind);
    return {
      violations: this.#violations,
      nodes: shape.members.length,
      dcs: shape.copies.length,
      partitions: 2 ** this.#world.topology.partitionBits,
      eviction: this.#eviction?.countsWith(this.#probe),
      operations: this.log.counts(),
      contended: this.log.contended(),
      registers: this.#registers,
      collections: this.#collections?.counts ?? {},
      tracking: this.#tracking?.counts,
      faults: new Map([...struck].map(([kind, { length }]) => [kind, length])),
      reached: this.#probe.counts,
      virtualMs: scheduler.nowMs(),
      hash: trace.hash(),
    };
  }

  #createFaultInjector(): FaultInjector {
    const host: FaultInjectorHost = {
      world: this.#world,
      overloads: this.#overloads,
      settings: this.#settings,
      isUnreliable: this.#plan.shape.isCruel === true || this.#plan.workload.smallDisks !== undefined,
      runClients: (targets, isOver) => this.#runEpisodeClients(targets, isOver),
      reportViolation: (what) => this.#violations.push(what),
    };
    return new FaultInjector(host, this.#random.fork('fault runner'));
  }

  #createSmallDisks(): SmallDiskWorkload | undefined {
    const { shape, workload } = this.#plan;
    const isCalmSince = (sinceMs: number): boolean => shape.isCruel !== true && this.#faults.isQuietSince(sinceMs);
    return (
      workload.smallDisks &&
      new SmallDiskWorkload(workload.smallDisks, this.#world, this.#random.fork('ballast'), isCalmSince)
    );
  }

  #runEpisodeClients(targets: readonly SimMember[], isOver: () => boolean): Promise<unknown> {
    const clients = EPISODE_CLIENT_LEVELS.map((mixed) => {
      const levels = this.#plan.workload.usesDefaults === true ? ['quorum' as const] : mixed;
      const name = `e${(this.#episodeClientCount += 1)}`;
      return this.#createClient({ name, operations: 0, dc: null, reads: levels, writes: levels, hurry: 0 });
    });
    return this.#world.slack.during(Promise.all(clients.map((client) => client.runUntil(isOver, targets))));
  }

  #createClient(client: ClientPlan): ClusterClient {
    const found = { scans: this.#scans, samples: this.#samples, violations: this.#violations };
    const shared = { plan: this.#plan, world: this.#world, log: this.log, faults: this.#faults, probe: this.#probe };
    return new ClusterClient(client, { ...shared, ...found }, this.#random.fork(`client ${client.name}`));
  }

  #createOverloads(): OverloadEpisodes {
    return new OverloadEpisodes({
      world: this.#world,
      random: this.#random.fork('overloads'),
      usesDefaults: this.#plan.workload.usesDefaults === true,
      isCalmSince: (sinceMs) => this.#faults.isCalmSince(sinceMs),
      reportViolation: (what) => this.#violations.push(what),
    });
  }

  async #runWorkload(): Promise<void> {
    const [world, plan] = [this.#world, this.#plan];
    await world.start();
    if (this.#eviction !== undefined) this.#violations.push(...(await world.settle(this.#eviction.configure())));
    this.#faults.begin(plan.faults);
    this.beganMs = world.scheduler.nowMs();
    const clients = plan.workload.clients.map((client) => this.#createClient(client));
    const layouts = new SimShardingOperator(world, this.#random.fork('layouts'));
    if (plan.layoutEveryMs !== undefined) layouts.begin(plan.layoutEveryMs);
    const running = [
      ...clients,
      this.#collections,
      this.#eviction,
      this.#transactions,
      this.#flushes,
      this.#feeds,
      this.#search,
      this.#smallDisks,
    ].flatMap((client) => client?.run() ?? []);
    if (this.#tracking !== undefined) {
      running.push(this.#tracking.run(plan.workload.tracking?.operations ?? 0, plan.workload.pace));
    }
    if (this.#watches !== undefined) running.push(this.#watches.run(plan.workload));
    if (this.#keyGroups !== undefined) running.push(this.#keyGroups.run(plan.workload));
    if (this.#ranges !== undefined) running.push(this.#ranges.run(plan.workload));
    await world.settle(Promise.all(running), MAX_TURNS * plannedHoursOf(plan));
    await world.settle(layouts.end());
    this.#violations.push(...(this.#smallDisks?.violations ?? []));
  }

  async #heal(): Promise<void> {
    const world = this.#world;
    world.trace.note(() => 'everything heals');
    await world.settle(this.#faults.heal());
    if (this.#overloads !== undefined) await world.settle(this.#overloads.rest());
    const keys = this.#loggedKeys();
    let left = await this.#untilHealed(keys);
    if (left.length === 0 && (this.#plan.shape.tombstoneGraceMs ?? Infinity) <= 0) {
      // Wait for the cluster to settle, then compact. The final reads then run against replicas that have purged all
      // eligible tombstones.
      await this.#untilHealed(keys);
      await flushAndCompactAllMembers(world);
      left = await this.#untilHealed(keys);
    }
    this.#violations.push(...left.map((what) => `after healing: ${what}`));
    if (left.length > 0) return;
    await this.#tracking?.auditAll();
    this.#tracking?.close();
    await world.settle(Promise.all(keys.map((key) => this.#readLast(key))));
    this.#violations.push(...((await this.#transactions?.checkFinalState()) ?? []));
    this.#violations.push(...((await this.#keyGroups?.checkFinalState()) ?? []));
    this.#violations.push(...((await this.#watches?.checkFinalState()) ?? []));
    this.#violations.push(...((await this.#ranges?.checkFinalState()) ?? []));
    this.#violations.push(...((await this.#feeds?.checkFinalState()) ?? []));
    this.#violations.push(...((await this.#search?.checkFinalState()) ?? []));
    this.#violations.push(...((await this.#flushes?.checkFinalState()) ?? []));
    this.#violations.push(...((await this.#collections?.checkFinalState()) ?? []));
    this.#violations.push(...((await this.#eviction?.checkFinalState()) ?? []));
    this.#violations.push(...((await this.#overloads?.checkFinalState()) ?? []));
    this.#violations.push(...(await this.#settings.checkFinalState()));
    this.#violations.push(...this.#faults.losses.checkReports());
    if (this.#violations.length === 0) await this.#runFinalFaults();
  }

  /** Only the calls in the log are judged after these faults. */
  async #runFinalFaults(): Promise<void> {
    for (const fault of this.#plan.faults.filter(({ kind }) => kind === 'snapshot-in-majority')) {
      if (!(await this.#finalFaults.restoreIntoMajority(fault, ...this.#faults.aimFinalFault(fault)))) continue;
      this.#faults.injected.push(fault);
      const keys = this.#loggedKeys();
      const left = await this.#untilHealed(keys);
      if (left.length > 0) return void this.#violations.push(...left.map((what) => `after ${fault.kind}: ${what}`));
      await this.#world.settle(Promise.all(keys.map((key) => this.#readLast(key))));
      this.#violations.push(...this.#finalFaults.collectReports());
    }
    for (const fault of this.#plan.faults.filter(({ kind }) => kind === 'most-disks-lost')) {
      const [member] = this.#faults.aimFinalFault(fault);
      if (await this.#finalFaults.loseMostDisks(fault, member)) this.#faults.injected.push(fault);
    }
  }

  #loggedKeys(): CompletedCall[] {
    return [...this.log.byKey().values()].map(([first]) => first as CompletedCall);
  }

  /**
   * Waits for the cluster to recover from the faults. Returns the problems that remain when the wait times out, or an
   * empty list if the cluster recovered.
   */
  async #untilHealed(keys: readonly CompletedCall[]): Promise<readonly string[]> {
    const world = this.#world;
    let left: readonly string[] = [];
    for (let waitedMs = 0; waitedMs < HEALED_WITHIN_MS; waitedMs += LOOK_EVERY_MS) {
      world.slack.wake();
      this.#faults.operator.resumeAll();
      stopNodesWhosePeersAllLeft(world);
      await world.pass(LOOK_EVERY_MS);
      left = convergenceProblems(world, keys);
      if (left.length === 0) left = this.#smallDisks?.problems() ?? [];
      if (left.length === 0) break;
    }
    return left;
  }

  async #readLast({ db, key, twin, use }: CompletedCall): Promise<void> {
    const read = {
      client: FINAL_READ_CLIENT_NAME,
      kind: 'read',
      level: 'strict',
      isPlain: false,
      db,
      key,
      twin,
      use,
    } as const;
    const at = this.#random.pick(this.#world.members);
    const { outcome, code = outcome } = (await this.log.ask(at, read, LAST_READ_MS)).answer;
    if (outcome !== 'applied')
      this.#violations.push(`after healing: ${at.id} cannot read ${formatDbAndKey(read)}: ${code}`);
  }

  async #check(): Promise<void> {
    for (const sample of this.#samples) this.#violations.push(...(await checkWriteDurability(sample)));
    this.#violations.push(...(this.#collections?.checkHistories() ?? []), ...(this.#eviction?.checkHistories() ?? []));
    const listings = this.#ranges?.listings ?? [];
    for (const scan of [...this.#scans, ...listings]) this.#violations.push(...checkScan(scan, this.log.calls));
    if (listings.length > 0) this.#probe.counts.set('judged: listings in order', listings.length);
    this.#probe.counts.set('judged: disks', this.#samples.length).set('judged: scans', this.#scans.length);
    const diverged = this.#probe.counts.get('trees: differs') ?? 0;
    if (diverged > 0)
      this.#violations.push(`${diverged} comparisons found that a caught-up follower differs from its leader`);
    if (!this.#world.hasCorruptedMember && this.#probe.counts.has('follower: a patch does not apply'))
      this.#violations.push('a follower got a patch for a record that it does not have');
    for (const [name, all] of this.log.byKey()) {
      const { use } = all[0] as CompletedCall;
      const calls = this.#finalFaults.callsToCheck(all);
      const [first] =
        use === 'mixed'
          ? checkMixedConsistencyLevels(calls, this.#faults.losses)
          : use === 'counter'
            ? checkCounterIncrementHistory(calls)
            : this.#checkRegister(calls);
      if (first !== undefined) this.#violations.push(`key ${name}: ${first}`);
    }
  }

  #checkRegister(calls: readonly CompletedCall[]): readonly string[] {
    const judged = checkKeyCallsAreLinearizable(calls);
    this.#registers[judged.verdict] += 1;
    if (judged.verdict === 'undecided') return ['the search for a linearization is undecided'];
    return judged.verdict === 'illegal' ? [`not linearizable\n${judged.explanation.text}`] : [];
  }
}

/** Rounds up, to at least 1. */
function plannedHoursOf({ workload }: ClusterPlan): number {
  return Math.max(1, Math.ceil((burstCountOf(workload) * workload.pace.everyMs) / 3_600_000));
}
