/** A client that writes 16 MiB values without a pause disturbs neither the ring nor its other clients. */
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { type ContinuousWrites, writeContinuously } from './continuous-writes.ts';

const CASES: Record<string, ContinuousWrites> = {
  'with default settings': { memoryMib: 512, valueCount: 2 },
  'over TLS with --memory 1mb': { memoryMib: 1, valueCount: 2, usesTls: true },
};

for (const [name, writes] of Object.entries(CASES)) {
  test(
    `continuous 16 MiB writes cause no error, election or lost peer ${name}`,
    {
      skip: skipUnlessTorc,
    },
    async (t) => t.diagnostic(await writeContinuously(writes)),
  );
}
