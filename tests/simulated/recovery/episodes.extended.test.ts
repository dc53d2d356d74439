/** Each kind of episode runs once in a small cluster run, and its checker notices when the promise is broken. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { ClusterRun } from '@torc/sim/cluster/cluster-run';
import type { EpisodeKind } from '@torc/sim/cluster/fault-plan';
import type { ClusterPlan } from '@torc/sim/cluster/plan';

const EVERY_MS = 25_000;

/** The episodes follow each other, and the only client keeps the run alive. */
function planOf(nodes: number, episodes: readonly (readonly [EpisodeKind, lastsMs: number])[]): ClusterPlan {
  const members = Array.from({ length: nodes }, (_, n) => ({ id: `n${n}`, host: `h${n}`, rack: `r${n}`, dc: 'd' }));
  const levels = { reads: ['strict'], writes: ['strict'] } as const;
  const client = { name: 'c', operations: 4 * (episodes.length + 1), dc: null, hurry: 0, ...levels };
  return {
    format: 2,
    seed: 1,
    shape: { members, partitionBits: 2, copies: [{ dc: 'd', copies: nodes }] },
    workload: { keys: 12, pace: { pauseMs: 10, burst: 4, everyMs: EVERY_MS }, clients: [client] },
    faults: episodes.map(([kind, lastsMs], n) => {
      return { kind, atMs: 3000 + n * EVERY_MS, lastsMs, node: 0, side: [1], loss: 'dropped', ms: 1 };
    }),
  };
}

async function runEpisodes(plan: ClusterPlan, judged: readonly string[]): Promise<void> {
  const { faults, reached, violations } = await new ClusterRun({ plan }).run();
  assert.deepEqual(violations, []);
  for (const { kind } of plan.faults) assert.equal(faults.get(kind), 1, kind);
  for (const check of judged) assert.ok(reached.has(`judged: ${check}`), check);
}

const PARTIAL_FAILURES = planOf(3, [
  ['link-silent', 6000],
  ['starved', 12_000],
]);

it('a ring serves through a broken link, and replaces a starved leader', () =>
  runEpisodes(PARTIAL_FAILURES, ['calls beside a broken link', 'leaders, link-silent', 'leaders, starved']));

it('the checkers notice a broken link that is not relayed', async () => {
  // In many runs an election happens to move the leaders to the third member, and every node then serves.
  const plan = planOf(3, [['link-silent', 6000]]);
  let violations: readonly string[] = [];
  for (let seed = 1; seed <= 20 && violations.length === 0; seed += 1)
    ({ violations } = await new ClusterRun({ plan: { ...plan, seed }, planted: ['broken-link-not-relayed'] }).run());
  assert.match(violations.join('\n'), /although .* were reachable/);
});

it('the checkers notice a starved leader that stays', async () => {
  const { violations } = await new ClusterRun({ plan: PARTIAL_FAILURES, planted: ['slow-leader-stays'] }).run();
  assert.match(violations.join('\n'), /still leads partition/);
});

it('settings change while a member is away', () => {
  const plan = planOf(3, [
    ['level-change', 2000],
    ['user-change', 2000],
  ]);
  return runEpisodes(plan, ['complete changes of levels', 'complete changes of users']);
});

it('a ring of five survives a reverted machine and two lost disks, and invents nothing after three', () => {
  const plan = planOf(5, [
    ['vm-reverted-cut-off', 2000],
    ['disks-lost', 2000],
    ['most-disks-lost', 2000],
  ]);
  return runEpisodes(plan, []);
});
