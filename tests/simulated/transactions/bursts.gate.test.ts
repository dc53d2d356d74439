/** Transactions across slots that conflict on one key use its capacity, and every client gets its share. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectOnPlatform } from '@torc/client/connect';
import { Transaction } from '@torc/cluster/transactions/transaction';
import { ReplyReader } from '@torc/testkit/clients/reply-reader';
import { simPlatform } from '@torc/testkit/clients/sim-platform';
import { type Burst, runBurst } from '@torc/testkit/load/transaction-burst';
import { SimRing } from '@torc/testkit/sim-ring';

/** The counter and the list have different leaders. */
async function start(): Promise<{ ring: SimRing; counter: string; list: string }> {
  const ring = await SimRing.start({ unsharded: [], partitionBits: 2, partitionsPerMember: 1, hasFixedLatency: true });
  const list = ['a', 'b', 'c', 'd', 'e'].find((key) => ring.leader(key) !== ring.leader('n')) ?? assert.fail();
  return { ring, counter: '{n}', list: `{${list}}` };
}

type Case = Partial<Burst> & { readonly clientCount?: number; readonly maxAttempts: number };

/** The library's first attempts all read the same value, so nearly every transaction needs a second. */
const CASES: Readonly<Record<string, Case>> = {
  'the library': { client: 'library', maxAttempts: 4 },
  'the library, with own keys and through any node': {
    client: 'library',
    hasOwnKey: true,
    discover: false,
    maxAttempts: 4,
  },
  'the library, without reads': { client: 'library', reads: false, maxAttempts: 1 },
  'WATCH on each node': { maxAttempts: 2.2 },
  'WATCH on one node, with own keys': { addresses: new Array(4).fill('n1:7379'), hasOwnKey: true, maxAttempts: 2.2 },
  'WATCH on 40 connections': { clientCount: 40, countPerClient: 1, maxAttempts: 2.2 },
  'MULTI without WATCH, with own keys': { reads: false, hasOwnKey: true, maxAttempts: 1 },
};

test('a burst commits at least at 70 % of the rate of one client, and starves no client', async (t) => {
  const { ring, counter, list } = await start();
  t.mock.method(Math, 'random', () => ring.random.fraction());
  for (const [at, [name, { clientCount = 4, maxAttempts, ...shape }]] of Object.entries(CASES).entries()) {
    const addresses = Array.from({ length: clientCount }, (_, n) => `n${(n % 3) + 1}:7379`);
    const defaults = { client: 'redis', reads: true, hasOwnKey: false, countPerClient: 12, soloCount: 6 } as const;
    const burst: Burst = { ...defaults, addresses, keys: [counter + at, list + at], ...shape };
    const result = await ring.world.settle(runBurst(simPlatform(ring, 0.5), burst));
    const text = `${name}: ${JSON.stringify(result)}`;
    assert.deepEqual(result.errors, [], text);
    assert.ok(result.burstPerSecond >= 0.7 * result.soloPerSecond, text);
    assert.ok(result.attemptsPerCommit <= maxAttempts, text);
    // The library's pauses are random, so only the turns of WATCH have a tight bound.
    const roundMs = (1000 * clientCount) / result.soloPerSecond;
    assert.ok(result.longestWaitMs <= (burst.client === 'redis' ? 2 : 10) * roundMs, text);
  }
});

test("a burst that outlasts the store's timeout commits completely", async () => {
  const { ring, counter, list } = await start();
  const { clock } = ring.world;
  const store = await ring.world.settle(connectOnPlatform(simPlatform(ring), { nodes: ['n1:7379'], timeoutMs: 150 }));
  await ring.pipeline('n1')(`RENAME ${counter} ${list}`);
  // Transactions that read wait in the store's queue, and the others on its connection.
  for (const reads of [true, false]) {
    const beganMs = clock.monotonicMs();
    const transact = (): Promise<void> =>
      store.transaction(async (tx) => {
        await (reads ? tx.increment(counter) : tx.put(counter, '1'));
        await store.list(list).in(tx).push(1);
      });
    await ring.world.settle(Promise.all(Array.from({ length: 40 }, transact)));
    assert.ok(clock.monotonicMs() - beganMs > 300);
  }
});

