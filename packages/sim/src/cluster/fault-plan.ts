/**
 * The faults of a cluster run, generated from its seed in advance. They are plain data, so that a failing run can be
 * shrunk by omitting some.
 */
import type { UnsyncedDataLossMode } from '../disk/loss.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import type { SimRandom } from '../random.ts';

/**
 * Relative frequencies of membership changes. They are represented as faults, so that failure minimization and
 * statistics cover them too.
 */
const CHANGE_WEIGHTS = {
  'add-node': 5,
  'remove-node': 4,
  /** Removes a node, even if that reduces the number of replicas. `remove-node` does not allow such a reduction. */
  shrink: 3,
  /**
   * Kills a node and then asks for it to be replaced. The killed node restarts later, possibly after it has been
   * removed from the cluster.
   */
  'replace-node': 3,
  weight: 2,
  rebalance: 1,
  /** Sets a replication factor of at least three. `generateReplicationChanges` schedules this kind and the next. */
  replicas: 0,
  /** Sets a replication factor of one or two. */
  'few-replicas': 0,
  'pause-change': 0,
  'cancel-change': 0,
} as const;

export type MembershipChangeKind = keyof typeof CHANGE_WEIGHTS;

/**
 * Relative frequencies of *episodes*: faults that bring their own clients, because their promises concern a ring in
 * use, and the plan's other clients may be idle.
 */
const EPISODE_WEIGHTS = {
  /** The link between the node and the first member of `side` rejects packets, drops them, or drops one direction. */
  'link-refused': 2,
  'link-silent': 2,
  'link-one-way': 2,
  /** That link loses some of its packets. */
  'link-lossy': 3,
  /** The node's process is stopped most of the time, as under a CPU quota. */
  starved: 4,
  /** The disk of a running node is copied. Later the node restarts from the copy, in some kinds cut off at first. */
  snapshot: 1,
  'snapshot-cut-off': 1,
  /** The same, but the node's wall clock goes back too. */
  'vm-reverted': 1,
  'vm-reverted-cut-off': 1,
  /**
   * As many disks as the ring tolerates are lost at once. Half of the time, their nodes first reach only each other.
   */
  'disks-lost': 3,
  /** A setting changes while the node is down or cut off. If it was down, it restarts cut off. */
  'level-change': 2,
  'policy-change': 2,
  'user-change': 2,
  /**
   * These two exceed what the ring can survive, so they follow the final reads (`episodes/final-faults.ts`). A restored
   * snapshot first reaches only a member that has missed the same writes. A partition loses most of its disks.
   */
  'snapshot-in-majority': 0,
  'most-disks-lost': 0,
} as const;

export type EpisodeKind = keyof typeof EPISODE_WEIGHTS;

export type FaultKind = MembershipChangeKind | FailureKind | EpisodeKind | 'overload';

type FailureKind =
  /** The process dies; its unsynced writes survive in the operating system's cache. */
  | 'kill'
  /** The machine loses power. */
  | 'power'
  /** All machines lose power at once. */
  | 'power-all'
  /** All machines in the node's rack, or in its data centre, lose power at once. */
  | 'rack-lost'
  | 'dc-lost'
  /** The process dies during one of its next disk operations. */
  | 'crash-inside'
  /** The node shuts down cleanly. */
  | 'stop'
  /** A network partition, in both directions or in only one. */
  | 'cut'
  | 'cut-one-way'
  /** Connections of one node are reset. */
  | 'reset'
  | 'slow-link'
  | 'slow-disk'
  | 'full-disk'
  /** The wall clock of one node jumps. */
  | 'clock-jump'
  /** The event loop of one node is blocked. */
  | 'stall'
  /** One node loses its disk, and restarts with an empty one. */
  | 'disk-lost'
  /** One node restarts, and later restarts again from an older copy of its disk. */
  | 'disk-copy'
  /** One bit in one table of one node is silently flipped. */
  | 'bit-rot';

