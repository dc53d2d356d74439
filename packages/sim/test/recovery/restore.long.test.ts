/**
 * Tests restores as described in `docs/operating/checkpoints.md`. Each member's backup is taken at a different
 * time.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareTerms, type Term } from '@torc/cluster/replication/term';
import { readSmallFile } from '@torc/node/membership/small-file';
import type { Story } from '../cluster/story.ts';
import { assertHeld, assertRead, isCaughtUp, KEYS, start, startRing, writeAll } from './ring.ts';

const ALL = ['a1', 'a2', 'a3'];
const PARTITIONS = [0, 1, 2, 3];

/** The content of each file, by path. */
type Backup = ReadonlyMap<string, Uint8Array>;

function filesOf(story: Story, id: string, from: string, to: string): [string, Uint8Array][] {
  const { disk } = story.sim(id);
  return disk.list(from).map((name) => [to + name, readSmallFile(disk, `${from}/${name}`, Infinity) as Uint8Array]);
}

async function backUp(story: Story, id: string): Promise<Backup> {
  const { path } = await story.world.settle(story.node(id).node.engine.checkpoint('backup'));
  return new Map([...filesOf(story, id, path, ''), ...filesOf(story, id, 'cluster', 'cluster/')]);
}

/** Stops the node and replaces its disk. */
function restore(story: Story, id: string, backup: Backup): void {
  story.sim(id).loseDisk();
  const { disk } = story.sim(id);
  disk.makeDirectory('cluster');
  for (const [path, bytes] of backup) {
    const file = disk.create(path);
    if (bytes.length > 0) file.writeNow(bytes, 0, bytes.length, 0);
    file.syncNow();
    file.close();
  }
  for (const directory of ['cluster', '']) disk.syncDirectory(directory);
}

/** Backs up a1 and a2 while the keys have the value `a`, runs `between`, and backs up a3. Then restores all three. */
async function restoredRing(seed: string, between: (story: Story) => Promise<void>): Promise<Story> {
  const story = await startRing(seed);
  const backups = [await backUp(story, 'a1'), await backUp(story, 'a2')];
  await between(story);
  await story.world.pass(500);
  backups.push(await backUp(story, 'a3'));
  await writeAll(story, 'a1', 'after the backups');
  for (const [at, id] of ALL.entries()) restore(story, id, backups[at] as Backup);
  return story;
}

async function assertEqualReplicas(story: Story): Promise<void> {
  await story.until(() => isCaughtUp(story));
  await story.world.pass(500);
  for (const partition of PARTITIONS) {
    const checks = ALL.map((id) => story.node(id).leaders.antiEntropy.check(partition, 'verify', 'urgent'));
    const verdicts = (await story.world.settle(Promise.all(checks))).flatMap((found) => found ?? []);
    assert.deepEqual(
      verdicts.map(({ verdict }) => verdict),
      ['equal', 'equal'],
    );
  }
}

function termsAt(story: Story, id: string): Term[] {
  return PARTITIONS.map((partition) => story.node(id).leaders.leadership?.termOf(partition) as Term);
}

for (const seed of [1, 2, 3]) {
  for (const lateMs of [0, 8000]) {
    test(`replicas converge if the newest backup starts ${lateMs} ms after the others, seed ${seed}`, async () => {
      const story = await restoredRing(`restore ${seed}`, (ring) => writeAll(ring, 'a1', 'b'));
      await start(story, 'a1', 'a2');
      await story.world.pass(lateMs);
      await start(story, 'a3');
      await assertEqualReplicas(story);
      for (const id of ALL) assertHeld(story, id, 'b');
    });
  }
}

test('writes and deletes after a restore win over those in a backup that starts late', async () => {
  const story = await restoredRing('written meanwhile', (ring) => writeAll(ring, 'a1', 'b'));
  const [deleted, written] = [KEYS.slice(0, 20), KEYS.slice(20)];
  await start(story, 'a1', 'a2');
  await story.world.pass(3000);
  await writeAll(story, 'a1', undefined, deleted);
  await writeAll(story, 'a2', 'c', written);
  await start(story, 'a3');
  await assertEqualReplicas(story);
  for (const key of KEYS) assert.deepEqual(story.held('a3', key), deleted.includes(key) ? [] : ['c'], key);
});

