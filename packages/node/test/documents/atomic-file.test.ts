/** Tests that a closed file is written no more, so that its directory can be unlocked or removed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { AtomicFile } from '../../src/documents/atomic-file.ts';

test('close waits for the running and the queued save, and a later save writes nothing', async () => {
  const scheduler = new Scheduler();
  const file = new AtomicFile(new SimDisk({ clock: new SimClock(scheduler), random: new SimRandom(1) }), 'file');
  for (const byte of [1, 2]) void file.save(Uint8Array.of(byte));
  const atClose = file.close().then(() => file.read());
  void file.save(Uint8Array.of(3));
  await scheduler.runFor(1000);
  assert.deepEqual([await atClose, file.read()], [Uint8Array.of(2), Uint8Array.of(2)]);
});
