/**
 * Injects a full disk, a failed sync or another error at every disk call of the manifest. The next start must find
 * contents that agree with the results of `append`.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { DiskError, Refusal } from '@torc/base/errors';
import { SYNC_FAILURE_MODES, type OperationKind } from '@torc/sim/disk/faults';
import type { ManifestContents } from '../../src/manifest/edit.ts';
import { applyEdit } from '../../src/manifest/contents.ts';
import type { Manifest } from '../../src/manifest/manifest.ts';
import { World } from '../support/world.ts';
import { SAMPLE_EDITS, open } from './manifest-fixture.ts';

/** A size limit small enough that the test's edits start a new manifest file. */
const ROLLS = { rollAboveBytes: 100 };

interface Ended {
  readonly errors: readonly Error[];
  /**
   * The contents that a restart may find: with or without the first failed edit, which may still have become durable.
   */
  readonly allowed: readonly ManifestContents[];
}

/** Appends the edits one at a time, skipping any edit that depends on a failed one. */
async function run(world: World, manifest: Manifest): Promise<Ended> {
  const errors: Error[] = [];
  const allowed: ManifestContents[] = [];
  for (const edit of SAMPLE_EDITS) {
    if ((edit.removed ?? []).some((number) => !manifest.contents.tables.has(number))) continue;
    const before = manifest.contents;
    try {
      await world.scheduler.settle(manifest.append(edit));
    } catch (error) {
      assert.ok(error instanceof DiskError || error instanceof Refusal);
      assert.equal(manifest.contents, before);
      if (errors.length === 0) allowed.push(applyEdit(before, edit));
      errors.push(error);
    }
  }
  return { errors, allowed: [manifest.contents, ...allowed] };
}

function assertFound(world: World, allowed: readonly ManifestContents[], what: string): void {
  for (const mode of ['dropped', 'kept', 'random'] as const) {
    const copy = World.from(world.disk.snapshot(mode));
    const { contents } = open(copy).manifest;
    const found = allowed.some((each) => isDeepStrictEqual(each, contents));
    assert.ok(found, `${what}, ${mode}: ${[...contents.tables.keys()].join()}`);
  }
}

for (const how of SYNC_FAILURE_MODES) {
  test(`after any failed sync (${how}), the manifest refuses all further edits`, async () => {
    for (let nth = 1; ; nth += 1) {
      const world = new World();
      const { manifest } = open(world, ROLLS);
      world.disk.faults.failSync(nth, how);
      const { errors, allowed } = await run(world, manifest);
      if (errors.length === 0) {
        assert.ok(nth > SAMPLE_EDITS.length + 1, 'syncs of edits and of rolls were failed');
        return;
      }
      assert.ok(errors[0] instanceof DiskError);
      for (const error of errors.slice(1)) assert.ok(error instanceof Refusal && error.code === 'stopped');
      const { operations } = world.disk;
      await assert.rejects(world.scheduler.settle(manifest.append({ logFloor: 50 })), Refusal);
      manifest.close();
      assert.equal(world.disk.operations, operations, 'nothing more is written, not even a clean end');
      assertFound(world, allowed, `sync ${nth}`);
    }
  });
}

test('after a sync fails because the disk is full, the manifest refuses further edits', async () => {
  for (let nth = 1; nth <= SAMPLE_EDITS.length; nth += 1) {
    const world = new World();
    const { manifest } = open(world, ROLLS);
    world.disk.faults.failNth('sync', nth, 'full');
    const { errors, allowed } = await run(world, manifest);
    assert.ok(errors[0] instanceof DiskError);
    await assert.rejects(world.scheduler.settle(manifest.append({ logFloor: 50 })), Refusal);
    assertFound(world, allowed, `sync ${nth}`);
  }
});

test('after an I/O error fails an edit, later edits are refused, and a restart recovers committed ones', async () => {
  const kinds: readonly OperationKind[] = ['create', 'write', 'rename', 'syncDirectory', 'remove', 'list'];
  for (const kind of kinds) {
    for (let nth = 1; ; nth += 1) {
      const world = new World();
      const { manifest } = open(world, ROLLS);
      world.disk.faults.failNth(kind, nth);
      const { errors, allowed } = await run(world, manifest);
      for (const error of errors.slice(1)) assert.ok(error instanceof Refusal && error.code === 'stopped');
      assertFound(world, allowed, `${kind} ${nth}`);
      if (errors.length === 0 && kind !== 'remove') break;
      if (nth > SAMPLE_EDITS.length * 3) break;
    }
  }
});

for (const kind of ['write', 'create'] as const) {
  test(`a disk-full error in any ${kind} call fails at most one manifest edit, and later edits succeed`, async () => {
    let refused = 0;
    for (let nth = 1; ; nth += 1) {
      const world = new World({ faults: { shortWrites: 0.5 } });
      const { manifest } = open(world, ROLLS);
      const { operations } = world.disk;
      world.disk.faults.failNth(kind, nth, 'full');
      const { errors } = await run(world, manifest);
      assert.ok(errors.length <= 1);
      for (const error of errors) assert.ok(error instanceof DiskError && error.code === 'full');
      refused += errors.length;
      assertFound(world, [manifest.contents], `${kind} ${nth}`);
      if (nth > 40) break;
      assert.ok(world.disk.operations > operations);
    }
    if (kind === 'write') assert.ok(refused > SAMPLE_EDITS.length);
    else assert.equal(refused, 0, 'without room for a roll the old file goes on');
  });
}

test('an edit that does not fit on the disk is refused and truncated, and edits resume with more space', async () => {
  for (let room = 0; room < 1800; room += 13) {
    const world = new World();
    const { manifest } = open(world, ROLLS);
    world.disk.capacityBytes = world.disk.usedBytes() + room;
    const { errors } = await run(world, manifest);
    for (const error of errors) assert.ok(error instanceof DiskError && error.code === 'full', `room ${room}`);
    const size = world.disk.inspect().reduce((sum, file) => sum + file.sizeBytes, 0);
    assert.equal(size, manifest.bytes, `room ${room}: nothing of what was refused is left`);
    assertFound(new World({ image: world.disk.snapshot() }), [manifest.contents], `room ${room}`);
    world.disk.capacityBytes = Number.POSITIVE_INFINITY;
    await world.scheduler.settle(manifest.append({ logFloor: 50 }));
    assertFound(world, [manifest.contents], `room ${room}, then more`);
  }
});

test('opening on a full disk throws a DiskError, leaves no file, and succeeds once there is space', async () => {
  const world = new World();
  const { manifest } = open(world);
  await run(world, manifest);
  const image = world.disk.snapshot();
  const used = world.disk.usedBytes();
  for (let room = 0; ; room += 7) {
    const full = new World({ image, capacityBytes: used + room });
    const names = full.names();
    try {
      assert.deepEqual(open(full).manifest.contents, manifest.contents);
      assert.ok(room > 100);
      return;
    } catch (error) {
      assert.ok(error instanceof DiskError && error.code === 'full');
    }
    assert.deepEqual(full.names(), names);
    full.disk.capacityBytes = Number.POSITIVE_INFINITY;
    assert.deepEqual(open(full).manifest.contents, manifest.contents);
  }
});
