/** The nodes of rings of three, four and five agree on the master during random faults. */
import { test } from 'node:test';
import { checkAgreement } from './random-faults.ts';

for (let seed = 1; seed <= 3; seed += 1) {
  test(`Sentinels agree on a stable master, and announce every change: seed ${seed}`, () => checkAgreement(seed));
}
