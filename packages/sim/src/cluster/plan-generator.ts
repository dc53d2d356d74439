/**
 * Generates the plan for a seed. There are three timing patterns ("paces"), because each finds bugs that the others
 * miss:
 *
 * - `dense`: about a minute in which operations and faults are close together.
 * - `bursts`: bursts of operations, with idle minutes in which periodic background work runs.
 * - `trickle`: a few operations per client every few seconds, with one fault per round.
 *
 * A fourth pace, `hours`, is used only on request. It lasts for hours, with a fault in most minutes.
 */
import type { Level } from '@torc/base/consistency-level';
import { EVICTION_POLICIES } from '@torc/node/eviction/budget';
import { COLLECTION_TYPES } from './collections/command-generator.ts';
import { SimRandom } from '../random.ts';
import {
  generateMembershipChanges,
  generateEpisodes,
  generateFaults,
  generateOverloads,
  generateReplicationChanges,
  type Fault,
  isMembershipChange,
} from './fault-plan.ts';
import {
  type ClientPlan,
  type ClusterPlan,
  type CollectionWorkloadPlan,
  type EvictionWorkloadPlan,
  type MemberPlan,
  PLAN_FORMAT,
  type RequestTimingPlan,
  type ClusterShapePlan,
  type SmallDiskWorkloadPlan,
  type TransactionWorkloadPlan,
  type WorkloadPlan,
} from './plan.ts';

export const DEFAULT_TRAFFIC_PATTERNS = ['dense', 'bursts', 'trickle'] as const;
/** The workload timing patterns that can be requested explicitly. */
export const TRAFFIC_PATTERNS = ['dense', 'bursts', 'trickle', 'hours'] as const;
export type TrafficPattern = (typeof TRAFFIC_PATTERNS)[number];

export interface GeneratePlanOptions {
  readonly seed: number;
  /** Total number of client operations. */
  readonly operations?: number;
  /** Number of faults. The default grows with the simulated duration. */
  readonly faults?: number;
  /** The timing pattern of the workload. Default: chosen by the seed. */
  readonly pace?: TrafficPattern;
  /** Number of data centres. Default: chosen by the seed. */
  readonly dcs?: 1 | 2 | 3;
  /** Whether faults may destroy stored data. Default: chosen by the seed. */
  readonly takesDisks?: boolean;
  /** Whether the main clients name no consistency level, instead of mixing all levels. Default: false. */
  readonly usesDefaults?: boolean;
  /** Whether further clients overfill a cache. Default: false. */
  readonly hasEviction?: boolean;
  /** Number of membership changes. Default: chosen by the seed. */
  readonly changes?: number;
  /** Whether further clients use collections. Default: chosen by the seed. */
  readonly hasCollections?: boolean;
  /** Whether further clients use client-side caching. Default: false. */
  readonly hasTracking?: boolean;
  /** Whether further clients use commands across slots. Default: false. */
  readonly hasTransactions?: boolean;
  /** Whether a follower takes recovery points of those clients' keys. Default: false. */
  readonly hasPoints?: boolean;
  /** Whether further clients check that MSET, MGET and the like are atomic. Default: false. */
  readonly hasKeyGroups?: boolean;
  /** Whether further clients fill and flush a database. Default: false. */
  readonly hasFlushes?: boolean;
  /** Whether further clients read at every level between WATCH and EXEC. Default: false. */
  readonly hasWatches?: boolean;
  /** Whether further clients list keys in name order. Default: false. */
  readonly hasRanges?: boolean;
  /** Whether further clients follow change feeds. Default: false. */
  readonly hasFeeds?: boolean;
  /** Whether further clients write and search documents. Default: false. */
  readonly hasSearch?: boolean;
  /** Whether some members have small disks, which a further client fills. Default: false. */
  readonly hasSmallDisks?: boolean;
  /** Whether the layout of database 0 keeps changing. Default: false. */
  readonly changesLayout?: boolean;
  /** Whether the replication factor keeps changing. Default: false. */
  readonly changesReplicas?: boolean;
  /** Whether the faults include episodes, such as broken links and snapshots. Default: true, except in format 1. */
  readonly hasEpisodes?: boolean;
  /** Whether the faults include overloads. Default: false. */
  readonly hasOverload?: boolean;
  /** Whether the ring has enough partitions for replica groups, which slows the run. Default: false. */
  readonly hasGroups?: boolean;
  /** The format in which a stored seed was found. Default: the current one. */
  readonly format?: ClusterPlan['format'];
}

