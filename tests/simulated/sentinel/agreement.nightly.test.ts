/** The same as `agreement.extended.test.ts`, with more seeds. */
import { test } from 'node:test';
import { checkAgreement } from './random-faults.ts';

for (let seed = 4; seed <= 66; seed += 1) {
  test(`Sentinels agree on a stable master, and announce every change: seed ${seed}`, () => checkAgreement(seed));
}
