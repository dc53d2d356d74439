/** Tests that the errors and warnings which follow from common mistakes say what to correct. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { open } from 'torc';
import { connect } from 'torc/client';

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

it('an ignored option gives one warning with the right name, and correct calls give none', async (t) => {
  const warn = t.mock.method(process, 'emitWarning', () => {});
  await using store = await open();
  const address = await store.listen();
  const connectWith = async (options: object) => (await connect({ ...address, ...options })).close();
  const view = store.json();
  const mistakes: [call: (options: never) => unknown, options: unknown, warning: RegExp][] = [
    [(options) => view.put('k', 1, options), { ttl: 60 }, /"ttl": use expiresInMs, in milliseconds/],
    [(options) => view.put('k', 1, options), { NX: true }, /use ifAbsent/],
    [(options) => view.put('k', 1, options), { ifAbsent: 1 }, /neither true nor false/],
    [(options) => view.update('k', () => 1, options), { expires_at: 1 }, /use expiresAtMs/],
    [(options) => store.put('k', '1', options), { ifAbsent: true }, /store\.json\(\)\.put/],
    [(options) => store.put('k', '1', options), 60, /not an object of options/],
    [(options) => store.session().get('k', options), { timeout: 1 }, /use timeoutMs/],
    [(options) => store.hash('h').put('f', 1, options), { expiresInMs: 1 }, /call expire/],
    [(options) => store.set('s').add('a', options), 'b', /add ignores an argument/],
    [(options) => store.list('l').shift(options), { wait: 1 }, /use waitMs/],
    [(options) => store.sortedSet('z').range(options), { REV: true }, /use reverse/],
    [(options) => store.scan(options).next(), { match: 'k*' }, /use prefix/],
    [(options) => store.json('', options), { validator: 1 }, /its options are schema, encode/],
    [(options) => store.transaction((tx) => tx.put('k', '1', options)), { EX: 1 }, /use expiresInMs/],
    [(operation) => store.batch([operation]), { do: 'put', key: 'k', value: '1', ttl: 1 }, /use expiresInMs/],
    [connectWith, { db: 5 }, /"db": use bucket/],
  ];
  for (const [call, options, warning] of mistakes) {
    await Promise.all([call(options as never), call(options as never)]);
    assert.equal(warn.mock.callCount(), 1, String(warning));
    assert.match(String(warn.mock.calls[0]?.arguments[0]), warning);
    warn.mock.resetCalls();
  }
  await store.update('k', () => '1', { expiresInMs: 1000, id: 'a', level: 'one' });
  await store.session().get('k', { resolver: ([first]) => first });
  await store.list('l').pop({ waitMs: 1 });
  assert.equal(warn.mock.callCount(), 0);
});