const CLIENTS = 8;
const TRACKING_CLIENTS = 3;
const OPERATIONS = 2200;
const KEYS = 12;
const FLUSHES = 8;
const FAULTS_PER_OVERLOAD = 20;
const FAULTS_PER_EPISODE = 6;
/** Episodes are long, and would otherwise leave a short run no time in which availability is checked. */
const MS_PER_EPISODE = 30_000;
/** The planner forms replica groups only with eight partitions per member, and a run has up to eight members. */
const GROUPED_SHAPE = { partitionBits: 6, partitionsPerMember: 8 };
const DENSE_PAUSE_MS = 12;
/**
 * Estimated duration of a client operation, without the pause between operations. `NEAR_MS` applies to a cluster in one
 * data centre, and `FAR_MS` to a cluster in several.
 */
const NEAR_MS = 20;
const FAR_MS = 160;
const MINUTE_MS = 60_000;
/** Operations per client in each round of the `trickle` pace. */
const TRICKLE = 4;

/** Whether the simulator's tools add the eviction workload to this seed even without `--eviction`. */
export function shouldSeedEvict(seed: number): boolean {
  return seed % 3 === 2;
}

/** Whether a run of this seed by the tools changes layouts even if that was not requested. */
export function shouldSeedChangeShardingLayout(seed: number): boolean {
  return seed % 4 === 3;
}

/** Whether the simulator's tools add tracking clients to this seed even without `--tracking`. */
export function shouldSeedTrack(seed: number): boolean {
  return seed % 3 === 1;
}

/** Whether the simulator's tools add commands across slots to this seed even without `--transactions`. */
export function shouldSeedCrossSlots(seed: number): boolean {
  return seed % 3 === 0;
}

/** Whether the simulator's tools add flushes to this seed even without `--flushes`. Such a run is slow. */
export function shouldSeedFlush(seed: number): boolean {
  return seed % 16 === 0 && !shouldSeedTrack(seed);
}

/** Whether the simulator's tools add reads under WATCH to this seed even without `--watches`. */
export function shouldSeedWatch(seed: number): boolean {
  return seed % 7 === 5;
}

/** Whether the simulator's tools add listings in name order to this seed even without `--ranges`. */
export function shouldSeedListRanges(seed: number): boolean {
  return seed % 5 === 1;
}

/** Whether the simulator's tools add readers of change feeds to this seed even without `--feeds`. */
export function shouldSeedFollowFeeds(seed: number): boolean {
  return seed % 11 === 4;
}

/** Whether the simulator's tools change the replication factor in this seed even without `--replicas`. */
export function shouldSeedChangeReplicas(seed: number): boolean {
  return seed % 5 === 3;
}

/** Whether the simulator's tools give this seed's main clients the default level even without `--defaults`. */
export function shouldSeedUseDefaults(seed: number): boolean {
  return seed % 7 === 6;
}

