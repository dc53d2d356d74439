/** Tests how long stall warnings are believed, and their effect on the failure detector. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  StallWarningTracker,
  estimateEventLoopStallMs,
  MAX_STALL_WARNING_DURATION_MS,
  MIN_WORK_BYTES_FOR_STALL_WARNING,
} from '../../src/failure/stall-warning-tracker.ts';
import { SILENCE_TIMEOUT_MS, PeerSilenceDetector } from '../../src/failure/detector.ts';

test('the duration of a stall warning grows with the bytes to process, up to a maximum', () => {
  const sizes = [
    MIN_WORK_BYTES_FOR_STALL_WARNING - 1,
    MIN_WORK_BYTES_FOR_STALL_WARNING,
    2 * 1024 * 1024,
    Number.POSITIVE_INFINITY,
  ];
  assert.deepEqual(sizes.map(estimateEventLoopStallMs), [0, 512, 2048, MAX_STALL_WARNING_DURATION_MS]);
});

test('a stall warning from a peer expires after the maximum duration, even if it asks for longer', () => {
  const busy = new StallWarningTracker();
  busy.note(2, 1, 0xffffffff, 1000);
  assert.equal(busy.isBusy(2, 1000 + MAX_STALL_WARNING_DURATION_MS - 1), true);
  assert.equal(busy.isBusy(2, 1000 + MAX_STALL_WARNING_DURATION_MS), false);
  assert.equal(busy.isBusy(3, 1000), false);
});

test("a late duplicate of a peer's warning that its event loop will stall is ignored once it was cancelled", () => {
  const busy = new StallWarningTracker();
  busy.note(2, 1, 3000, 1000);
  busy.note(2, 2, 0, 1200);
  busy.note(2, 1, 3000, 1300);
  assert.equal(busy.untilMs(2), 1200);
});

test("a peer's warning that its event loop will stall is accepted after its restart resets the sequence number", () => {
  const busy = new StallWarningTracker();
  busy.note(2, 7, 3000, 1000);
  busy.forget(2);
  assert.equal(busy.isBusy(2, 1100), false);
  busy.note(2, 1, 500, 1200);
  assert.equal(busy.untilMs(2), 1700);
});

test('a peer that sent a stall warning gets extra time to reply, but is down at once if it refuses to connect', () => {
  const detector = new PeerSilenceDetector();
  for (const peer of [2, 3]) {
    detector.recordMessage(peer, 0);
    detector.recordRequest(peer, 0);
    detector.busy.note(peer, 1, 3000, 0);
  }
  detector.recordRefusal(3, 10);
  assert.equal(detector.isDown(3, 10), true);
  assert.equal(detector.isDown(2, 3000 + SILENCE_TIMEOUT_MS - 1), false);
  assert.equal(detector.isDown(2, 3000 + SILENCE_TIMEOUT_MS), true);
});
