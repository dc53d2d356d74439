/** Starts a standalone node on a disk that has no room, or almost none. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskError } from '@torc/base/errors';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const OPTIONS = { hasLedger: false, engine: { reserveBytes: 0 } };

test('a node on a full disk either starts, or reports that the disk is full', async () => {
  const { disk } = await RespWorld.open(OPTIONS);
  const outcomes = new Set<string>();
  for (let roomBytes = 0; !outcomes.has('started'); roomBytes += 16) {
    const full = { image: disk.snapshot('kept'), capacityBytes: disk.usedBytes() + roomBytes };
    try {
      await RespWorld.open({ ...OPTIONS, disk: full });
      outcomes.add('started');
    } catch (error) {
      if (!(error instanceof DiskError && error.code === 'full')) throw error;
      outcomes.add(error.message);
    }
  }
  assert.match([...outcomes].join(), /cannot start because the disk is full/);
});
