/** Tests the local failure detector: a peer is down after a second of silence or a refused connection. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  REPLY_TIMEOUT_MS,
  SILENCE_TIMEOUT_MS,
  PeerSilenceDetector,
  PROCESS_PAUSE_THRESHOLD_MS,
} from '../../src/failure/detector.ts';

test('a peer that has never sent a message counts as up for the first second', () => {
  const detector = new PeerSilenceDetector();
  assert.equal(detector.isDown(2, 5000), false);
  assert.equal(detector.isDown(2, 5000 + SILENCE_TIMEOUT_MS - 1), false);
  assert.equal(detector.isDown(2, 5000 + SILENCE_TIMEOUT_MS), true);
  assert.equal(detector.isDown(3, 9000), false, 'each by itself');
});

test('any message from a down peer marks it up until it is silent for another second', () => {
  const detector = new PeerSilenceDetector();
  assert.equal(detector.isDown(2, 0), false);
  assert.equal(detector.isDown(2, 2000), true);
  detector.recordMessage(2, 2500);
  detector.recordRequest(2, 2600);
  assert.equal(detector.isDown(2, 2500 + SILENCE_TIMEOUT_MS - 1), false);
  assert.equal(detector.isDown(2, 2500 + SILENCE_TIMEOUT_MS), true);
});

test('a refused connection marks a peer down at once, until its next message', () => {
  const detector = new PeerSilenceDetector();
  detector.recordMessage(2, 100);
  detector.recordRefusal(2, 110);
  assert.equal(detector.isDown(2, 110), true);
  detector.recordMessage(2, 120);
  assert.equal(detector.isDown(2, 120), false);
});

test('a pause of the local process does not count as silence of its peers', () => {
  const detector = new PeerSilenceDetector();
  detector.tick(1000);
  detector.recordMessage(2, 1000);
  detector.recordRequest(2, 1000);
  detector.recordMessage(3, 300);
  detector.recordRequest(3, 300);
  // The node resumes after a ten-second pause, and is queried before `tick` has been called.
  assert.equal(detector.isDown(2, 11_000), false);
  assert.equal(detector.isDown(3, 11_000), true, 'silent for too long before');
  detector.tick(11_000);
  assert.equal(detector.isDown(2, 11_000), false);
  assert.equal(detector.isDown(2, 11_000 + SILENCE_TIMEOUT_MS - PROCESS_PAUSE_THRESHOLD_MS - 1), false);
  assert.equal(
    detector.isDown(2, 11_000 + SILENCE_TIMEOUT_MS - PROCESS_PAUSE_THRESHOLD_MS),
    true,
    'and has not been heard of since',
  );
});

test('a silent peer is not marked down until a request to it has timed out', () => {
  const detector = new PeerSilenceDetector();
  detector.recordMessage(2, 0);
  assert.equal(detector.isDown(2, 60_000), false);
  detector.recordRequest(2, 60_000);
  detector.recordRequest(2, 60_500);
  assert.equal(detector.isDown(2, 60_000 + REPLY_TIMEOUT_MS - 1), false);
  assert.equal(detector.isDown(2, 60_000 + REPLY_TIMEOUT_MS), true);
});
