/** An error says which call has failed, on which node, and who made it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TorcError } from '../../src/api/errors.ts';
import type { Store } from '../../src/api/store.ts';
import { connectOnPlatform } from '../../src/connect.ts';
import { FakePlatform, slotsReply } from '../support/fake-platform.ts';

const SETUP: Readonly<Record<string, string>> = { CLUSTER: slotsReply([[0, 16_383, ['a:1']]]), PING: '+PONG\r\n' };

async function failureOf(call: (store: Store) => Promise<unknown>, reply = 'SILENCE'): Promise<TorcError> {
  let answer = '+OK\r\n';
  const platform = new FakePlatform(([name = '']) => SETUP[name] ?? answer);
  const store = await platform.drive(connectOnPlatform(platform, { nodes: ['a:1'], timeoutMs: 100 }));
  answer = reply;
  async function handleCheckout(): Promise<void> {
    await call(store);
  }
  const error = await platform.drive(handleCheckout().catch((caught: unknown) => caught));
  assert.ok(error instanceof TorcError, String(error));
  assert.match(error.stack ?? '', /handleCheckout/);
  return error;
}

const CALLS: readonly (readonly [string, (store: Store) => Promise<unknown>])[] = [
  ['GET "k"', (store) => store.get('k')],
  ['GET "k"', (store) => store.get('k', { level: 'one' })],
  ['PUT "k"', (store) => store.put('k', 'secret')],
  ['DEL "k"', (store) => store.delete('k')],
  ['GET "k"', (store) => store.update('k', () => 'v')],
  ['INCRBY "k"', (store) => store.increment('k')],
  ['HGET "k"', (store) => store.hash('k').get('f')],
  ['GET "p:k"', (store) => store.json('p:').update('k', () => 1)],
  ['LLEN "k"', (store) => store.command(['llen', 'k'])],
  ['EVAL "k"', (store) => store.eval('return 1', { keys: ['k'] })],
  ['SCAN', (store) => store.scan().next()],
  [`GET "\\n${'k'.repeat(99)}"...`, (store) => store.get(`\n${'k'.repeat(500)}`)],
];

test('a timeout and a refusal name the command, the key, the node and the caller', async () => {
  for (const [subject, call] of CALLS) {
    for (const reply of ['SILENCE', '-DISKFULL no room\r\n']) {
      const { message } = await failureOf(call, reply);
      assert.match(message, reply === 'SILENCE' ? /^the call timed out/ : /^DISKFULL no room/);
      assert.ok(message.endsWith(` (${subject} on a:1)`), message);
    }
  }
});

test('an unknown outcome keeps its class and its id', async () => {
  const error = await failureOf((store) => store.put('k', 'v', { id: 'mine' }));
  assert.deepEqual([error.name, error.code, 'id' in error && error.id], ['UnknownOutcome', 'unknown', 'mine']);
});

test("the error replies to the application's scripts and commands are unchanged", async () => {
  assert.equal((await failureOf((store) => store.eval('…'), '-SOLD OUT\r\n')).message, 'SOLD OUT');
  assert.equal((await failureOf((store) => store.command(['incr', 'k']), '-ERR no\r\n')).message, 'ERR no');
});