/** Sends a pipeline without advancing time. Resolves to the last reply, and to the time that it took. */
function connect(ring: SimRing, id: string): (...commands: string[]) => Promise<{ reply: unknown; ms: number }> {
  const { clock } = ring.world;
  const reader = new ReplyReader();
  let onReply = (_: unknown): void => {};
  const socket = ring.openSocket(id, (bytes) => {
    reader.push(Buffer.from(bytes));
    for (let reply = reader.next(); reply !== undefined; reply = reader.next()) onReply(reply);
  });
  return (...commands) =>
    new Promise((resolve) => {
      const beganMs = clock.monotonicMs();
      let count = 0;
      onReply = (reply) => (count += 1) === commands.length && resolve({ reply, ms: clock.monotonicMs() - beganMs });
      socket.receive(Buffer.from(commands.map((command) => `${command}\r\n`).join('')));
    });
}

test('contending commands whose condition fails lock nothing outside the primary slot', async (t) => {
  const { ring, counter, list } = await start();
  const script = "if not redis.call('SET', KEYS[1], 1, 'NX') then return 0 end return redis.call('RPUSH', KEYS[2], 1)";
  await ring.pipeline('n1')(`RENAME ${counter} ${list}`);
  const { mock } = t.mock.method(Transaction.prototype, 'acquire');
  const claims = Array.from({ length: 8 }, () => connect(ring, 'n1')(`EVAL "${script}" 2 ${counter} ${list}`));
  const replies = (await ring.world.settle(Promise.all(claims))).map(({ reply }) => Number(reply));
  assert.deepEqual(
    replies.toSorted((a, b) => a - b),
    [0, 0, 0, 0, 0, 0, 0, 1],
  );
  const slotCounts = mock.calls.map((call) => call.arguments[0].size);
  // The last command has no competitor left.
  assert.ok(slotCounts.filter((count) => count > 1).length <= 2, String(slotCounts));
});

test('losers that do not retry delay the others only briefly, and not the winner', async () => {
  const { ring, counter, list } = await start();
  await ring.pipeline('n1')(`RENAME ${counter} ${list}`);
  const clients = Array.from({ length: 8 }, () => connect(ring, 'n2'));
  await ring.world.settle(Promise.all(clients.map((send) => send(`WATCH ${counter}`))));
  const execs = clients.map((send) => send('MULTI', `INCR ${counter}`, `RPUSH ${list} 1`, 'EXEC'));
  const results = await ring.world.settle(Promise.all(execs));
  const winners = results.filter(({ reply }) => reply !== null);
  assert.ok(winners.length === 1 && winners.every(({ ms }) => ms < 30), JSON.stringify(results));
  assert.ok(Math.max(...results.map(({ ms }) => ms)) < 150, JSON.stringify(results));
  await ring.world.pass(200);
  assert.ok(ring.world.members.every(({ running }) => running.transactions.isIdle));
});

test('a client that keeps losing to plain writes is answered at once', async () => {
  const { ring, counter, list } = await start();
  const [send, other] = [connect(ring, 'n2'), ring.pipeline('n3')];
  await other(`RENAME ${counter} ${list}`);
  for (let round = 0; round < 4; round += 1) {
    await ring.world.settle(send(`WATCH ${counter}`));
    await other(`INCR ${counter}`);
    const { reply, ms } = await ring.world.settle(send('MULTI', `INCR ${counter}`, `RPUSH ${list} 1`, 'EXEC'));
    assert.ok(reply === null && ms < 15, `${ms} ms`);
  }
});

test('a loser waits for at most about a second, even if each turn is used', async () => {
  const { ring, counter, list } = await start();
  const other = ring.pipeline('n3');
  await other(`RENAME ${counter} ${list}`);
  const clients = Array.from({ length: 60 }, () => connect(ring, 'n2'));
  await ring.world.settle(Promise.all(clients.map((send) => send(`WATCH ${counter}`))));
  const execs = clients.map((send) => send('MULTI', `INCR ${counter}`, `RPUSH ${list} 1`, 'EXEC'));
  for (let count = 0; count < 40; count += 1) await ring.world.pass(30).then(() => other(`INCR ${counter}`));
  const results = await ring.world.settle(Promise.all(execs));
  const longestMs = Math.max(...results.map(({ ms }) => ms));
  assert.equal(results.filter(({ reply }) => reply === null).length, 59);
  assert.ok(longestMs > 900 && longestMs < 1150, `${longestMs} ms`);
});
