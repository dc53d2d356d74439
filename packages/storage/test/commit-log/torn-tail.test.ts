/** Tests a crash at every byte of the log's last frame: earlier frames survive, and the partial frame is truncated. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DiskImage } from '@torc/sim/disk/disk';
import { logSegmentFileName } from '../../src/commit-log/names.ts';
import {
  append,
  appendEach,
  readFileBytes,
  forgeFrame,
  frameOffsets,
  openLog,
  overwrite,
  tamper,
} from '../support/log-fixture.ts';
import { World } from '../support/world.ts';

const PATH = logSegmentFileName(1);
const EARLIER = ['a=1', 'b=22', 'c=333'];
const LAST = ['d=the last batch', 'e=of several entries'];

interface Killed {
  readonly image: DiskImage;
  readonly bytes: Uint8Array;
  /** Where the last frame begins and ends. */
  readonly from: number;
  readonly to: number;
}

/** Returns the disk of a process that was killed after its last log batch. */
function killed(): Killed {
  const world = new World();
  const { log } = openLog(world);
  appendEach(log, EARLIER);
  for (const line of LAST) append(log, line);
  log.commitNow();
  const [from, to] = frameOffsets(world.disk, PATH).slice(-2) as [number, number];
  return { image: world.disk.snapshot(), bytes: readFileBytes(world.disk, PATH), from, to };
}

/** Applies `change` to the log and opens it twice. Both recoveries must return the `expected` entries. */
function judge(image: DiskImage, change: (world: World) => void, expected: readonly string[], framesEnd: number): void {
  const world = World.from(image);
  change(world);
  // Trailing zeros may be preallocated space, and do not count as truncated bytes.
  const tail = readFileBytes(world.disk, PATH).subarray(framesEnd);
  const cutBytes = tail.findLastIndex((byte) => byte !== 0) + 1;
  const { lines, recovered } = openLog(world);
  assert.deepEqual(lines, expected);
  assert.equal(recovered.cutBytes, cutBytes);
  world.restart('dropped');
  const again = openLog(world);
  assert.deepEqual(again.lines, expected);
  assert.equal(again.recovered.cutBytes, 0);
}

test('a log truncated at any byte of its last frame recovers exactly the earlier batches', () => {
  const { image, from, to } = killed();
  for (let size = from; size < to; size += 1) {
    judge(image, ({ disk }) => tamper(disk, PATH, (file) => file.truncate(size)), EARLIER, from);
  }
});

test('a last frame whose end is overwritten with zeros is discarded, unless those bytes were zeros', () => {
  const { image, bytes, from, to } = killed();
  for (let at = from; at < to; at += 1) {
    const same = bytes.subarray(at, to).every((byte) => byte === 0);
    const zeros = new Uint8Array(to - at);
    const expected = same ? [...EARLIER, ...LAST] : EARLIER;
    judge(image, ({ disk }) => overwrite(disk, PATH, at, zeros), expected, same ? to : from);
  }
});

test('zeros or garbage after the last frame are discarded, and all frames are kept', () => {
  const { image, to } = killed();
  for (const filler of [0, 0x5a]) {
    const tail = new Uint8Array(100).fill(filler);
    judge(image, ({ disk }) => overwrite(disk, PATH, to, tail), [...EARLIER, ...LAST], to);
  }
});

test('a valid frame after a torn one is discarded if it was written before the torn one was synced', () => {
  const { image, to } = killed();
  const world = World.from(image);
  // Write two frames with no sync between them. The second then records a synced offset at the start of the first.
  const first = forgeFrame(world.disk, PATH, { batch: 5, synced: to, line: 'x=one' });
  const second = forgeFrame(world.disk, PATH, { batch: 6, synced: to, line: 'y=two' });
  overwrite(world.disk, PATH, to, first);
  overwrite(world.disk, PATH, to + first.length, second);
  const both = world.disk.snapshot();
  const end = to + first.length + second.length;
  judge(both, () => {}, [...EARLIER, ...LAST, 'x=one', 'y=two'], end);
  judge(both, ({ disk }) => disk.flipBit(PATH, to + 40, 3), [...EARLIER, ...LAST], to);
});

test('if the last 4 KiB block of the log is garbage, recovery drops its batches and reports where it cut', () => {
  const world = new World();
  const lines = Array.from({ length: 200 }, (_, n) => `k${n}=${n}`);
  appendEach(openLog(world).log, lines);
  const offsets = frameOffsets(world.disk, PATH);
  const blockAt = Math.floor((offsets.at(-1) as number) / 4096) * 4096;
  const kept = offsets.findLastIndex((offset) => offset <= blockAt);
  assert.ok(kept < lines.length - 1, 'the block holds several batches');
  world.restart('dropped');
  overwrite(world.disk, PATH, blockAt, new Uint8Array(4096).fill(0x5a));
  const opened = openLog(world);
  assert.deepEqual(opened.lines, lines.slice(0, kept));
  assert.deepEqual(opened.recovered.cutAt, { path: PATH, offset: offsets[kept], firstBatch: kept + 1 });
});