export function generatePlan(options: GeneratePlanOptions): ClusterPlan {
  const { seed, operations = OPERATIONS, format = PLAN_FORMAT } = options;
  const random = new SimRandom(seed).fork('plan');
  const shape = generateShape(random.fork('shape'), options.dcs, format);
  const dcs = [...new Set(shape.members.map(({ dc }) => dc))];
  const name = options.pace ?? random.fork('pace').pick([...DEFAULT_TRAFFIC_PATTERNS, 'trickle'] as const);
  const each = Math.ceil(operations / CLIENTS);
  const tookMs = dcs.length > 1 ? FAR_MS : NEAR_MS;
  const rounds = Math.ceil(each / TRICKLE);
  const minutes = 2 + random.fraction() * 2;
  const lastsMs = {
    dense: each * (DENSE_PAUSE_MS + tookMs),
    bursts: minutes * MINUTE_MS,
    trickle: rounds * random.pick([700, 1500, 3000, 7000]),
    hours: minutes * 60 * MINUTE_MS,
  }[name];
  const pace = paceOf(name, random.fork('bursts'), each, lastsMs);
  const workload: WorkloadPlan = {
    keys: KEYS,
    pace,
    ...(options.hasEviction === true && { eviction: generateEviction(random.fork('eviction'), each) }),
    hasScripts: random.fork('scripts').chance(0.5),
    ...generateClients(random, each, dcs, options),
    ...generateCollections(random.fork('collections'), each, options.hasCollections),
    ...generateOptionalWorkloads(random, each, options),
    ...(options.hasSmallDisks === true && { smallDisks: generateSmallDisks(random.fork('sizes'), shape, lastsMs) }),
  };
  const count = options.faults ?? 14 + (name === 'trickle' ? rounds : Math.floor(lastsMs / MINUTE_MS));
  const takesDisks = options.takesDisks ?? random.fork('disks').chance(0.5);
  const drawn = generateFaults(random.fork('faults'), shape.members.length, count, { withinMs: lastsMs, takesDisks });
  const burstMs = pace.burst * (DENSE_PAUSE_MS + tookMs);
  const faults = drawn.map((fault) =>
    fitted(fault, random, shape, { pace, burstMs, lastsMs, isLong: pace.everyMs > 5000 }),
  );
  const share = name === 'hours' ? 0.2 : random.fork('members').pick([0, 0.1, 0.2, 0.4]);
  // Small disks are below the free space that a member needs to receive a replica, so none may move.
  const movesReplicas = options.hasSmallDisks !== true;
  const changeCount = options.changes ?? (movesReplicas ? Math.ceil(share * count) : 0);
  faults.push(...generateMembershipChanges(random.fork('changes'), faults, changeCount, takesDisks));
  if (options.changesReplicas === true && movesReplicas)
    faults.push(...generateReplicationChanges(random.fork('replicas'), faults, Math.ceil(count / 5), takesDisks));
  if (options.hasOverload === true)
    faults.push(...generateOverloads(random.fork('overloads'), faults, Math.ceil(count / FAULTS_PER_OVERLOAD)));
  faults.push(...episodesOf(random, faults, { count, shape, takesDisks, withinMs: lastsMs }, options));
  const tombstoneGraceMs = random.fork('grace').pick([takesDisks ? 0 : -60 * MINUTE_MS, 0, 10_000, 60 * MINUTE_MS]);
  // The downtime after which a member's replicas move to other members. It is usually short enough for ordinary faults
  // to trigger moves.
  const spareAfterMs = movesReplicas ? random.fork('spares').pick([1, 1, 1000, 5000, MINUTE_MS]) : 60 * MINUTE_MS;
  faults.sort((a, b) => a.atMs - b.atMs);
  // In half of the plans that have membership changes, start the cluster with too few partitions. This forces it to
  // split partitions.
  const doubles = faults.some(({ kind }) => isMembershipChange(kind)) && random.fork('doubling').chance(0.5);
  const few = doubles ? { partitionBits: shape.partitionBits - 2, partitionsPerMember: 4 } : {};
  const layout = random.fork('layout').chance(0.2) ? { isUnsharded: true } : {};
  const partitions = options.hasGroups === true ? GROUPED_SHAPE : few;
  const whole = { ...shape, ...partitions, ...layout, tombstoneGraceMs, spareAfterMs };
  return { format, seed, shape: whole, workload, faults, ...generateLayoutChanges(random, lastsMs, options) };
}

function episodesOf(
  random: SimRandom,
  faults: readonly Fault[],
  {
    count,
    shape,
    takesDisks,
    withinMs,
  }: { count: number; shape: ClusterShapePlan; takesDisks: boolean; withinMs: number },
  { format, hasEpisodes = format !== 1, hasEviction = false }: GeneratePlanOptions,
): Fault[] {
  if (!hasEpisodes) return [];
  const episodes = Math.ceil(Math.min(count / FAULTS_PER_EPISODE, 1 + withinMs / MS_PER_EPISODE));
  const options = { nodes: shape.members.length, withinMs, takesDisks, hasEviction };
  return generateEpisodes(random.fork('episodes'), faults, episodes, options);
}

function generateTransactions(random: SimRandom, each: number): TransactionWorkloadPlan {
  const secondDatabase = random.pick([undefined, 'sharded', 'unsharded'] as const);
  const keys = random.pick([4, 8, 16, 64, 256]);
  return {
    clients: 4,
    operations: Math.ceil(each / 2),
    keys,
    ...(secondDatabase && { secondDatabase }),
  };
}

/** One member always has a small disk. In some plans, a majority has. */
function generateSmallDisks(random: SimRandom, { members }: ClusterShapePlan, lastsMs: number): SmallDiskWorkloadPlan {
  const [first, share] = [random.below(members.length), random.pick([0, 0.3, 1])];
  const diskBytes = members.map((_, at) =>
    at === first || random.chance(share) ? 1_100_000 + random.below(500_000) : null,
  );
  return { diskBytes, isUnsharded: random.chance(0.5), lastsMs: Math.ceil(lastsMs) };
}

