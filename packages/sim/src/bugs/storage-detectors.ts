/** The detectors that run one node or its storage engine. */
import { CRASH_TIMINGS_IN_OPERATION } from '../disk/operations.ts';
import { SimRandom } from '../random.ts';
import { StorageEngineRun } from '../runs/engine-run.ts';
import { FileTruncationRun } from '../runs/file-truncation-run.ts';
import { FlushCrashRun } from '../runs/flush-crash-run.ts';
import { BitFlipRun } from '../runs/bit-flip-run.ts';
import { SingleNodeCrashRun } from '../runs/node-run.ts';
import {
  FLUSH_STEP_WEIGHTS,
  COMPACTION_FAULT_STEP_WEIGHTS,
  DISK_FAULT_STEP_WEIGHTS,
  type RandomWeightsByStepKind,
} from '../runs/workload-script.ts';
import type { BugDetector } from './bug-detector.ts';

/**
 * Checks the durability and causality of a node under crashes, full disks, failing syncs, kills and clock jumps. The
 * node has either few keys with long histories, or many keys in many tables.
 */
export const nodeRun: BugDetector = nodeRunOf((seed) =>
  seed % 2 === 0 ? COMPACTION_FAULT_STEP_WEIGHTS : DISK_FAULT_STEP_WEIGHTS,
);

/** The single-node check `nodeRun`, with memtable flushes running in the background. */
export const flushingRun: BugDetector = nodeRunOf(() => FLUSH_STEP_WEIGHTS);

function nodeRunOf(weightsOf: (seed: number) => RandomWeightsByStepKind): BugDetector {
  return {
    name: 'node run: durability and causality',
    cost: 1,
    async run(seed, planted) {
      const random = new SimRandom(seed).fork('bug run');
      const crash = { operation: 1 + random.below(150), moment: random.pick(CRASH_TIMINGS_IN_OPERATION) };
      return (await new SingleNodeCrashRun({ seed, steps: 80, weights: weightsOf(seed), planted, crash }).run())
        .violations;
    },
  };
}

/**
 * Compares a bare storage engine, including its open snapshots, against an in-memory map. Odd seeds also corrupt
 * tables.
 */
export const engineRun: BugDetector = {
  name: 'engine run: equal to the model',
  cost: 1,
  async run(seed, planted) {
    return (await new StorageEngineRun({ seed, steps: 80, flips: seed % 2 === 1, planted }).run()).violations;
  },
};

export const keyIndexRun: BugDetector = {
  name: 'engine run: the key index lists the model',
  cost: 1,
  async run(seed, planted) {
    return (await new StorageEngineRun({ seed, steps: 400, flips: false, listsNames: true, planted }).run()).violations;
  },
};

/** Corrupts each byte of a small data directory in turn. */
export const flips: BugDetector = {
  name: 'bit flips: the right value or an error',
  cost: 50,
  async run(seed, planted) {
    return (await new BitFlipRun(seed, seed % 2 === 0, planted).run()).violations;
  },
};

/** Truncates each file of a cleanly closed data directory in turn. */
export const cuts: BugDetector = {
  name: 'files cut short: the right value or an error',
  cost: 10,
  async run(seed, planted) {
    return (await new FileTruncationRun(seed, planted).run()).violations;
  },
};

export const flushCrashRun: BugDetector = {
  name: 'flush run: keys and counts after a crash',
  cost: 10,
  run: async (seed, planted) => (await new FlushCrashRun({ seed, planted }).run()).violations,
};
