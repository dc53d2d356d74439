/**
 * Tests that recovery never mistakes bytes inside a client's value for log frames, even if they have the frame format.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dataViewOf } from '@torc/base/bytes';
import { KEY_COUNT_UNCHANGED } from '../../src/commit-log/entry.ts';
import { logSegmentFileName } from '../../src/commit-log/names.ts';
import { append, readFileBytes, forgeFrame, frameOffsets, openLog, tamper } from '../support/log-fixture.ts';
import { World } from '../support/world.ts';

const PATH = logSegmentFileName(1);
const line = 'evil=never written by anybody';

/**
 * Builds forged frames for batches 1 to 4. Their checksums are valid for a log with the same number but another nonce.
 */
function forged(nonceSeed: string): Uint8Array {
  const world = new World({ seed: nonceSeed });
  openLog(world);
  const frames = [1, 2, 3, 4].flatMap((batch) => [...forgeFrame(world.disk, PATH, { batch, synced: 1 << 20, line })]);
  return Uint8Array.from(frames);
}

/** Appends a value at an offset that is a multiple of eight, where recovery searches for frames. */
function appendAligned(log: ReturnType<typeof openLog>['log'], value: Uint8Array): void {
  const bytes = new Uint8Array(8 + value.length);
  bytes.set(value, 8);
  log.append(KEY_COUNT_UNCHANGED, dataViewOf(bytes), 0, 8, bytes.length);
  log.commitNow();
}

function judgeTorn(value: Uint8Array): void {
  const world = new World({ seed: 'victim' });
  const { log } = openLog(world);
  append(log, 'a=1');
  log.commitNow();
  appendAligned(log, value);
  const [, from, to] = frameOffsets(world.disk, PATH) as [number, number, number];
  for (let size = from; size <= to; size += 8) {
    const trial = World.from(world.disk.snapshot());
    tamper(trial.disk, PATH, (file) => file.truncate(size));
    const { lines } = openLog(trial);
    assert.equal(lines.filter((text) => text.startsWith('evil')).length, 0, `cut at ${size}`);
    assert.equal(lines[0], 'a=1');
    // The corrupt last frame must count as a torn write. The forged frames inside it do not prove that it was synced.
    const flipped = World.from(world.disk.snapshot());
    flipped.disk.flipBit(PATH, from + 2, 1);
    assert.deepEqual(openLog(flipped).lines, ['a=1']);
    assert.deepEqual(openLog(salvaged(world)).lines, ['a=1']);
  }
}

function salvaged(world: World): World {
  const trial = World.from(world.disk.snapshot());
  trial.disk.flipBit(PATH, (frameOffsets(trial.disk, PATH)[1] as number) + 2, 1);
  return trial;
}

test('recovery never replays frames of another log that are embedded in a value', () => {
  judgeTorn(forged('another'));
});

test('recovery does not replay frames of an earlier segment that are embedded in a value', () => {
  const world = new World({ seed: 'victim' });
  const { log } = openLog(world);
  append(log, 'a=1');
  log.commitNow();
  // Store the first segment's bytes as a value in the second. Their checksums are not valid in another segment.
  const value = readFileBytes(world.disk, PATH);
  log.boundaryNow();
  appendAligned(log, value);
  const second = logSegmentFileName(2);
  const [from] = frameOffsets(world.disk, second) as [number];
  const torn = World.from(world.disk.snapshot());
  torn.disk.flipBit(second, from + 2, 1);
  assert.deepEqual(openLog(torn).lines, ['a=1']);
});

test('every log segment gets a different nonce, also across restarts', () => {
  const headers = new Set<string>();
  const world = new World();
  for (let incarnation = 0; incarnation < 5; incarnation += 1) {
    const { log } = openLog(world);
    append(log, 'a=1');
    log.commitNow();
    log.boundaryNow();
    append(log, 'a=1');
    log.commitNow();
    world.restart('kept', String(incarnation));
  }
  const logs = world.names();
  for (const name of logs) headers.add(readFileBytes(world.disk, name).subarray(16, 24).join());
  assert.equal(headers.size, logs.length);
});
