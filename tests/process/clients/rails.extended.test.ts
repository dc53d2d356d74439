/** Rails's cache store writes and reads values of up to 10 MB within its default timeouts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { forwardEverything, outputOf, RAILS } from './frameworks.ts';

const [ruby, ...argv] = RAILS;
const skip = skipUnlessTorc || ruby.missing;

test('Rails works through a follower with only a host and a port configured', { skip }, async () => {
  await using ring = await TorcRing.start();
  await ring.waitUntilBalanced();
  await forwardEverything(ring, 1);
  assert.equal(await outputOf(ruby, ring, ...argv), 'done');
});
