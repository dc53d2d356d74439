/** Tests the local failure detector: a peer is down after a second of silence or a refused connection. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANSWER_MS, SILENT_MS, SilenceDetector, SURE_MS } from '../../src/failure/detector.ts';

test('a peer that has never sent a message counts as up for the first second', () => {
  const detector = new SilenceDetector();
  assert.equal(detector.isDown(2, 5000), false);
  assert.equal(detector.isDown(2, 5000 + SILENT_MS - 1), false);
  assert.equal(detector.isDown(2, 5000 + SILENT_MS), true);
  assert.equal(detector.isDown(3, 9000), false, 'each by itself');
});

test('any message from a down peer marks it up until it is silent for another second', () => {
  const detector = new SilenceDetector();
  assert.equal(detector.isDown(2, 0), false);
  assert.equal(detector.isDown(2, 2000), true);
  detector.heard(2, 2500);
  detector.asked(2, 2600);
  assert.equal(detector.isDown(2, 2500 + SILENT_MS - 1), false);
  assert.equal(detector.isDown(2, 2500 + SILENT_MS), true);
});

test('a refused connection marks a peer down at once, until its next message', () => {
  const detector = new SilenceDetector();
  detector.heard(2, 100);
  detector.refused(2, 110);
  assert.equal(detector.isDown(2, 110), true);
  detector.heard(2, 120);
  assert.equal(detector.isDown(2, 120), false);
});

test('a pause of the local process does not count as silence of its peers', () => {
  const detector = new SilenceDetector();
  detector.runs(1000);
  detector.heard(2, 1000);
  detector.asked(2, 1000);
  detector.heard(3, 300);
  detector.asked(3, 300);
  // The node resumes after a ten-second pause, and is queried before `runs` has been called.
  assert.equal(detector.isDown(2, 11_000), false);
  assert.equal(detector.isDown(3, 11_000), true, 'silent for too long before');
  detector.runs(11_000);
  assert.equal(detector.isDown(2, 11_000), false);
  assert.equal(detector.isDown(2, 11_000 + SILENT_MS - SURE_MS - 1), false);
  assert.equal(detector.isDown(2, 11_000 + SILENT_MS - SURE_MS), true, 'and has not been heard of since');
});

test('an idle peer stays up until a request to it has timed out', () => {
  const detector = new SilenceDetector();
  detector.heard(2, 0);
  assert.equal(detector.isDown(2, 60_000), false);
  detector.asked(2, 60_000);
  detector.asked(2, 60_500);
  assert.equal(detector.isDown(2, 60_000 + ANSWER_MS - 1), false);
  assert.equal(detector.isDown(2, 60_000 + ANSWER_MS), true);
});
