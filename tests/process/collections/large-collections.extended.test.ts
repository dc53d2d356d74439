/** A collection that is larger than all the memory that its node may use. */
import { test } from 'node:test';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { assertPeakMemoryBelow, exerciseLargeList, skip } from './large-collections.ts';

/** The total that `docs/operating/install.md` states for `--memory 56mb`. */
const MAX_RESIDENT_MIB = 218;

test('a list of 250 MB is indexed, popped and trimmed within the memory limit', { skip }, async (context) => {
  await using torc = await TorcProcess.start('--memory', '56mb');
  await exerciseLargeList(torc, 25_000);
  assertPeakMemoryBelow(context, torc, MAX_RESIDENT_MIB);
});
