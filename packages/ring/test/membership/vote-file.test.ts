/** Tests the handling of a member's vote file. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { encodeVote } from '@torc/cluster/agreement/codec';
import { NO_VOTE } from '@torc/cluster/agreement/voter';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { type ClusterFiles, openClusterFiles, VOTE_FILE } from '../../src/membership/cluster-files.ts';
import { firstTopology } from '../../src/membership/first-topology.ts';

test('a damaged vote file fails the start, and salvage discards it and records a data loss', async () => {
  const scheduler = new Scheduler();
  const disk = new SimDisk({ clock: new SimClock(scheduler), random: new SimRandom(1) });
  const first = firstTopology('c', [{ id: 'n1', host: 'h', rack: 'r', dc: 'd', weight: 1 }], { partitionBits: 0 });
  const open = (salvage = false): Promise<ClusterFiles> =>
    scheduler.settle(openClusterFiles(disk, first, { actor: 1, salvage, isCheckpoint: false }));
  const vote = { promised: { placement: first.epoch, count: 1, node: 1 }, accepted: undefined };
  const { marker, voteFile } = await open();
  marker.remove();
  await scheduler.settle(voteFile.save(encodeVote(vote)));
  const sound = await open();
  assert.deepEqual([sound.vote, sound.isMarked], [vote, false]);

  disk.flipBit(VOTE_FILE, 12, 0);
  await assert.rejects(open(), (error) => error instanceof DamageError && error.path === VOTE_FILE);
  for (const salvage of [true, false]) {
    const salvaged = await open(salvage);
    assert.deepEqual([salvaged.vote, salvaged.isMarked], [NO_VOTE, true]);
  }
});
