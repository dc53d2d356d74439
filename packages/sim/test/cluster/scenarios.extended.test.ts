/** Tests that the scenarios meet their expectations, and that a wrong expectation is reported. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parsePlan } from '../../src/cluster/plan.ts';
import { runScenario } from '../../src/cluster/scenario-run.ts';
import { DC_LOSS_SCENARIO } from '../../src/cluster/scenarios/dc-loss.ts';
import { LAST_NODE_SCENARIO } from '../../src/cluster/scenarios/last-node.ts';

test('the last node rejects commands by default, and at sloppy takes writes and hands them off', async () => {
  const { rows, violations } = await runScenario(LAST_NODE_SCENARIO);
  assert.deepEqual(violations, []);
  const during = rows.filter(({ phase }) => phase === 'during');
  assert.ok(during.length === 4 && during.every(({ asked }) => asked > 5));
});

test('during the loss of a data centre, local_quorum works, each_quorum writes fail, and nothing is lost', async () => {
  // Use a quarter of the load. `npm run sim -- --scenario dc-loss` runs the full load.
  const workload = { ...DC_LOSS_SCENARIO.plan.workload, pace: { pauseMs: 3400, burst: 0, everyMs: 0 } };
  const clients = workload.clients.map((client) => ({ ...client, operations: client.operations / 4 }));
  const plan = parsePlan(JSON.parse(JSON.stringify({ ...DC_LOSS_SCENARIO.plan, workload: { ...workload, clients } })));
  const { rows, violations } = await runScenario({ ...DC_LOSS_SCENARIO, plan });
  assert.deepEqual(violations, []);
  assert.ok(!rows.some(({ phase, dc }) => phase === 'during' && dc === 'd1'), 'its own clients found nobody');
  // Check the results directly too: during the outage, each_quorum writes were attempted and none succeeded.
  const during = rows.filter(
    ({ phase, level, kind }) => kind === 'write' && phase === 'during' && level === 'each_quorum',
  );
  assert.ok(during.length === 2 && during.every(({ asked, applied }) => asked > 5 && applied === 0));
});

test('a simulation scenario reports a violation if a request success rate is outside its expected range', async () => {
  const clients = DC_LOSS_SCENARIO.plan.workload.clients.map((client) => ({ ...client, operations: 5 }));
  const wrong = { phase: 'before', dc: 'd2', kind: 'write', level: 'local_quorum', maxApplied: 0 } as const;
  const none = { phase: 'after', dc: 'd2', kind: 'write', level: 'local_quorum', minApplied: 0.5 } as const;
  const { violations } = await runScenario({
    ...DC_LOSS_SCENARIO,
    plan: { ...DC_LOSS_SCENARIO.plan, faults: [], workload: { ...DC_LOSS_SCENARIO.plan.workload, clients } },
    expects: [wrong, none],
  });
  assert.equal(violations.length, 2, violations.join('\n'));
  assert.match(
    violations[0] as string,
    /before the loss, writes of d2 at local_quorum: expected a success rate of at most 0/,
  );
  assert.match(violations[1] as string, /no request completed/);
});
