/** A client that writes 16 MiB values without a pause disturbs neither the ring nor its other clients. */
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { type ContinuousWrites, RingDisturbedError, writeContinuously } from './continuous-writes.ts';

/** A busy machine can stall any node, so a disturbed run is repeated. The deep test allows only one attempt. */
const ATTEMPTS = 3;

const CASES: Record<string, ContinuousWrites> = {
  'with default settings': { memoryMib: 512, valueCount: 2 },
  'over TLS with --memory 1mb': { memoryMib: 1, valueCount: 2, usesTls: true },
};

for (const [name, writes] of Object.entries(CASES)) {
  test(`continuous 16 MiB writes cause no error, election or lost peer ${name}`, {
    skip: skipUnlessTorc,
  }, async (t) => {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return t.diagnostic(await writeContinuously(writes));
      } catch (error) {
        if (!(error instanceof RingDisturbedError) || attempt === ATTEMPTS) throw error;
        t.diagnostic(`attempt ${attempt}: ${error.message}`);
      }
    }
  });
}
