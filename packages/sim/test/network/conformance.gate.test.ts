/** Runs the conformance suite on the simulated transport, including with random faults. */
import { test } from 'node:test';
import { TRANSPORT_CASES } from '@torc/testkit/conformance/transport';
import { createTransportFixture } from './fixtures.ts';

const CRUEL_SEEDS = 8;

for (const each of TRANSPORT_CASES) {
  test(`the simulated transport meets the contract: ${each.name}`, () =>
    each.run(async () => createTransportFixture(1)));
  test(`the simulated transport meets the contract on an unreliable network: ${each.name}`, async () => {
    for (let seed = 1; seed <= CRUEL_SEEDS; seed++) {
      try {
        await each.run(async () => createTransportFixture(seed, { isCruel: true }));
      } catch (error: unknown) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
    }
  });
}
