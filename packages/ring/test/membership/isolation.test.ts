import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AtomicFile } from '@torc/node/documents/atomic-file';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { OWN_BOOT_HISTORY_FILE } from '../../src/membership/cluster-files.ts';
import { Isolation } from '../../src/membership/isolation.ts';
import { OwnBootHistory } from '../../src/membership/own-boot-history.ts';

/** With `older`, a boot runs a release that ignores the marker. With `crash`, it ends before it is recorded. */
async function isolatedAfter(...boots: readonly ('isolated' | 'accepted' | 'older' | 'crash')[]): Promise<number[]> {
  const scheduler = new Scheduler();
  const disk = new SimDisk({ clock: new SimClock(scheduler), random: new SimRandom(1) });
  const ownBoots = new OwnBootHistory(new AtomicFile(disk, OWN_BOOT_HISTORY_FILE), 1);
  let isolation: Isolation | undefined;
  for (const [boot, kind] of boots.entries()) {
    const start = { actor: 1, boot, bootId: boot };
    if (kind !== 'older') isolation = await scheduler.settle(Isolation.begin(disk, ownBoots, start));
    if (kind !== 'crash') await scheduler.settle(ownBoots.add(start));
    if (kind === 'accepted') isolation?.end();
  }
  return [...boots.keys()].filter((boot) => isolation?.includes(boot) === true);
}

test('an isolation lasts across restarts, until a peer accepts the node', async () => {
  assert.deepEqual(await isolatedAfter('isolated', 'accepted', 'isolated', 'crash', 'isolated'), [2, 4]);
});

test('a boot that the marker lacks ends the isolation, because it may have shared the hints', async () => {
  assert.deepEqual(await isolatedAfter('isolated', 'older', 'isolated', 'isolated'), [2, 3]);
});
