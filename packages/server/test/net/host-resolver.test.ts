/** Tests host name lookups while DNS is slow, unresponsive or failing, using a fake resolver. */
import assert from 'node:assert/strict';
import type { LookupAddress } from 'node:dns';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  STALE_DNS_FALLBACK_DELAY_MS,
  HostResolver,
  MAX_CACHED_NAMES,
  type Resolver,
} from '../../src/net/host-resolver.ts';

class ManualResolver implements Resolver {
  readonly open: { resolve(addresses: LookupAddress[]): void; reject(error: Error): void }[] = [];

  resolve(): Promise<LookupAddress[]> {
    return new Promise((resolve, reject) => this.open.push({ resolve, reject }));
  }

  /** Answers the oldest look-up with an address or an error code. */
  answer(outcome: string): void {
    const lookup = this.open.shift() ?? assert.fail('no look-up is in flight');
    if (outcome.startsWith('E')) lookup.reject(Object.assign(new Error(outcome), { code: outcome }));
    else lookup.resolve([{ address: outcome, family: 4 }]);
  }
}

function setUp(): { dns: ManualResolver; ask: (host: string, outcome?: string) => Promise<string | undefined> } {
  const dns = new ManualResolver();
  const names = new HostResolver(dns);
  const ask = async (host: string, outcome?: string): Promise<string | undefined> => {
    const addresses = names.addressesOf(host);
    if (outcome !== undefined) dns.answer(outcome);
    return (await addresses)[0]?.address;
  };
  return { dns, ask };
}

test('connections to one name share a look-up, and the next connection gets a fresh answer', async () => {
  const { dns, ask } = setUp();
  const waiting = [ask('db1'), ask('db1'), ask('db1')];
  assert.equal(dns.open.length, 1);
  dns.answer('192.0.2.1');
  assert.deepEqual(await Promise.all(waiting), ['192.0.2.1', '192.0.2.1', '192.0.2.1']);
  assert.equal(await ask('db1', '192.0.2.2'), '192.0.2.2');
});

test('the last known address is used while DNS is silent, and a late answer replaces it', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const { dns, ask } = setUp();
  await ask('db1', '192.0.2.1');
  const first = ask('db1');
  t.mock.timers.tick(STALE_DNS_FALLBACK_DELAY_MS);
  assert.deepEqual([await first, await ask('db1'), dns.open.length], ['192.0.2.1', '192.0.2.1', 1]);
  dns.answer('192.0.2.2');
  await nextTurn();
  assert.equal(await ask('db1', 'EAI_AGAIN'), '192.0.2.2');
});

test('the cached address of a host name is dropped when DNS says that the name does not exist', async () => {
  const { ask } = setUp();
  await ask('db1', '192.0.2.1');
  await assert.rejects(ask('db1', 'ENOTFOUND'), { code: 'ENOTFOUND' });
  await assert.rejects(ask('db1', 'EAI_AGAIN'), { code: 'EAI_AGAIN' });
});

test('a full DNS cache evicts the least recently resolved name', async () => {
  const { ask } = setUp();
  for (let n = 0; n <= MAX_CACHED_NAMES; n += 1) await ask(`db${n}`, '192.0.2.1');
  assert.equal(await ask('db1', 'EAI_AGAIN'), '192.0.2.1');
  await assert.rejects(ask('db0', 'EAI_AGAIN'), { code: 'EAI_AGAIN' });
});
