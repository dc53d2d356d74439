/** Tests that status requests for the transactions queued on a hot key do not slow the one that holds the key. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { stepsOf, TransactionRing } from '@torc/sim/workloads/transaction-ring';
import { incrementAll } from '@torc/sim/workloads/transaction-scenarios';

it('the status of a transaction that blocks no command is requested only twice a second', async (t) => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y, z } = ring.keys;
  ring.hold('prepare', y);
  await ring.begin(ring.bystander, ...incrementAll(z, y));
  const { mock } = t.mock.method(ring.leaderOf(x).running.transactions, 'serveStep');
  const queued = await ring.begin(ring.bystander, ...incrementAll(x, y));
  await ring.world.pass(2000);
  const steps = mock.calls.flatMap((call) => stepsOf(call.arguments[0].body));
  const { length } = steps.filter(({ request }) => request.type === 'status');
  assert.ok(length > 0 && length <= 2 * 4, `two leaders sent ${length} requests`);
  await ring.release();
  assert.equal(await ring.replyOf(queued), '1 2');
});
