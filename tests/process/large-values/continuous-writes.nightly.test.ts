/**
 * Like `continuous-writes.extended.test.ts`, with 1.5 GiB, so that full caches, wide merges and throttling are
 * included.
 */
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { writeContinuously } from './continuous-writes.ts';

for (const memoryMib of [512, 1]) {
  test(
    `continuous 16 MiB writes cause no error, election or lost peer with --memory ${memoryMib}mb`,
    {
      skip: skipUnlessTorc,
    },
    async (t) => t.diagnostic(await writeContinuously({ memoryMib, valueCount: 16 })),
  );
}
