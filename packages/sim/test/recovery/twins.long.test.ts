/** A second process starts on a copy of a member's disk, at another address, while the first still runs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compose } from '@torc/node/compose';
import type { Member, Membership } from '@torc/node/member';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { SimClock } from '../../src/clock.ts';
import { type DiskImage, SimDisk } from '../../src/disk/disk.ts';
import { enginePorts } from '../../src/runs/engine-setting.ts';
import type { Story } from '../cluster/story.ts';
import { assertRead, isCaughtUp, restart, startRing, writeAll } from './ring.ts';

interface Twin {
  readonly member: Member;
  /** The errors that stopped the process, if any. */
  readonly errors: readonly Error[];
}

/** Starts a copy of a3 on a host of the network. Peers do not dial it. */
async function startTwin(story: Story, host: string, image: DiskImage): Promise<Twin> {
  const { world, probe } = story;
  const original = story.sim('a3');
  const random = story.random.fork(host);
  const clock = new SimClock(world.scheduler, { wallStartMs: original.clock.wallMs() - world.scheduler.nowMs() });
  const disk = new SimDisk({ clock, random }, { image });
  const membership: Membership = {
    actor: original.actor,
    topology: story.node('a1').ring.topology,
    transport: (identity) => world.network.open({ host, address: host, clock, identity }),
  };
  const errors: Error[] = [];
  const listener = { durable(): void {}, refused(): void {}, stopped: (error: Error) => void errors.push(error) };
  const ports = enginePorts({ clock, disk, random, probe });
  const { member } = await world.settle(compose(ports, listener, DEFAULT_NODE_OPTIONS, membership));
  return { member: member ?? assert.fail('it has a membership'), errors };
}

for (const isCutOff of [true, false]) {
  test(`a node stops when its duplicate joins, ${isCutOff ? 'once it reconnects' : 'although it is connected'}`, async () => {
    const story = await startRing(`twin ${isCutOff}`);
    const { epoch } = story.node('a1').ring;
    story.world.network.addHost({ name: 'twin' });
    const cut = isCutOff ? story.cutOff('a3') : undefined;
    const twin = await startTwin(story, 'twin', story.sim('a3').copyDisk());
    await story.until(() => twin.member.recoveryStatus.state === 'sound');
    if (cut !== undefined) {
      await story.world.pass(15_000);
      await writeAll(story, 'a1', 'a');
      cut.heal();
    }
    await story.until(() => story.sim('a3').member === undefined, 10_000);
    await assertRead(story, 'a1', 'a');
    assert.deepEqual(twin.errors, []);
    assert.equal(story.node('a1').ring.epoch, epoch, 'no replica was rebuilt');
  });
}

test('of two duplicates of a node that are first accepted by different peers, at least one stops', async () => {
  const story = await startRing('two twins');
  const { network } = story.world;
  const image = story.sim('a3').copyDisk();
  story.sim('a3').crash('process');
  for (const name of ['left', 'right']) network.addHost({ name });
  const cuts = [network.cut(['left'], ['h-a2']), network.cut(['right'], ['h-a1'])];
  const twins = [await startTwin(story, 'left', image), await startTwin(story, 'right', image)];
  await story.until(() => twins.every(({ member }) => member.recoveryStatus.state === 'sound'));
  for (const cut of cuts) cut.heal();
  await story.until(() => twins.some(({ errors }) => errors.length > 0), 30_000);
});

test('reconnects, restarts and an outdated disk are not mistaken for a duplicate node', async () => {
  const story = await startRing('no twin');
  const old = story.sim('a2').copyDisk();
  for (const id of ['a1', 'a2', 'a3']) await restart(story, id);
  const cut = story.cutOff('a1');
  await story.world.pass(15_000);
  cut.heal();
  story.sim('a2').restoreDisk(old);
  await story.world.settle(story.sim('a2').start());
  await story.world.pass(5000);
  await story.until(() => isCaughtUp(story));
});
