/** A second process starts on a copy of a member's disk, at another address, while the first still runs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { composeNode } from '@torc/node/compose';
import { joinRing } from '@torc/control/compose';
import { memberOf, type JoinRingOptions, type RingMember } from '@torc/control/member';
import { readSmallText } from '@torc/node/documents/small-file';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import type { SimRing } from '@torc/testkit/sim-ring';
import { SimClock } from '@torc/sim/clock';
import { type DiskImage, SimDisk } from '@torc/sim/disk/disk';
import { createEnginePorts } from '@torc/sim/runs/engine-setup';
import { assertAllKeysRead, isCaughtUp, replaceDisks, restart, startRing, writeAll } from '../recovery/ring.ts';

interface Twin {
  readonly member: RingMember;
  /** The errors that stopped the process, if any. */
  readonly errors: readonly Error[];
}

/** Starts a copy of a3 on a host of the network. Peers do not dial it. */
async function startTwin(cluster: SimRing, host: string, image: DiskImage): Promise<Twin> {
  const { world, probe } = cluster;
  const original = cluster.sim('a3');
  const random = cluster.random.fork(host);
  const clock = new SimClock(world.scheduler, { wallStartMs: original.clock.wallMs() - world.scheduler.nowMs() });
  const disk = new SimDisk({ clock, random }, { image });
  const membership: JoinRingOptions = {
    actor: original.actor,
    topology: cluster.node('a1').ring.topology,
    transport: (identity) => world.network.open({ host, address: host, clock, identity }),
  };
  const errors: Error[] = [];
  const listener = { durable(): void {}, refused(): void {}, stopped: (error: Error) => void errors.push(error) };
  const ports = createEnginePorts({ clock, disk, random, probe });
  const member = memberOf(await world.settle(composeNode(ports, listener, DEFAULT_NODE_OPTIONS, joinRing(membership))));
  return { member: member ?? assert.fail('it has a membership'), errors };
}

for (const isCutOff of [true, false]) {
  test(`${isCutOff ? 'an isolated node stops on reconnecting' : 'a connected node stops'} if a clone of it has joined the ring`, async () => {
    const cluster = await startRing(`twin ${isCutOff}`);
    const { epoch } = cluster.node('a1').ring;
    cluster.world.network.addHost({ name: 'twin' });
    const cut = isCutOff ? cluster.cutOff('a3') : undefined;
    const twin = await startTwin(cluster, 'twin', cluster.sim('a3').copyDisk());
    await cluster.world.until(() => twin.member.recoveryStatus.state === 'sound');
    if (cut !== undefined) {
      await cluster.world.pass(15_000);
      await writeAll(cluster, 'a1', 'a');
      assert.equal((await cluster.write('a3', 'hinted', 'v', 'one')).outcome, 'applied');
      cut.heal();
    }
    await cluster.world.until(() => cluster.sim('a3').member === undefined, { withinMs: 10_000 });
    await assertAllKeysRead(cluster, 'a1', 'a');
    assert.deepEqual(twin.errors, []);
    cluster.sim('a3').revive('dropped');
    const saved = readSmallText(cluster.sim('a3').disk, 'cluster/lost-writes.jsonl', 1000);
    assert.equal(saved, isCutOff ? '{"db":0,"key":"hinted","type":"string","value":"v"}\n' : undefined);
    assert.equal(cluster.node('a1').ring.epoch, epoch, 'no replica was rebuilt');
  });
}

test('if two clones of a node join through different peers, at least one stops once the network heals', async () => {
  const cluster = await startRing('two twins');
  const { network } = cluster.world;
  const image = cluster.sim('a3').copyDisk();
  cluster.sim('a3').crash('process');
  for (const name of ['left', 'right']) network.addHost({ name });
  const cuts = [network.cut(['left'], ['h-a2']), network.cut(['right'], ['h-a1'])];
  const twins = [await startTwin(cluster, 'left', image), await startTwin(cluster, 'right', image)];
  await cluster.world.until(() => twins.every(({ member }) => member.recoveryStatus.state === 'sound'));
  for (const cut of cuts) cut.heal();
  await cluster.world.until(() => twins.some(({ errors }) => errors.length > 0), { withinMs: 30_000 });
});

test('if two clones of a node each reach only one peer, relays make at least one of them stop', async () => {
  const cluster = await startRing('two twins');
  const { network } = cluster.world;
  const image = cluster.sim('a3').copyDisk();
  cluster.sim('a3').crash('process');
  for (const name of ['left', 'right']) network.addHost({ name });
  network.cut(['left'], ['h-a2']);
  network.cut(['right'], ['h-a1']);
  const twins = [await startTwin(cluster, 'left', image), await startTwin(cluster, 'right', image)];
  await cluster.world.until(() => twins.some(({ errors }) => errors.length > 0), { withinMs: 30_000 });
});

test('reconnects, restarts and an outdated disk are not mistaken for a duplicate node', async () => {
  const cluster = await startRing('no twin');
  const old = cluster.sim('a2').copyDisk();
  for (const id of ['a1', 'a2', 'a3']) await restart(cluster, id);
  const cut = cluster.cutOff('a1');
  await cluster.world.pass(15_000);
  cut.heal();
  cluster.sim('a2').restoreDisk(old);
  await cluster.world.settle(cluster.sim('a2').start());
  await cluster.world.pass(5000);
  await cluster.world.until(() => isCaughtUp(cluster));
});

/** Returns a copy of a1's disk from before a2 lost its own. a2 restarts before and after the loss. */
async function copyBeforeLoss(cluster: SimRing): Promise<DiskImage> {
  const old = cluster.sim('a1').copyDisk();
  await restart(cluster, 'a2');
  await replaceDisks(cluster, 'a2');
  await cluster.world.pass(5000);
  await cluster.world.until(() => isCaughtUp(cluster));
  await restart(cluster, 'a2');
  return old;
}

test('a member is not stopped by the first restore of a peer to a time before the member lost its disk', async () => {
  const cluster = await startRing('old peer');
  const { world } = cluster;
  const old = await copyBeforeLoss(cluster);
  const restore = async () => {
    cluster.sim('a1').restoreDisk(old);
    await world.settle(cluster.sim('a1').start());
    await world.pass(5000);
  };
  await restore();
  assert.equal(cluster.sim('a2').member?.recoveryStatus.suspicionCount, 0);
  await world.until(() => isCaughtUp(cluster));
  // A second process that kept replacing this one would look the same.
  await restore();
  assert.equal(cluster.sim('a2').member, undefined);
});
