/** Torc's own commands ignore no argument, and change no setting that they do not name. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const world = await RespWorld.open({ hasLedger: false });
const client = new PlainClient(world);

async function ask(line: string): Promise<string> {
  const count = client.replies.length;
  client.send(line);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length > count, 10_000), line);
  return client.replies.at(-1) as string;
}

test('a surplus, unknown or repeated argument is an error', async () => {
  for (const line of [
    'TORC.BACKUP PLAN TLS x',
    'TORC.BACKUP PLAN SSL',
    'TORC.BACKUP DONE id x',
    'TORC.BACKUP MARK 1 id x',
    'TORC.BACKUP RESTORING 1 0 id x',
    'TORC.BACKUP ENTRIES 0 0 snapshot 0 mask x',
    'TORC.COMPACT NOW',
    'TORC.DB CACHE 1 1mb noeviction x',
    'TORC.DB LEVELS 1 READ one READ quorum',
    'TORC.DUMP k 0 x',
    'TORC.EXPLAIN k x',
    'TORC.FEED START 60',
    'TORC.GET k x',
    'TORC.LEVEL WRITE one WRITE all',
    'TORC.PUT k v x',
    'TORC.RANGE k MIN [k1 MIN [k2',
    'TORC.RESOLVE k id x',
    'TORC.SCAN 0 x',
    'TORC.SIBLINGS k x',
  ]) {
    assert.match(await ask(line), /ERR (syntax error|wrong number of arguments)/, line);
  }
  await ask('TORC.FEED START');
  const cursor = await ask('TORC.FEED CURSOR');
  assert.match(await ask(`TORC.FEED READ ${cursor} PREFIX a PREFIX b`), /ERR syntax error/);
});

test("a change of a budget's size keeps its policy, and a change of the policy keeps the size", async () => {
  assert.match(await ask('TORC.DB CACHE 1 noeviction'), /has no budget of its own/);
  await ask('TORC.DB CACHE 1 2mb noeviction');
  await ask('TORC.DB CACHE 1-2 3mb');
  const budgets = (): unknown[] => [1, 2].map((db) => world.node.evictor.settings.cacheOf(db));
  const maxBytes = 3 << 20;
  assert.deepEqual(budgets(), [
    { maxBytes, policy: 'noeviction' },
    { maxBytes, policy: 'allkeys-lru' },
  ]);
  await ask('TORC.DB CACHE 2 volatile-ttl');
  assert.deepEqual(budgets()[1], { maxBytes, policy: 'volatile-ttl' });
});
