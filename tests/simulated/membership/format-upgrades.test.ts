/** A row that is added to the table of format upgrades, and that members of the previous release do not support. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { MIN_PROTOCOL, PROTOCOL } from '@torc/base/protocol';
import { withTargetPlacement } from '@torc/cluster/placement/target-placement';
import { FORMAT_UPGRADES, type FormatName, type FormatUpgrade } from '@torc/cluster/format-upgrades';
import { labelOf, withLabel } from '@torc/cluster/topology/labels';
import { SimRing } from '@torc/testkit/sim-ring';

const NAME = 'example' as FormatName;

function addRow(t: TestContext, when: FormatUpgrade['when']): FormatUpgrade {
  const row: FormatUpgrade = {
    minProtocol: PROTOCOL,
    isIn: (topology) => labelOf(topology, NAME) !== undefined,
    addTo: (topology) => withLabel(withTargetPlacement(topology), NAME, 'yes'),
    when,
  };
  Object.assign(FORMAT_UPGRADES, { [NAME]: row });
  t.after(() => Reflect.deleteProperty(FORMAT_UPGRADES, NAME));
  return row;
}

async function restart(ring: SimRing, id: string, protocol?: number): Promise<void> {
  await ring.stopNode(id);
  await ring.startNode(id, protocol);
  await ring.world.pass(3000);
}

for (const [name, when] of [
  ['on first use', 'first-use'],
  ['on a condition', () => true],
] as const) {
  test(`an upgrade ${name} waits for an older member, even one that is down`, async (t) => {
    const row = addRow(t, when);
    const ring = await SimRing.start({ absent: ['n3'] });
    const { world } = ring;
    const obstacle = async (): Promise<string> => {
      const { pendingFormats } = ring.node('n1').node;
      if (when === 'first-use') await world.settle(pendingFormats[NAME]?.attempt() ?? Promise.resolve());
      await world.pass(3000);
      assert.equal(row.isIn(world.topology), pendingFormats[NAME] === undefined);
      return pendingFormats[NAME]?.obstacle ?? 'none';
    };
    assert.match(await obstacle(), /n3 is unreachable and may run an older release/);
    await ring.startNode('n3', MIN_PROTOCOL);
    await world.pass(3000);
    assert.match(await obstacle(), /n3 runs an older release/);
    assert.ok(ring.node('n1').peers.isConnected(ring.sim('n3').actor));
    await ring.stopNode('n3');
    assert.match(await obstacle(), /n3 runs an older release/);
    await restart(ring, 'n1');
    assert.match(await obstacle(), /n3 is unreachable and may run an older release/);
    await ring.startNode('n3');
    await world.pass(3000);
    assert.equal(row.isIn(world.topology), when !== 'first-use');
    assert.equal(await obstacle(), 'none');
    await restart(ring, 'n3', MIN_PROTOCOL);
    assert.deepEqual([...ring.node('n1').peers.incompatible], [[ring.sim('n3').actor, MIN_PROTOCOL]]);
  });
}

test('an upgrade waits for its condition, but not for a member that was seen before it went down', async (t) => {
  let isDue = false;
  const row = addRow(t, () => isDue);
  const ring = await SimRing.start();
  assert.equal(row.isIn(ring.world.topology), false);
  await ring.stopNode('n3');
  isDue = true;
  await ring.world.pass(5000);
  assert.equal(row.isIn(ring.world.topology), true);
});
