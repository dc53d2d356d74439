/** Tests the files in which a node records its own starts and those of its peers, on a simulated disk with crashes. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { DamageError, DiskError } from '@torc/base/errors';
import { AtomicFile } from '@torc/node/documents/atomic-file';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { PeerBootIds } from '../../src/membership/peer-boot-ids.ts';
import { OwnBootHistory } from '../../src/membership/own-boot-history.ts';
import { decodeNodeBootList, encodeNodeBootList } from '../../src/membership/boot-list.ts';

const PAGE = new URL('../../../../docs/internals/formats/starts.md', import.meta.url);

function world(seed: number): { readonly scheduler: Scheduler; readonly disk: SimDisk } {
  const scheduler = new Scheduler();
  const disk = new SimDisk({ clock: new SimClock(scheduler), random: new SimRandom(seed) });
  return { scheduler, disk };
}

function files(disk: SimDisk): { readonly heard: AtomicFile; readonly own: AtomicFile } {
  return { heard: new AtomicFile(disk, 'cluster/heard'), own: new AtomicFile(disk, 'cluster/starts') };
}

test('a boot list is encoded and decoded exactly as in the documented example', () => {
  const bytes: number[] = [];
  for (const row of readFileSync(PAGE, 'utf8').split('\n')) {
    const [, hex] = /^[\da-f]{4} {2}((?:[\da-f]{2} )*[\da-f]{2})(?: {2,}.*)?$/.exec(row) ?? [];
    for (const pair of hex?.split(' ') ?? []) bytes.push(Number.parseInt(pair, 16));
  }
  const list = { wasAccepted: true, starts: [{ actor: 2, boot: 3, bootId: 0x1f2e3d4c }] };
  assert.deepEqual([...encodeNodeBootList(list)], bytes);
  assert.deepEqual(decodeNodeBootList(Uint8Array.from(bytes), 'starts'), list);
});

test('any flipped bit or truncation of a boot list is detected as damage', () => {
  const bytes = encodeNodeBootList({ wasAccepted: false, starts: [{ actor: 2, boot: 3, bootId: 4 }] });
  for (let bit = 0; bit < bytes.length * 8; bit += 1) {
    const flipped = bytes.slice();
    flipped[bit >>> 3] = (flipped[bit >>> 3] as number) ^ (1 << (bit & 7));
    assert.throws(() => decodeNodeBootList(flipped, 'starts'), DamageError);
  }
  for (let end = 0; end < bytes.length; end += 1)
    assert.throws(() => decodeNodeBootList(bytes.subarray(0, end), 'starts'), DamageError);
});

test("a peer's restart is recorded only if the peer presents the boot id that was last recorded for it", async () => {
  const { scheduler, disk } = world(1);
  const heard = new PeerBootIds(files(disk).heard);
  const settle = <T>(work: Promise<T>): Promise<T> => scheduler.settle(work);
  const first = { boot: 1, bootId: 10 };
  const second = { boot: 2, bootId: 20 };
  assert.equal(await settle(heard.record(7, first, undefined)), undefined);
  assert.equal(await settle(heard.record(7, first, undefined)), undefined, 'twice is fine');
  assert.deepEqual(await settle(heard.record(7, second, undefined)), first);
  assert.deepEqual(heard.of(7), first, 'nothing was noted');
  assert.equal(await settle(heard.record(7, second, first)), undefined);
  // A node on an outdated copy of the data directory cannot replace the recorded start, however often it restarts.
  for (const boot of [2, 3, 4]) assert.deepEqual(await settle(heard.record(7, { boot, bootId: 30 }, first)), second);
  const again = new PeerBootIds(files(disk.restart('dropped')).heard);
  assert.deepEqual(again.of(7), second, 'what was noted is durable');
});

test('a node recognizes its own past boot ids, and assumes that boots too old to be listed are its own', async () => {
  const { scheduler, disk } = world(2);
  const own = new OwnBootHistory(files(disk).own, 3);
  for (let boot = 1; boot <= 1030; boot += 1) await scheduler.settle(own.add({ boot, bootId: boot * 2 }));
  await scheduler.settle(own.markAccepted());
  const again = new OwnBootHistory(files(disk.restart('dropped')).own, 3);
  assert.equal(again.wasAccepted, true);
  assert.equal(again.knows({ boot: 1030, bootId: 2060 }), true);
  assert.equal(again.knows({ boot: 1030, bootId: 2061 }), false);
  assert.equal(again.knows({ boot: 2, bootId: 99 }), true, 'it is older than all that are kept');
  assert.equal(again.knows({ boot: 1031, bootId: 1 }), false);
});

test('a crash at any point of an atomic save leaves either the old or the new content', async () => {
  for (const loss of UNSYNCED_DATA_LOSS_MODES) {
    for (let operation = 1; ; operation += 1) {
      const { scheduler, disk } = world(operation);
      const file = files(disk).own;
      await scheduler.settle(file.save(Uint8Array.of(1, 1, 1)));
      const before = disk.operations;
      disk.armCrash({ operation: before + operation, moment: 'during' });
      const saved = disk.alive(file.save(Uint8Array.of(2, 2, 2, 2)));
      const isDone = await scheduler.settle(saved).then(
        () => true,
        () => false,
      );
      const next = disk.restart(loss);
      const found = [...(files(next).own.read() ?? [])];
      if (isDone) assert.deepEqual(found, [2, 2, 2, 2]);
      else
        assert.ok(
          [
            [1, 1, 1],
            [2, 2, 2, 2],
          ].some((one) => one.join() === found.join()),
          `${loss} ${operation}: ${found.join()}`,
        );
      if (isDone) break;
    }
  }
});

test('after concurrent saves, an atomic file has the content of the last one', async () => {
  const { scheduler, disk } = world(3);
  const file = files(disk).own;
  const saves = [1, 2, 3, 4].map((n) => file.save(Uint8Array.of(n)));
  await scheduler.settle(Promise.all(saves));
  assert.deepEqual([...(file.read() ?? [])], [4]);
  assert.equal(file.remove(), true);
  assert.equal(file.remove(), false);
  assert.equal(file.read(), undefined);
});

test('an atomic save that fails on a full disk leaves the old content', async () => {
  const { scheduler, disk } = world(4);
  const file = files(disk).own;
  await scheduler.settle(file.save(Uint8Array.of(1)));
  disk.capacityBytes = disk.usedBytes();
  await assert.rejects(scheduler.settle(file.save(new Uint8Array(100))), DiskError);
  assert.deepEqual([...(file.read() ?? [])], [1]);
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  await scheduler.settle(file.save(Uint8Array.of(2)));
  assert.deepEqual([...(file.read() ?? [])], [2]);
});