function generateOptionalWorkloads(
  random: SimRandom,
  each: number,
  options: GeneratePlanOptions,
): Partial<WorkloadPlan> {
  return {
    ...(options.hasTracking === true && { tracking: { clients: TRACKING_CLIENTS, operations: each } }),
    ...(options.hasTransactions === true && {
      transactions: {
        ...generateTransactions(random.fork('transactions'), each),
        ...(options.hasPoints === true && { hasPoints: true }),
      },
    }),
    ...(options.hasKeyGroups === true && {
      keyGroups: {
        operations: Math.ceil(each / 4),
        secondDatabase: random.fork('key groups').pick(['sharded', 'unsharded'] as const),
      },
    }),
    ...(options.hasWatches === true && { watches: { operations: Math.ceil(each / 4) } }),
    ...(options.hasRanges === true && { ranges: { operations: each } }),
    ...(options.hasFeeds === true && { feeds: { operations: each } }),
    ...(options.hasSearch === true && { search: { operations: each, isUnsharded: random.fork('search').chance(0.5) } }),
    ...(options.hasFlushes === true && {
      flushes: { operations: each, count: FLUSHES, isUnsharded: random.fork('flushes').chance(0.5) },
    }),
  };
}

function generateLayoutChanges(
  random: SimRandom,
  lastsMs: number,
  options: GeneratePlanOptions,
): { layoutEveryMs?: number } {
  if (options.changesLayout !== true) return {};
  return { layoutEveryMs: Math.ceil(Math.max(300, lastsMs / random.fork('layout pace').pick([10, 30, 60]))) };
}

function generateEviction(random: SimRandom, each: number): EvictionWorkloadPlan {
  return {
    policy: random.pick(EVICTION_POLICIES.filter((policy) => policy !== 'noeviction')),
    maxBytes: random.pick([4096, 8192]),
    usesMaxmemory: random.chance(0.5),
    isUnsharded: random.chance(0.3),
    operations: Math.ceil(each / 2),
  };
}

function generateCollections(
  random: SimRandom,
  each: number,
  isWanted?: boolean,
): { collections?: CollectionWorkloadPlan } {
  if (!(isWanted ?? random.fork('wanted').chance(0.75))) return {};
  const hasTinyPages = random.chance(0.8);
  const operations = Math.ceil(each / 2);
  return {
    collections: { clients: 3, operations, types: COLLECTION_TYPES, hasQueues: true, hasTinyPages, engineScale: 4 },
  };
}

/** Usually one data centre with three to five nodes; for some seeds, two or three data centres. */
function generateShape(
  random: SimRandom,
  given: 1 | 2 | 3 | undefined,
  format: ClusterPlan['format'],
): ClusterShapePlan {
  const dcs = given ?? random.pick([1, 1, 1, 1, 1, 1, 2, 3] as const);
  const each = dcs === 1 ? random.pick([3, 3, 4, 5]) : dcs === 2 ? 3 : random.pick([1, 2]);
  // With only three racks, each rack holds one replica, so few members could take over a failed member's replica.
  // Larger rings therefore usually get one rack per node.
  const racks = each > 3 && random.fork('racks').chance(0.7) ? each : 3;
  const members = Array.from({ length: dcs * each }, (_, n): MemberPlan => {
    return { id: `n${n + 1}`, host: `h${n + 1}`, rack: `r${n % racks}`, dc: `d${Math.floor(n / each) + 1}` };
  });
  // The usual number of replicas in data centre `n`. A single data centre gets 3, and two get 3 and 2. With three
  // data centres, each gets one replica per node.
  const replicaCountIn = (n: number): number => (dcs === 1 ? 3 : dcs === 2 ? 3 - n : each);
  const copies = Array.from({ length: dcs }, (_, n) => ({ dc: `d${n + 1}`, copies: replicaCountIn(n) }));
  const partitionBits = random.pick([3, 4]);
  const anyCount = Math.min(1 + random.below(5), members.length);
  const shape = { members, partitionBits, copies, isCruel: dcs === 1 && random.chance(0.25) };
  if (format === 1) return { ...shape, otherCopies: anyCount };
  if (dcs > 1) return { ...shape, isSpread: random.chance(0.3) };
  return random.chance(0.5) ? shape : { ...shape, copies: [{ dc: 'd1', copies: anyCount }] };
}