export interface Fault {
  readonly kind: FaultKind;
  /** Start of the fault in virtual ms, relative to the start of the workload. */
  readonly atMs: number;
  readonly lastsMs: number;
  /** The member that the fault targets, as an index into the list of members. */
  readonly node: number;
  /** The indexes of the members on one side of a network fault. */
  readonly side: readonly number[];
  readonly loss: UnsyncedDataLossMode;
  /** The size of a clock jump; negative if the clock jumps back. */
  readonly ms: number;
}

/** Relative frequency of each kind of fault. */
const WEIGHTS: Readonly<Record<FailureKind, number>> = {
  kill: 4,
  power: 4,
  'power-all': 1,
  'rack-lost': 2,
  'dc-lost': 2,
  'crash-inside': 4,
  stop: 2,
  cut: 5,
  'cut-one-way': 3,
  reset: 3,
  'slow-link': 2,
  'slow-disk': 2,
  'full-disk': 3,
  'clock-jump': 3,
  stall: 3,
  'disk-lost': 3,
  'disk-copy': 2,
  'bit-rot': 3,
};

const FAILURE_KINDS = Object.keys(WEIGHTS) as readonly FailureKind[];
const CHANGE_KINDS = Object.keys(CHANGE_WEIGHTS) as readonly MembershipChangeKind[];
const EPISODE_KINDS = Object.keys(EPISODE_WEIGHTS) as readonly EpisodeKind[];

export const FAULT_KINDS: readonly FaultKind[] = [...FAILURE_KINDS, ...CHANGE_KINDS, ...EPISODE_KINDS, 'overload'];

export function isMembershipChange(kind: FaultKind): kind is MembershipChangeKind {
  return kind in CHANGE_WEIGHTS;
}

/** Faults that destroy stored data. Runs without them are checked more strictly. */
const DATA_LOSS_FAULTS = [
  'disk-lost',
  'disk-copy',
  'bit-rot',
  'snapshot',
  'snapshot-cut-off',
  'vm-reverted',
  'vm-reverted-cut-off',
  'disks-lost',
] as const;

export const FINAL_FAULT_KINDS: readonly EpisodeKind[] = ['snapshot-in-majority', 'most-disks-lost'];

export type DataLossKind = (typeof DATA_LOSS_FAULTS)[number];

export function isDataLoss(kind: FaultKind): kind is DataLossKind {
  return DATA_LOSS_FAULTS.some((one) => one === kind);
}

/** Generates `count` faults that start within `withinMs`, sorted by time. They may overlap. */
export function generateFaults(
  random: SimRandom,
  nodes: number,
  count: number,
  { withinMs, takesDisks }: { readonly withinMs: number; readonly takesDisks: boolean },
): readonly Fault[] {
  const drawn = FAILURE_KINDS.filter((kind) => takesDisks || !isDataLoss(kind));
  // Each seed makes a random subset of the fault kinds more frequent, so that some runs combine several normally rare
  // kinds.
  const kinds = drawn.flatMap((kind) => new Array<FaultKind>(WEIGHTS[kind] * random.pick([1, 1, 3, 12])).fill(kind));
  const faults = Array.from({ length: count }, (): Fault => {
    const side = Array.from({ length: nodes }, (_, node) => node).filter(() => random.chance(0.4));
    return {
      kind: random.pick(kinds),
      atMs: Math.floor(random.fraction() * withinMs),
      lastsMs: Math.floor(random.chance(0.3) ? 2000 + random.fraction() * 4000 : 50 + random.fraction() * 1200),
      node: random.below(nodes),
      side,
      loss: random.pick(UNSYNCED_DATA_LOSS_MODES),
      ms: random.pick([-5000, -300, 200, 3000, 30_000]),
    };
  });
  return faults.sort((a, b) => a.atMs - b.atMs);
}

/**
 * Generates `count` membership changes. Most start shortly before one of `faults`, so that the fault interrupts the
 * change. Some changes are paused or cancelled soon after they start. `takesDisks` says that the faults may destroy
 * stored data, in which case no change reduces the number of replicas.
 */
