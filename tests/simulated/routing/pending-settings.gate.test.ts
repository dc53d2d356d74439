/** A change of ring-wide settings is reported as pending until every member has stored it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DatabaseStatus } from '@torc/control/status/database-status';
import { ringStatus } from '@torc/control/status/ring-status';
import { runAbsentMemberSettingsScenario } from '@torc/sim/workloads/absent-member-settings';
import type { SimRing } from '@torc/testkit/sim-ring';
import { startRing } from './default-levels.ts';

/** Sends a subcommand of TORC.DB, and returns the pending databases in its reply. */
async function pendingAfter(ring: SimRing, id: string, subcommand: string): Promise<string[]> {
  const all = JSON.parse(String(await ring.pipeline(id)(`TORC.DB ${subcommand}`))) as DatabaseStatus[];
  return all.flatMap(({ db, pendingMembers }) => (pendingMembers ? [`${db}: ${pendingMembers.join()}`] : []));
}

test('settings are pending for exactly as long as a cut-off member applies the old ones', async () => {
  assert.deepEqual(await runAbsentMemberSettingsScenario(1, []), []);
});

test('TORC.DB names the absent member for the changed databases only, until it returns', async () => {
  const ring = await startRing({}, '0 WRITE strict');
  assert.deepEqual(await pendingAfter(ring, 'n2', 'LIST'), []);
  await ring.world.pass(2000);
  const cut = ring.cutOff('n3');
  assert.deepEqual(await pendingAfter(ring, 'n1', 'LEVELS 1 WRITE strict'), ['1: n3']);
  assert.deepEqual(await pendingAfter(ring, 'n2', 'CACHE 2 1mb allkeys-lru'), ['1: n3', '2: n3']);
  cut.heal();
  await ring.world.pass(5000);
  for (const id of ['n1', 'n2']) assert.deepEqual(await pendingAfter(ring, id, 'LIST'), []);
});

test('a rising eviction horizon is no pending setting', async () => {
  const ring = await startRing({});
  await pendingAfter(ring, 'n1', 'CACHE 2 1mb allkeys-lru');
  await ring.stopNode('n3');
  await ring.world.settle(ring.node('n1').node.evictor.settings.raiseHorizon(2, 1000));
  await ring.world.pass(2000);
  assert.deepEqual(ringStatus(ring.node('n1')).pendingSettings, []);
});

test('settings that every member has confirmed are not pending after a restart', async () => {
  const ring = await startRing({}, '0 WRITE strict');
  await pendingAfter(ring, 'n1', 'CACHE 2 1mb allkeys-lru');
  await ring.world.pass(3000);
  await ring.stopNode('n3');
  await ring.world.settle(ring.node('n1').node.evictor.settings.raiseHorizon(2, 1000));
  ring.sim('n1').crash('process');
  await ring.startNode('n1');
  await ring.world.pass(3000);
  assert.deepEqual(ringStatus(ring.node('n1')).pendingSettings, []);
  assert.deepEqual(await pendingAfter(ring, 'n1', 'LEVELS 1 WRITE strict'), ['1: n3']);
});
