/** The verdicts of an undo whose window runs from second 10 to second 20. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STAMP_EPOCH_MS, stampFromWallMs } from '@torc/base/record/dot';
import type { LastWrite } from '../../src/backup/live-keys.ts';
import { type KeyEvidence, type Verdict, verdictOf } from '../../src/backup/undo/verdict.ts';

const timeMs = (second: number): number => STAMP_EPOCH_MS + second * 1000;
const set = (second: number): LastWrite => ({ stamp: stampFromWallMs(timeMs(second)), exists: true });
const del = (second: number): LastWrite => ({ ...set(second), exists: false });
const NO_RECORD = { stamp: 0, exists: false };

const CASES: readonly (readonly [Verdict, string, Partial<KeyEvidence>])[] = [
  ['undo', 'deleted', { within: del(15), present: del(15) }],
  ['undo', 'deleted, and its tombstone is gone', { within: del(15) }],
  ['undo', 'deleted, and read again for the next point', { within: del(15), later: del(15) }],
  ['undo', 'overwritten', { existsAfter: true, within: set(15), present: set(15) }],
  ['undo', 'given an expiry that has passed since', { existsAfter: true, within: set(15), later: del(15) }],
  ['undo', 'trimmed, and rewritten by the collector', { existsAfter: true, within: set(22), present: set(15) }],
  ['undo', 'deleted twice', { within: del(15), present: { ...del(16), changedStamp: del(15).stamp } }],
  [
    'since',
    'deleted again after the window',
    { within: del(15), present: { ...del(30), changedStamp: del(15).stamp } },
  ],
  [
    'earlier',
    'deleted before the window, and again in it',
    { within: del(15), present: { ...del(15), changedStamp: del(9).stamp } },
  ],
  ['undo', 'flushed', {}],
  ['undo', 'written before the window, and flushed', { within: set(9) }],
  ['undo', 'overwritten while the feed was lost', { existsAfter: true, present: set(15) }],
  ['earlier', 'deleted just before the window', { within: del(9) }],
  ['since', 'deleted just after the window', { within: del(21) }],
  ['since', 'deleted, and written again', { within: del(15), present: set(30) }],
  ['since', 'deleted, and written again by a node whose clock is behind', { within: del(15), present: set(16) }],
  ['since', 'deleted, written and deleted again', { within: del(15), later: del(30) }],
  ['since', 'deleted, and later named without a record', { within: del(15), later: NO_RECORD }],
  ['since', 'overwritten, and flushed later', { existsAfter: true, within: set(15) }],
  ['since', 'flushed, and written again by a node whose clock is behind', { present: set(16) }],
  ['since', 'flushed, written and deleted again', { later: del(30) }],
];
for (const [verdict, story, evidence] of CASES) {
  test(`the verdict is ${verdict} for a key that was ${story}`, () => {
    const whole = { existsAfter: false, within: undefined, later: undefined, present: NO_RECORD, ...evidence };
    assert.equal(verdictOf(whole, { fromMs: timeMs(10), toMs: timeMs(20) }), verdict);
  });
}
