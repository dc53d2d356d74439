/** The typed interface for users who lack some permissions. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { connect, type Store, type Transaction } from 'torc/client';
import { promptly, times } from './conformance.ts';

const DENIED = { code: 'denied' };

let node: TorcProcess;
let admin: Store;

before(async () => {
  node = await TorcProcess.start();
  admin = await connect({ nodes: [`127.0.0.1:${node.port}`], timeoutMs: 30_000 });
});
after(() => admin.close().then(() => node.remove()));

async function userWith(...rules: string[]): Promise<Store> {
  await admin.command(['FLUSHDB']);
  await admin.command(['ACL', 'SETUSER', 'app', 'reset', 'on', '>secret', '~*', ...rules]);
  return connect({ nodes: [`127.0.0.1:${node.port}`], user: 'app', password: 'secret', timeoutMs: 30_000 });
}

it('without scripts and tracking, updates, counters and watches work, and a transaction is denied', async () => {
  await using store = await userWith('+@read', '+@write');
  const values = store.json().watch('n');
  assert.equal((await values.next()).value, undefined);
  const next = values.next();
  await sleep(100);
  assert.equal(await store.json<number>().update('n', (n = 0) => n + 1), 1);
  assert.equal((await promptly(next)).value, 1);
  assert.equal(await store.increment('n'), 2);
  await assert.rejects(
    store.transaction((tx) => tx.put('k', 'v')),
    DENIED,
  );
});

it('a transaction or an expiring counter writes nothing if one of its commands is denied', async () => {
  await using store = await userWith('+@all', '-del', '-pexpire');
  await assert.rejects(
    store.transaction((tx) => Promise.all([tx.put('k', 'v'), tx.delete('other')])),
    DENIED,
  );
  await assert.rejects(store.increment('k', 1, { expiresInMs: 100_000 }), DENIED);
  assert.equal(await admin.get('k'), undefined);
});

it('a denied transaction does not affect those that share its commit', async () => {
  await using store = await userWith('+@all', '-del', '-type', 'resetkeys', '~k*');
  const denied: readonly ((tx: Transaction) => Promise<unknown>)[] = [
    (tx) => tx.delete('k'),
    (tx) => store.list('klist').in(tx).push(1),
    (tx) => tx.put('other', 'v'),
  ];
  for (const step of denied) {
    await admin.delete('k');
    const transact = (at: number): Promise<unknown> =>
      store.transaction((tx) => tx.increment('k').then(() => (at % 4 === 3 ? step(tx) : tx.put(`k${at}`, 'v'))));
    const outcomes = await times(40, (at) =>
      transact(at).then(
        () => true,
        () => false,
      ),
    );
    assert.deepEqual(outcomes, await times(40, async (at) => at % 4 !== 3));
    assert.equal(String(await admin.get('k')), '30');
  }
});