test('a delete that only the newest backup has takes effect on all replicas', async () => {
  const story = await restoredRing('deleted between', (ring) => writeAll(ring, 'a1', undefined));
  await start(story, 'a1', 'a2');
  await story.world.pass(8000);
  await start(story, 'a3');
  await assertEqualReplicas(story);
  for (const key of KEYS) assert.deepEqual(story.held('a1', key), [], key);
});

test('a restored ring reuses no term, even if the leaders changed between the backups', async () => {
  let before: Term[] = [];
  const story = await restoredRing('elections between', async (ring) => {
    for (const id of ALL) {
      await ring.world.settle(ring.sim(id).stop());
      await start(ring, id);
      await ring.until(() => isCaughtUp(ring));
    }
    await writeAll(ring, 'a1', 'b');
    before = termsAt(ring, 'a3');
  });
  await start(story, 'a1', 'a2');
  await story.world.pass(8000);
  for (const [at, term] of termsAt(story, 'a1').entries()) assert.ok(compareTerms(term, before[at] as Term) > 0);
  await start(story, 'a3');
  await assertEqualReplicas(story);
  await assertRead(story, 'a1', 'b');
});

test('a member without a backup is rebuilt from the restored members', async () => {
  const story = await restoredRing('one backup missing', (ring) => writeAll(ring, 'a1', 'b'));
  story.sim('a2').loseDisk();
  await start(story, 'a1', 'a2');
  await story.world.pass(8000);
  await start(story, 'a3');
  await assertEqualReplicas(story);
  assertHeld(story, 'a2', 'b');
});

test('a single member that is restored into a running ring does not vote before it is rebuilt', async () => {
  const story = await startRing('single member');
  const backup = await backUp(story, 'a1');
  story.sim('a3').crash('process');
  await story.world.pass(2000);
  await writeAll(story, 'a1', 'b');
  story.sim('a2').crash('process');
  restore(story, 'a1', backup);
  await start(story, 'a1', 'a3');
  await story.world.pass(5000);
  assert.notEqual((await story.read('a3', 'key-0', 'strict')).outcome, 'applied');
  await start(story, 'a2');
  await assertEqualReplicas(story);
  assertHeld(story, 'a1', 'b');
});

test('a restore is still detected after a power failure at any disk operation of the first start', async () => {
  const story = await startRing('interrupted start');
  const backups = [await backUp(story, 'a1'), await backUp(story, 'a2')];
  await writeAll(story, 'a1', 'b');
  await story.world.pass(500);
  const newest = await backUp(story, 'a3');
  const sim = story.sim('a3');
  for (let operation = 1, hasCrashed = true; hasCrashed; operation += 1) {
    for (const [at, backup] of [...backups, newest].entries()) restore(story, ALL[at] as string, backup);
    sim.disk.armCrash({ operation: sim.disk.operations + operation, moment: 'after' });
    await start(story, 'a3');
    hasCrashed = sim.disk.crashed !== undefined;
    sim.crash('dropped');
    await start(story, 'a1', 'a2');
    await story.until(() => story.leader('key-0') !== undefined);
    await story.world.pass(500);
    await start(story, 'a3');
    await story.until(() => isCaughtUp(story));
    assertHeld(story, 'a1', 'b');
  }
});

test('a disk snapshot is treated as a restored backup if it has the cluster/restored marker file', async () => {
  const story = await startRing('snapshots');
  const images = ['a1', 'a2'].map((id) => story.sim(id).copyDisk());
  await writeAll(story, 'a1', 'b');
  await story.world.pass(500);
  images.push(story.sim('a3').copyDisk());
  for (const [at, image] of images.entries()) {
    const sim = story.sim(ALL[at] as string);
    sim.restoreDisk(image);
    sim.disk.create('cluster/restored').close();
  }
  await start(story, 'a1', 'a2');
  await story.world.pass(8000);
  await start(story, 'a3');
  await assertEqualReplicas(story);
  assertHeld(story, 'a1', 'b');
});
