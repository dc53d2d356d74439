/** A ring takes the newest formats that its members can read, unasked and in one change of its topology. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MIN_PROTOCOL, PROTOCOL } from '@torc/base/protocol';
import { hasFormats } from '@torc/cluster/format-upgrades';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import { runRollingUpgradeWorkload } from '@torc/sim/workloads/rolling-upgrade';
import { SimRing } from '@torc/testkit/sim-ring';

/** A ring with the format number 5, in which a default ring starts. */
const OUTDATED = { formats: 'voting', partitionBits: 1, partitionsPerMember: 0 } as const;

const SLOPPY = 'TORC.DB LEVELS 0 READ sloppy';
const ACROSS_DATABASES = 'COPY string copy DB 1';

function agreedProtocol({ world }: SimRing): number | undefined {
  return [PROTOCOL, MIN_PROTOCOL].find((protocol) => hasFormats(world.topology, protocol));
}

async function remove(ring: SimRing, node: string): Promise<void> {
  const removal = callMembershipApi(ring.sim('n1'), (api) => api.apply({ kind: 'remove', node }));
  const change = await ring.world.settle(removal);
  assert.ok(change !== undefined && !('refused' in change), JSON.stringify(change));
  await ring.world.until(() => agreedProtocol(ring) === PROTOCOL, { stepMs: 200 });
}

test("this release's formats wait for an older member, even one that is down, and then lock it out", async () => {
  assert.deepEqual(await runRollingUpgradeWorkload(1, []), []);
});

test('a ring whose members all have this release takes all formats in one change', async () => {
  const ring = await SimRing.start(OUTDATED);
  assert.equal(agreedProtocol(ring), PROTOCOL);
  assert.deepEqual(
    ring.world.topology.history?.map(({ text }) => text),
    ['format number 9; levels-version: 2'],
  );
});

test('commands that come before the upgrade of a new ring wait for it', async () => {
  for (const [command, reply] of [
    ['TORC.FEED START', /^OK$/],
    [SLOPPY, /sloppy/],
    [ACROSS_DATABASES, /^0$/],
  ] as const) {
    const ring = new SimRing(OUTDATED);
    await ring.world.settle(Promise.all(ring.world.members.map((member) => member.start())));
    await ring.world.pass(50);
    assert.equal(agreedProtocol(ring), undefined);
    assert.match(String(await ring.pipeline('n2')(command)), reply);
  }
});

test('a member that has not been seen delays the upgrade, but its removal brings the formats', async () => {
  const ring = await SimRing.start({ ...OUTDATED, nodes: 4, unsharded: [0, 1], absent: ['n4'] });
  const ask = ring.pipeline('n1');
  assert.equal(agreedProtocol(ring), undefined);
  assert.deepEqual(await ask('SET string a', 'RPUSH list a'), ['OK', 1]);
  assert.match(String(await ask(ACROSS_DATABASES)), /member n4 is unreachable/);
  await remove(ring, 'n4');
  assert.deepEqual(await ask(ACROSS_DATABASES, 'TORC.FEED START'), [1, 'OK']);
});

test('a member of this release proposes the upgrade if the leading voter has the previous one', async () => {
  const ring = await SimRing.start({ ...OUTDATED, older: ['n1', 'n2'] });
  assert.equal(agreedProtocol(ring), MIN_PROTOCOL);
  assert.equal(ring.world.topology.history?.at(-1)?.by, 'n3');
});

test('founders on empty disks change no topology while the member with the real one is down', async () => {
  const ring = await SimRing.start(OUTDATED);
  const { epoch } = ring.world.topology;
  for (const member of ring.world.members) member.crash('process');
  for (const id of ['n1', 'n2']) ring.sim(id).loseDisk();
  await ring.world.start(['n3']);
  await ring.world.pass(5000);
  assert.ok(ring.node('n1').ring.epoch < epoch);
});

test('a member that is too old to be a peer delays all formats, and the commands that need them name it', async () => {
  const ring = new SimRing({ ...OUTDATED, nodes: 4, unsharded: [0, 1] });
  ring.sim('n4').protocol = MIN_PROTOCOL - 1;
  await ring.start();
  assert.equal(agreedProtocol(ring), undefined);
  const ask = ring.pipeline('n1');
  await ask('SET string a');
  for (const command of ['TORC.FEED START', SLOPPY, ACROSS_DATABASES])
    assert.match(String(await ask(command)), /member n4 runs an older release/, command);
  await remove(ring, 'n4');
});

test('a ring with a fixed authority stores collections before all its members have started', async () => {
  const ring = await SimRing.start({ ...OUTDATED, formats: 'oldest', unsharded: [], absent: ['n3'] });
  const ask = ring.pipeline('n1');
  assert.deepEqual(await ask('RPUSH list a'), [1]);
  assert.match(String(await ask('TORC.FEED START')), /member n3 is unreachable/);
  await ring.startNode('n3');
  await ring.world.pass(3000);
  assert.equal(agreedProtocol(ring), PROTOCOL);
  assert.deepEqual(await ring.pipeline('n3')('LRANGE list 0 -1'), [['a']]);
});
