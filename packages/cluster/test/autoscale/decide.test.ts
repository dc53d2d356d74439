/**
 * Compares the autoscaler's decisions for various load curves with golden files. `TORC_WRITE_PAGES=1` rewrites the
 * files: review the diff.
 *
 * The curves defined here are functions of time, run against a model ring that carries out every decision. Each
 * `NAME.jsonl` file was recorded on a real ring. Its first line is the policy, and the other lines are the output of
 * `torc autoscale --advise --json`.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { seededRandom } from '@torc/base/distributions/random';
import {
  decideScaling,
  type ScalingDecision,
  initialAutoscalerState,
  type ClusterLoadMetrics,
} from '../../src/autoscale/decide.ts';
import { DEFAULT_POLICY, type Policy } from '../../src/autoscale/policy.ts';

const FOLDER = new URL('curves/', import.meta.url);
const HOUR_MS = 3_600_000;
const CHANGE_MS = 300_000;

const CALM: ClusterLoadMetrics = {
  nodes: 3,
  silent: 0,
  replicas: 1,
  disk: 0.1,
  eventLoop: 0.1,
  p99Ms: 2,
  commands: 0,
  hotPartition: 0.01,
  isChanging: false,
  isReplicated: true,
};

interface Curve {
  readonly hours: number;
  readonly nodes: number;
  readonly policy?: Partial<Policy>;
  /** `undefined` if the autoscaler is not running at this time. */
  at(hour: number, nodes: number, random: () => number): Partial<ClusterLoadMetrics> | undefined;
}

const CURVES: Readonly<Record<string, Curve>> = {
  'a-day': {
    hours: 30,
    nodes: 3,
    at: (hour, nodes) => ({ eventLoop: (2 - 1.6 * Math.cos((Math.PI * hour) / 12)) / nodes }),
  },
  spikes: { hours: 2, nodes: 3, at: (hour) => ({ eventLoop: hour % 0.5 < 0.15 ? 0.95 : 0.4 }) },
  'a-disk-fills': {
    hours: 12,
    nodes: 3,
    policy: { maxNodes: 5 },
    at: (hour, nodes) => ({ disk: (1.5 + 0.2 * hour) / nodes, hotPartition: 0.9 }),
  },
  'one-hot-partition': {
    hours: 2,
    nodes: 3,
    at: (hour) => ({ eventLoop: 0.65, hotPartition: hour < 1.8 ? 0.8 : 0.1 }),
  },
  'slow-answers': {
    hours: 2,
    nodes: 3,
    policy: { grow: { ...DEFAULT_POLICY.grow, thresholds: { p99Ms: 20 } } },
    at: (_, nodes) => ({ p99Ms: 100 / nodes, eventLoop: 0.4 }),
  },
  'an-outage-at-night': {
    hours: 8,
    nodes: 4,
    at: (hour) => ({ silent: hour < 3 ? 1 : 2 * Number(hour < 4), isReplicated: hour >= 6 }),
  },
  'no-headroom': {
    hours: 3,
    nodes: 4,
    policy: { shrink: { ...DEFAULT_POLICY.shrink, thresholds: { eventLoop: 0.3 } } },
    at: (_, nodes) => ({ disk: 2 / nodes }),
  },
  'a-gap': { hours: 1.2, nodes: 3, at: (hour) => (hour > 0.1 && hour < 0.9 ? undefined : { eventLoop: 0.9 }) },
  'below-the-bounds': { hours: 1, nodes: 1, at: () => ({}) },
  'above-the-bounds': { hours: 1, nodes: 11, at: (hour) => ({ eventLoop: 0.5, isReplicated: hour > 0.5 }) },
};

interface Step {
  readonly timeMs: number;
  readonly inputs: ClusterLoadMetrics;
  readonly decision: ScalingDecision;
}

