/** Tests a single node with a crash at every disk operation, and with all faults combined from random seeds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FRAME_HEADER_BYTES } from '@torc/storage/commit-log/frame';
import { SEED } from '@torc/testkit/seed';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { CRASH_TIMINGS_IN_OPERATION } from '@torc/sim/disk/operations';
import { SimRandom } from '@torc/sim/random';
import { enumerateCrashes } from '@torc/sim/runs/crash-enumeration';
import { FileTruncationRun } from '@torc/sim/runs/file-truncation-run';
import { BitFlipRun } from '@torc/sim/runs/bit-flip-run';
import { SingleNodeCrashRun, type SingleNodeCrashRunResult } from '@torc/sim/runs/node-run';
import {
  FLUSH_STEP_WEIGHTS,
  COMPACTION_FAULT_STEP_WEIGHTS,
  DISK_FAULT_STEP_WEIGHTS,
  type RandomWeightsByStepKind,
} from '@torc/sim/runs/workload-script';

const SCRIPTS = [11, 12];
const STEPS = 18;
const MIN_POINTS = 500;
const HARSH_RUNS = 120;

const RARE_BRANCHES = [
  'segment-rolled',
  'memtable-flushed',
  'compacted-into-the-bottom',
  'manifest-rolled',
  'flush-failed',
  'tables-read-from',
  'read-on-the-pool',
  'read-in-a-later-turn',
  'tail-rewritten',
  'torn-tail-cut',
  'batch-refused-by-full-disk',
  'older-segment-written-over',
  'disk-full',
  'disk-has-room-again',
  'sync-on-the-pool',
  'stopped-by-failed-sync',
];

const SHAPES: readonly RandomWeightsByStepKind[] = [
  COMPACTION_FAULT_STEP_WEIGHTS,
  DISK_FAULT_STEP_WEIGHTS,
  FLUSH_STEP_WEIGHTS,
];

function harshRun(seed: number): Promise<SingleNodeCrashRunResult> {
  const random = new SimRandom(seed).fork('harsh run');
  const crash = { operation: 1 + random.below(150), moment: random.pick(CRASH_TIMINGS_IN_OPERATION) };
  return new SingleNodeCrashRun({
    seed,
    steps: 80,
    weights: SHAPES[seed % SHAPES.length] as RandomWeightsByStepKind,
    crash,
  }).run();
}

test('a crash at any disk operation, in any loss mode, violates neither durability nor causality', async () => {
  let points = 0;
  const losses = new Set<string>();
  const struck = new Set<string | undefined>();
  const violations: string[] = [];
  for (const seed of SCRIPTS) {
    for await (const run of enumerateCrashes(seed, STEPS)) {
      points += 1;
      losses.add(run.loss);
      struck.add(run.struck);
      const { operation, moment } = run.crash;
      for (const violation of run.violations) {
        violations.push(`seed ${seed}, crash ${moment} operation ${operation}, ${run.loss}: ${violation}`);
      }
    }
  }
  assert.deepEqual(violations, []);
  assert.ok(points >= MIN_POINTS, `${points} crash points`);
  assert.equal(losses.size, UNSYNCED_DATA_LOSS_MODES.length + 1);
  for (const where of ['flush', 'compact', 'manifest', 'log', 'start']) assert.ok(struck.has(where), where);
});

test(`${HARSH_RUNS} simulations with disk faults violate no invariant, and reach all RARE_BRANCHES`, async () => {
  const reached = new Map<string, number>();
  for (let seed = SEED; seed < SEED + HARSH_RUNS; seed += 1) {
    const result = await harshRun(seed).catch((error: unknown) => {
      throw new Error(`seed ${seed} (TORC_SEED=${seed} repeats it)`, { cause: error });
    });
    assert.deepEqual(result.violations, [], `seed ${seed} (TORC_SEED=${seed} repeats it)`);
    for (const [branch, count] of result.reached) reached.set(branch, (reached.get(branch) ?? 0) + count);
  }
  const missing = RARE_BRANCHES.filter((branch) => !reached.has(branch));
  assert.deepEqual(missing, [], `not reached from TORC_SEED=${SEED}`);
});

test('two single-node simulations with the same seed have identical results', async () => {
  for (let seed = SEED; seed < SEED + 10; seed += 1) {
    assert.deepEqual(await harshRun(seed), await harshRun(seed), `seed ${seed}`);
  }
});

test('single-node simulations with different seeds have different results', async () => {
  const [one, other] = [await harshRun(1), await harshRun(2)];
  assert.notDeepEqual(
    [one.operations, one.writes, [...one.reached]],
    [other.operations, other.writes, [...other.reached]],
  );
});

for (const clean of [true, false]) {
  test(`a bit flip in any byte of a data directory is detected after a ${clean ? 'clean stop' : 'kill'}`, async () => {
    const { flips, errors, damagedReads, scrubbed, bytes, violations } = await new BitFlipRun(7, clean).run();
    assert.deepEqual(violations, []);
    assert.ok(flips > 2000, `${flips} bytes`);
    for (const kind of ['table', 'log']) assert.ok((bytes.get(kind) ?? 0) > 500, kind);
    // After a clean stop the manifest is smaller, because it contains only its snapshot.
    assert.ok((bytes.get('manifest') ?? 0) > (clean ? 250 : 500), `manifest: ${bytes.get('manifest')}`);
    const damaged = errors + damagedReads + scrubbed;
    // After a clean stop, the manifest records where the log ends, and its snapshot holds everything else. Only flips
    // in the manifest's own end marker are not reported as corruption.
    if (clean) assert.equal(damaged, flips - FRAME_HEADER_BYTES, 'only the mark that ends the manifest can be cut');
    else assert.ok(damaged < flips - 2 * FRAME_HEADER_BYTES);
  });
}

test('truncating or removing a file of a cleanly closed data directory never loses data silently', async () => {
  for (const seed of [1, 2, 3]) {
    const { cuts, refused, violations } = await new FileTruncationRun(seed).run();
    assert.deepEqual(violations, []);
    assert.ok(cuts > 300 && refused > 300, `${refused} of ${cuts} refused`);
  }
});
