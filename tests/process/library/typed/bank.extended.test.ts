/** The small version of the test in `bank.ts`. */
import { it } from 'node:test';
import { runBank } from './bank.ts';

it('no update or transfer is lost or doubled while each node is killed once', { timeout: 600_000 }, async (t) => {
  t.diagnostic(JSON.stringify(await runBank(100, 3)));
});