function played(curve: Curve): Step[] {
  const policy = { ...DEFAULT_POLICY, ...curve.policy };
  const [random, steps] = [seededRandom(1), [] as Step[]];
  let [memory, nodes, changingUntilMs] = [initialAutoscalerState(0), curve.nodes, 0];
  for (let timeMs = 0; timeMs < curve.hours * HOUR_MS; timeMs += policy.everyMs) {
    const load = curve.at(timeMs / HOUR_MS, nodes, random);
    if (load === undefined) continue;
    const isChanging = timeMs < changingUntilMs;
    // Moving replicas adds load too.
    const inputs = { ...CALM, ...load, nodes, ...(isChanging && { isChanging, eventLoop: 0.9 }) };
    const { decision, memory: next } = decideScaling(policy, memory, inputs, timeMs);
    memory = next;
    steps.push({ timeMs, inputs, decision });
    if (decision.action === 'hold') continue;
    nodes += decision.action === 'add' ? 1 : -1;
    changingUntilMs = timeMs + CHANGE_MS;
  }
  return steps;
}

function replayed(text: string): Step[] {
  const [policy, ...records] = text
    .trim()
    .split('\n')
    .map((line): unknown => JSON.parse(line)) as [Policy, ...Step[]];
  const beganMs = records[0]?.timeMs ?? 0;
  let memory = initialAutoscalerState(0);
  return records.map(({ inputs, timeMs }) => {
    const { decision, memory: next } = decideScaling(policy, memory, { ...CALM, ...inputs }, timeMs - beganMs);
    memory = next;
    return { timeMs: timeMs - beganMs, inputs, decision };
  });
}

/**
 * Compares decisions with a golden file, which has a line for each decision whose reason differs from the previous one.
 */
function assertGolden(name: string, steps: readonly Step[]): void {
  const news = steps.filter(({ decision }, at) => decision.reason !== steps[at - 1]?.decision.reason);
  const lines = news.map(({ timeMs, inputs, decision }) => {
    const time = new Date(timeMs).toISOString().slice(8, 19).replace('T', ' ');
    return `day ${time}  ${String(inputs.nodes).padStart(2)} nodes  ${decision.action.padEnd(6)}  ${decision.text}\n`;
  });
  const file = new URL(`${name}.golden.txt`, FOLDER);
  if (process.env['TORC_WRITE_PAGES'] === '1') writeFileSync(file, lines.join(''));
  assert.equal(lines.join(''), readFileSync(file, 'utf8'));
}

for (const [name, curve] of Object.entries(CURVES))
  test(`the decisions for the load curve "${name}" match the golden file`, () => assertGolden(name, played(curve)));

for (const file of readdirSync(FOLDER).filter((name) => name.endsWith('.jsonl'))) {
  test(`the decisions for the recorded load in ${file} match the golden file`, () =>
    assertGolden(file.replace('.jsonl', ''), replayed(readFileSync(new URL(file, FOLDER), 'utf8'))));
}

test('a noisy but steady load never causes both growth and shrinking, even with close thresholds', () => {
  const shrink = { ...DEFAULT_POLICY.shrink, thresholds: { eventLoop: 0.58 } };
  for (let load = 0.5; load < 6; load += 0.25) {
    for (const nodes of [3, 9]) {
      const at: Curve['at'] = (_, now, random) => ({ eventLoop: (load * (0.97 + 0.06 * random())) / now });
      const steps = played({ hours: 24, nodes, policy: { shrink, everyMs: 120_000 }, at });
      const actions = new Set(steps.map(({ decision }) => decision.action));
      assert.ok(!(actions.has('add') && actions.has('remove')), `a load of ${load} on ${nodes} nodes`);
    }
  }
});

test('high disk usage adds a node, unless an unsharded database alone exceeds the disk threshold', () => {
  const decisionFor = (
    seen: Partial<ClusterLoadMetrics>,
    disk: number,
    obstacle: 'fails' | null,
    policy: Partial<Policy> = {},
  ): string => {
    const nowMs = DEFAULT_POLICY.grow.pauseMs;
    const memory = { ...initialAutoscalerState(0), lookedMs: nowMs, highSinceMs: { disk: 0, eventLoop: 0 } };
    const inputs = { ...CALM, disk: 0.8, ...seen, unsharded: [{ db: 1, copies: 3, accesses: 0, disk, obstacle }] };
    const { action, reason } = decideScaling(
      { ...DEFAULT_POLICY, mayShard: [1], ...policy },
      memory,
      inputs,
      nowMs,
    ).decision;
    return `${action} ${reason}`;
  };
  assert.equal(decisionFor({ nodes: 3 }, 0.75, null, { maxNodes: 3 }), 'hold at-max');
  assert.equal(decisionFor({}, 0.6, null), 'add high');
  assert.equal(decisionFor({}, 0.75, null), 'shard unsharded');
  assert.equal(decisionFor({ nodes: DEFAULT_POLICY.maxNodes }, 0.75, null), 'shard unsharded');
  assert.equal(decisionFor({}, 0.75, 'fails'), 'hold unsharded');
  assert.equal(decisionFor({ eventLoop: 0.9 }, 0.75, 'fails'), 'add high');
});

