/** Tests that the timeouts which follow from common mistakes in an atomic change say what to correct. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { open } from 'torc';

it('an update that waits for another update of its key names that mistake', async () => {
  await using store = await open();
  const view = store.json<number>();
  const nested = view.update('k', () => view.update('k', () => 1), { timeoutMs: 100 });
  await assert.rejects(nested, { code: 'timed-out', message: /must not wait for another update/ });
});

it('a transaction that writes its key without the transaction names that mistake', async () => {
  await using store = await open();
  const view = store.json<number>();
  const options = { timeoutMs: 500 };
  const puts = store.transaction(async (tx) => view.put('p', ((await view.in(tx).get('p')) ?? 0) + 1), options);
  const updates = store.transaction(async (tx) => {
    await view.in(tx).get('u');
    await view.update('u', (n = 0) => n + 1);
  }, options);
  await Promise.all([
    assert.rejects(puts, { code: 'timed-out', message: /use view\.in\(tx\)/ }),
    assert.rejects(updates, { code: 'timed-out', message: /must not wait for another update/ }),
  ]);
});
