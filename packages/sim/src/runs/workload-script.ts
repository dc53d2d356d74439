/**
 * The steps of a simulation run. They are generated from the seed in advance, so that a run performs the same steps up
 * to the simulated crash, whichever crash point is chosen.
 */
import type { SimRandom } from '../random.ts';

export type WorkloadScriptStep =
  | { readonly kind: 'write'; readonly key: number; readonly valueBytes: number; readonly ttlMs: number }
  | { readonly kind: 'delete'; readonly key: number }
  | {
      readonly kind: 'update';
      readonly key: number;
      readonly wanted: 'absent' | 'present';
      readonly valueBytes: number;
    }
  | { readonly kind: 'read'; readonly key: number }
  | { readonly kind: 'ship'; readonly key: number }
  | { readonly kind: 'pass'; readonly ms: number }
  | { readonly kind: 'jump'; readonly ms: number }
  | { readonly kind: 'flush' }
  | { readonly kind: 'restart'; readonly how: 'clean' | 'process' | 'power' }
  | { readonly kind: 'full' }
  | { readonly kind: 'room' }
  | { readonly kind: 'fail-sync' }
  | { readonly kind: 'burst'; readonly key: number; readonly writes: number; readonly valueBytes: number }
  | { readonly kind: 'compact' }
  | { readonly kind: 'walk'; readonly entries: number }
  /** A background flush, which overlaps with the following steps. */
  | { readonly kind: 'flush-aside' };

/** Relative frequency of each kind of step. */
export type RandomWeightsByStepKind = Readonly<Record<WorkloadScriptStep['kind'], number>>;

export const BASE_STEP_WEIGHTS: RandomWeightsByStepKind = {
  write: 40,
  delete: 8,
  update: 8,
  read: 10,
  ship: 8,
  pass: 20,
  jump: 1,
  flush: 2,
  restart: 2,
  full: 0,
  room: 0,
  'fail-sync': 0,
  // Add new kinds of step at the end of this table, with weight 0, so that saved seeds still generate the same scripts.
  burst: 0,
  compact: 0,
  walk: 0,
  'flush-aside': 0,
};

/** Step frequencies that add full disks and failing syncs to `BASE_STEP_WEIGHTS`. */
export const DISK_FAULT_STEP_WEIGHTS: RandomWeightsByStepKind = {
  ...BASE_STEP_WEIGHTS,
  restart: 4,
  full: 2,
  room: 4,
  'fail-sync': 1,
};

/**
 * Step frequencies that write more keys and bytes, so that memtables fill and tables are compacted while snapshots are
 * open.
 */
export const COMPACTION_STEP_WEIGHTS: RandomWeightsByStepKind = {
  ...BASE_STEP_WEIGHTS,
  read: 16,
  flush: 6,
  burst: 12,
  compact: 1,
  walk: 6,
};

export const COMPACTION_FAULT_STEP_WEIGHTS: RandomWeightsByStepKind = {
  ...COMPACTION_STEP_WEIGHTS,
  restart: 4,
  full: 2,
  room: 4,
  'fail-sync': 1,
};

/** Step frequencies that rotate the log and freeze memtables while keys are being read and written. */
export const FLUSH_STEP_WEIGHTS: RandomWeightsByStepKind = {
  ...COMPACTION_FAULT_STEP_WEIGHTS,
  read: 30,
  'flush-aside': 12,
};

const FEW_KEYS = 6;
const KEYS = 24;

export function generateWorkloadScript(
  random: SimRandom,
  steps: number,
  weights: RandomWeightsByStepKind,
): WorkloadScriptStep[] {
  const kinds = (Object.keys(weights) as WorkloadScriptStep['kind'][]).flatMap((kind) =>
    Array.from({ length: weights[kind] }, () => kind),
  );
  return Array.from({ length: steps }, () => generateStep(random, random.pick(kinds), weights.burst > 0));
}

function generateStep(random: SimRandom, kind: WorkloadScriptStep['kind'], manyKeys: boolean): WorkloadScriptStep {
  // Pick the key for this step. At least half of all steps pick from a small set of keys, so that each of those keys is
  // written many times.
  const key = random.below(manyKeys && random.chance(0.5) ? KEYS : FEW_KEYS);
  const valueBytes = random.chance(0.1) ? random.below(3000) : random.below(200);
  switch (kind) {
    case 'write':
      return { kind, key, valueBytes, ttlMs: random.chance(0.2) ? 1 + random.below(40) : 0 };
    case 'update':
      return { kind, key, valueBytes, wanted: random.chance(0.5) ? 'absent' : 'present' };
    case 'delete':
    case 'read':
    case 'ship':
      return { kind, key };
    case 'pass':
      return { kind, ms: random.chance(0.1) ? 2000 : 1 + random.below(10) };
    case 'jump':
      return { kind, ms: random.pick([-5000, -50, 50, 20_000, 3_600_000]) };
    case 'restart':
      return { kind, how: random.pick(['clean', 'process', 'power'] as const) };
    case 'burst':
      return { kind, key, writes: 4 + random.below(10), valueBytes: random.below(400) };
    case 'walk':
      return { kind, entries: random.below(10) };
    default:
      return { kind };
  }
}

/** Returns the distinct keys written by a `burst` step, which performs `writes` writes starting at `key`. */
export function keysOfWriteBurst(key: number, writes: number): number[] {
  return Array.from({ length: writes }, (_, n) => (key + n) % KEYS);
}