test('a busy unsharded database is sharded only if the policy names it, and otherwise gets no further node', () => {
  const nowMs = DEFAULT_POLICY.grow.pauseMs;
  const memory = { ...initialAutoscalerState(0), lookedMs: nowMs, highSinceMs: { eventLoop: 0 } };
  const unsharded = [{ db: 0, copies: 3, accesses: 1, disk: 0, obstacle: null }];
  const decisionWith = (policy: Partial<Policy>): ScalingDecision =>
    decideScaling({ ...DEFAULT_POLICY, ...policy }, memory, { ...CALM, eventLoop: 0.9, unsharded }, nowMs).decision;
  for (const policy of [{}, { mayShard: [1] }, { hotPartition: Infinity }]) {
    const { action, text } = decisionWith(policy);
    assert.equal(action, 'hold');
    assert.match(text, /the policy does not allow sharding it: add 0 to may-shard, or run torc db shard 0$/);
  }
  assert.equal(decisionWith({ mayShard: [0] }).action, 'shard');
});

function decisionAfterCalmDay(seen: Partial<ClusterLoadMetrics>, policy: Partial<Policy> = {}): ScalingDecision {
  const nowMs = 24 * HOUR_MS;
  const memory = { ...initialAutoscalerState(0), lookedMs: nowMs, lowSinceMs: 0 };
  return decideScaling({ ...DEFAULT_POLICY, ...policy }, memory, { ...CALM, ...seen }, nowMs).decision;
}

test('the ring does not shrink below its replication factor, whatever the policy allows', () => {
  assert.equal(decisionAfterCalmDay({ nodes: 6, replicas: 5 }).action, 'remove');
  assert.equal(decisionAfterCalmDay({ nodes: 5, replicas: 5 }).reason, 'at-min');
  assert.match(
    decisionAfterCalmDay({ nodes: 5, replicas: 5 }, { maxNodes: 4 }).text,
    /is 4, but each of the 5 replicas needs a node/,
  );
});

test('the ring grows to its replication factor, but not beyond max-nodes', () => {
  assert.deepEqual(decisionAfterCalmDay({ nodes: 3, replicas: 5 }), {
    action: 'add',
    reason: 'below-min',
    text: 'each of the 5 replicas needs a node',
  });
  assert.equal(decisionAfterCalmDay({ nodes: 4, replicas: 5 }, { maxNodes: 4 }).action, 'hold');
  assert.equal(decisionAfterCalmDay({ nodes: 1, replicas: 3 }, { minNodes: 1 }).reason, 'at-min');
});

test('members without replicas count neither towards the minimum size nor as headroom', () => {
  const withoutReplicas = ['w1', 'w2'].map((node) => ({ node, dc: 'west' }));
  const reasonFor = (seen: Partial<ClusterLoadMetrics>, policy?: Partial<Policy>): string =>
    decisionAfterCalmDay({ nodes: 6, replicas: 3, withoutReplicas, ...seen }, policy).reason;
  assert.equal(reasonFor({}), 'low');
  assert.equal(reasonFor({}, { minNodes: 4 }), 'at-min');
  assert.equal(reasonFor({ replicas: 4 }), 'at-min');
  assert.equal(reasonFor({ replicas: 5 }), 'below-min');
  const shrink = { ...DEFAULT_POLICY.shrink, thresholds: { eventLoop: 0.5 } };
  assert.equal(reasonFor({ eventLoop: 0.4 }, { shrink }), 'no-headroom');
});

test('a ring with half of its members down grows only if the others hold most replicas', () => {
  const seen = { nodes: 4, silent: 2, replicas: 5, isReplicated: false };
  assert.equal(decisionAfterCalmDay(seen).reason, 'no-majority');
  assert.equal(decisionAfterCalmDay({ ...seen, coversMostReplicas: true }).action, 'add');
  assert.equal(decisionAfterCalmDay({ ...seen, silent: 1, coversMostReplicas: false }).reason, 'no-majority');
});
