/** The large version of the test in `bank.ts`. */
import { it } from 'node:test';
import { runBank } from './bank.ts';

it('four processes make 1,000 updates and transfers each through nine kills', { timeout: 1_800_000 }, async (t) => {
  t.diagnostic(JSON.stringify(await runBank(1000, 9)));
});
