/** Tests the progress text and its estimated finish time. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { progressText } from './progress.ts';

it('the finish time is estimated from the progress so far', () => {
  const now = new Date(2030, 0, 1, 23, 50, 0);
  assert.equal(progressText(0, 10_000, now), '0 %');
  assert.equal(progressText(0.25, 5 * 60_000, now), '25 %, about 15 min to go, until 00:05');
  assert.equal(progressText(0.999, 100_000, now), '99 %, less than a minute to go, until 23:50');
});