function paceOf(name: TrafficPattern, random: SimRandom, each: number, lastsMs: number): RequestTimingPlan {
  if (name === 'dense') return { pauseMs: DENSE_PAUSE_MS, burst: 0, everyMs: 0 };
  const bursts = name === 'bursts' ? random.pick([5, 7, 9]) : Math.ceil(each / TRICKLE);
  return { pauseMs: DENSE_PAUSE_MS, burst: Math.ceil(each / bursts), everyMs: Math.floor(lastsMs / bursts) };
}

/** Consistency levels to pick from: mostly those that need a majority, plus one weaker and one stronger level. */
const MIXED: readonly Level[] = ['sloppy', 'strict', 'sloppy', 'one', 'all'];
const COUNTS: readonly Level[] = ['one', 'two', 'three', 1, 2, 'all'];
const PLACES: readonly Level[] = ['local_one', 'local_quorum', 'local_quorum', 'each_quorum', 'sloppy'];

type ClientKind = 'mixed' | 'strict' | 'weak' | 'counts' | 'places';

function generateClients(
  random: SimRandom,
  operations: number,
  dcs: readonly string[],
  { usesDefaults }: GeneratePlanOptions,
): Pick<WorkloadPlan, 'clients' | 'usesDefaults'> {
  const clients = Array.from({ length: CLIENTS }, (_, n) =>
    generateClient(random.fork(`client ${n}`), n, operations, dcs),
  );
  if (usesDefaults !== true) return { clients };
  return { usesDefaults, clients: clients.map((client) => ({ ...client, reads: ['quorum'], writes: ['quorum'] })) };
}

function generateClient(random: SimRandom, n: number, operations: number, dcs: readonly string[]): ClientPlan {
  const name = `c${n}`;
  const near: readonly ClientKind[] = ['mixed', 'strict', 'weak', 'counts'];
  const kinds = dcs.length > 1 ? [...near, 'places' as const, 'places' as const, 'places' as const] : near;
  // With a single data centre, at least half of the clients pick their consistency levels from the list `MIXED`.
  // Several clients then contend for keys at the same consistency levels.
  const kind = n < CLIENTS / 2 && dcs.length === 1 ? 'mixed' : random.pick(kinds);
  const dc = dcs.length > 1 && random.chance(0.75) ? random.pick(dcs) : null;
  const plain = { name, operations, dc, hurry: 0.1 };
  switch (kind) {
    case 'mixed':
      return { ...plain, reads: MIXED, writes: MIXED };
    case 'strict':
      return { ...plain, reads: ['strict'], writes: ['strict'] };
    case 'weak':
      return { ...plain, reads: ['one'], writes: ['one', 'sloppy'] };
    case 'counts':
      return { ...plain, reads: COUNTS, writes: COUNTS };
    case 'places':
      return { ...plain, reads: PLACES, writes: PLACES };
  }
}

interface Span {
  readonly pace: RequestTimingPlan;
  readonly burstMs: number;
  readonly lastsMs: number;
  readonly isLong: boolean;
}

/**
 * Adjusts a randomly generated fault to suit the workload and the cluster. If the load comes in bursts, half of the
 * faults are moved into a burst. In long simulations some faults last longer. With several data centres, half of the
 * network partitions isolate a whole data centre.
 */
function fitted(
  fault: Fault,
  random: SimRandom,
  { members }: ClusterShapePlan,
  { pace, burstMs, lastsMs, isLong }: Span,
): Fault {
  let { kind, atMs, lastsMs: holdsMs, side } = fault;
  if (pace.burst > 0 && random.chance(0.5)) {
    const burst = random.below(Math.max(1, Math.floor(lastsMs / pace.everyMs)));
    atMs = Math.max(0, Math.floor(burst * pace.everyMs + (random.fraction() * 1.2 - 0.1) * burstMs));
  }
  if (isLong && random.chance(0.3)) holdsMs = Math.floor(holdsMs * (2 + random.fraction() * 18));
  const dc = members[fault.node]?.dc;
  const isFar = members.some((member) => member.dc !== dc);
  if (kind === 'dc-lost' && !isFar) kind = 'power';
  if (isFar && side.length > 0 && random.chance(0.5)) {
    side = members.flatMap((member, at) => (member.dc === dc ? [at] : []));
  }
  return { ...fault, kind, atMs, lastsMs: holdsMs, side };
}
