/** The faults of a cluster run, drawn from its seed before it begins: data, so that a run can be shrunk by leaving some out. */
import type { LossMode } from '../disk/loss.ts';
import { LOSS_MODES } from '../disk/loss.ts';
import type { SimRandom } from '../random.ts';

/** An operator's requests. They stand among the faults, so that they are shrunk and counted alike. */
const CHANGE_WEIGHTS = {
  'add-node': 5,
  'remove-node': 4,
  /** As `remove-node`, even if fewer copies are left. */
  shrink: 3,
  /** The node is killed first, and comes back when it may have been removed. */
  'replace-node': 3,
  weight: 2,
  rebalance: 1,
  'pause-change': 0,
  'cancel-change': 0,
} as const;

export type ChangeKind = keyof typeof CHANGE_WEIGHTS;

export type FaultKind = ChangeKind | Mishap;

type Mishap =
  /** The process dies; what it wrote is still with the machine. */
  | 'kill'
  /** The machine loses power. */
  | 'power'
  /** All machines lose power at once. */
  | 'power-all'
  /** All machines of its rack, or of its data centre, lose power at once. */
  | 'rack-lost'
  | 'dc-lost'
  /** The process dies inside one of its next operations on the disk. */
  | 'crash-inside'
  /** It is asked to stop, and does. */
  | 'stop'
  /** Some nodes do not reach the others; both ways, or only one. */
  | 'cut'
  | 'cut-one-way'
  /** Connections of one node are reset. */
  | 'reset'
  | 'slow-link'
  | 'slow-disk'
  | 'full-disk'
  /** The wall clock of one node jumps. */
  | 'clock-jump'
  /** The event loop of one node is held. */
  | 'stall'
  /** The disk of one node is lost: it starts again with an empty one. */
  | 'disk-lost'
  /** One node starts again, and later with a copy of its disk from before. */
  | 'disk-copy'
  /** A bit of one table of one node goes wrong, and nobody is told. */
  | 'bit-rot';

export interface Fault {
  readonly kind: FaultKind;
  /** Virtual ms from the beginning, and how long it lasts. */
  readonly atMs: number;
  readonly lastsMs: number;
  /** By place in the list of members. */
  readonly node: number;
  /** Of a cut: the members on the other side, by place. */
  readonly side: readonly number[];
  readonly loss: LossMode;
  /** Of a jump: by how much the clock goes forwards or back. */
  readonly ms: number;
}

/** How often each kind comes, relative to the others. */
const WEIGHTS: Readonly<Record<Mishap, number>> = {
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

const MISHAPS = Object.keys(WEIGHTS) as readonly Mishap[];
const CHANGE_KINDS = Object.keys(CHANGE_WEIGHTS) as readonly ChangeKind[];

export const FAULT_KINDS: readonly FaultKind[] = [...MISHAPS, ...CHANGE_KINDS];

export function isChange(kind: FaultKind): kind is ChangeKind {
  return kind in CHANGE_WEIGHTS;
}

/** Faults that destroy stored data. Seeds without them are judged more strictly. */
export const DISK_FAULTS: ReadonlySet<FaultKind> = new Set(['disk-lost', 'disk-copy', 'bit-rot']);

/** `count` faults over `withinMs`, one after another in time; several may hold at once. */
export function drawFaults(
  random: SimRandom,
  nodes: number,
  count: number,
  { withinMs, takesDisks }: { readonly withinMs: number; readonly takesDisks: boolean },
): readonly Fault[] {
  const drawn = MISHAPS.filter((kind) => takesDisks || !DISK_FAULTS.has(kind));
  // Each seed favours some kinds, so that rare ones also meet each other.
  const kinds = drawn.flatMap((kind) => new Array<FaultKind>(WEIGHTS[kind] * random.pick([1, 1, 3, 12])).fill(kind));
  const faults = Array.from({ length: count }, (): Fault => {
    const side = Array.from({ length: nodes }, (_, node) => node).filter(() => random.chance(0.4));
    return {
      kind: random.pick(kinds),
      atMs: Math.floor(random.fraction() * withinMs),
      lastsMs: Math.floor(random.chance(0.3) ? 2000 + random.fraction() * 4000 : 50 + random.fraction() * 1200),
      node: random.below(nodes),
      side,
      loss: random.pick(LOSS_MODES),
      ms: random.pick([-5000, -300, 200, 3000, 30_000]),
    };
  });
  return faults.sort((a, b) => a.atMs - b.atMs);
}

/**
 * `count` changes of members, most of them just before one of `faults`, so that it strikes in the middle. Some are paused
 * or cancelled at once. Copies stay as many where disks lose data.
 */
export function drawChanges(random: SimRandom, faults: readonly Fault[], count: number, takesDisks: boolean): Fault[] {
  const kinds = CHANGE_KINDS.filter((kind) => kind !== 'shrink' || !takesDisks).flatMap((kind) =>
    new Array<ChangeKind>(CHANGE_WEIGHTS[kind] * random.pick([1, 1, 3])).fill(kind),
  );
  return Array.from({ length: faults.length === 0 ? 0 : count }).flatMap(() => {
    const beforeMs = random.below(random.pick([300, 1500, 5000]));
    const atMs = Math.max(random.pick(faults).atMs - beforeMs, 0);
    const change = { ...random.pick(faults), kind: random.pick(kinds), atMs, side: [] };
    if (random.chance(0.65)) return [change];
    const kind = random.pick(['pause-change', 'cancel-change', 'cancel-change'] as const);
    return [change, { ...change, kind, atMs: atMs + 20 + random.below(800) }];
  });
}