export function generateMembershipChanges(
  random: SimRandom,
  faults: readonly Fault[],
  count: number,
  takesDisks: boolean,
): Fault[] {
  const kinds = CHANGE_KINDS.filter((kind) => kind !== 'shrink' || !takesDisks).flatMap((kind) =>
    new Array<MembershipChangeKind>(CHANGE_WEIGHTS[kind] * random.pick([1, 1, 3])).fill(kind),
  );
  return scheduleChanges(random, faults, count, kinds);
}

/** Like `generateMembershipChanges`, for the replication factor. With `takesDisks`, it never falls below three. */
export function generateReplicationChanges(
  random: SimRandom,
  faults: readonly Fault[],
  count: number,
  takesDisks: boolean,
): Fault[] {
  return scheduleChanges(random, faults, count, takesDisks ? ['replicas'] : ['replicas', 'few-replicas']);
}

/** Generates `count` overloads. Each begins a few seconds before one of `faults`, which then strikes a busy ring. */
export function generateOverloads(random: SimRandom, faults: readonly Fault[], count: number): Fault[] {
  return Array.from({ length: faults.length === 0 ? 0 : count }, () => {
    const other = random.pick(faults);
    const lastsMs = 3000 + random.below(4000);
    return {
      ...other,
      kind: 'overload',
      atMs: Math.max(other.atMs - 2000 - random.below(lastsMs), 0),
      lastsMs,
      side: [],
    };
  });
}

interface EpisodeOptions {
  readonly nodes: number;
  readonly withinMs: number;
  readonly takesDisks: boolean;
  readonly hasEviction: boolean;
}

/**
 * Generates `count` episodes. A third of them begin shortly before one of `faults`, which then strikes the weakened
 * ring. The others are more often undisturbed, so that their time limits can be checked.
 */
export function generateEpisodes(
  random: SimRandom,
  faults: readonly Fault[],
  count: number,
  { hasEviction, nodes, takesDisks, withinMs }: EpisodeOptions,
): Fault[] {
  if (faults.length === 0) return [];
  const fits = (kind: EpisodeKind): boolean =>
    isDataLoss(kind) ? takesDisks : hasEviction || kind !== 'policy-change';
  const kinds = EPISODE_KINDS.filter(fits).flatMap((kind) =>
    new Array<EpisodeKind>(EPISODE_WEIGHTS[kind] * random.pick([1, 1, 3])).fill(kind),
  );
  const draw = (kind: EpisodeKind): Fault => {
    const [other, node] = [random.pick(faults), random.below(nodes)];
    const lastsMs = episodeDurationMs(kind, random);
    const atMs = random.chance(1 / 3)
      ? Math.max(other.atMs - random.below(lastsMs), 0)
      : random.below(Math.ceil(withinMs));
    return { ...other, kind, atMs, lastsMs, node, side: [(node + 1 + random.below(nodes - 1)) % nodes] };
  };
  const episodes = Array.from({ length: count }, () => draw(random.pick(kinds)));
  const last = FINAL_FAULT_KINDS.map((kind) => ({ ...draw(kind), atMs: Math.ceil(withinMs) }));
  return takesDisks ? [...episodes, ...last] : episodes;
}

/** A link or a node is impaired for longer than the ring may take to react, and sometimes long enough to flap. */
function episodeDurationMs(kind: EpisodeKind, random: SimRandom): number {
  const leastMs = kind === 'starved' ? 11_000 : kind.startsWith('link') ? 4000 : 1500;
  return leastMs + random.below(random.chance(0.15) ? 25_000 : 3000);
}

function scheduleChanges(
  random: SimRandom,
  faults: readonly Fault[],
  count: number,
  kinds: readonly MembershipChangeKind[],
): Fault[] {
  return Array.from({ length: faults.length === 0 ? 0 : count }).flatMap(() => {
    const beforeMs = random.below(random.pick([300, 1500, 5000]));
    const atMs = Math.max(random.pick(faults).atMs - beforeMs, 0);
    const change = { ...random.pick(faults), kind: random.pick(kinds), atMs, side: [] };
    if (random.chance(0.65)) return [change];
    const kind = random.pick(['pause-change', 'cancel-change', 'cancel-change'] as const);
    return [change, { ...change, kind, atMs: atMs + 20 + random.below(800) }];
  });
}
