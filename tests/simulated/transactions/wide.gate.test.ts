/** Transactions on many slots: their requests, slices and deadlines. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ForwardedRequest } from '@torc/ring/routing/forwarded-request';
import { sleep } from '@torc/node/time/sleep';
import { BATCH_ENCODING } from '@torc/ring/transactions/codec';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { stepsOf, TransactionRing } from '@torc/sim/workloads/transaction-ring';
import { incrementAll } from '@torc/sim/workloads/transaction-scenarios';
import { SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

async function startRing(options: SimRingOptions = {}): Promise<SimRing> {
  const ring = await SimRing.start({ unsharded: [], partitionBits: 4, hasFixedLatency: true, ...options });
  await increment(ring, 'warm', 8);
  return ring;
}

function keysOf(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, n) => `${prefix}${n}`);
}

/** Increments new keys in one transaction. */
async function increment(ring: SimRing, prefix: string, count: number): Promise<void> {
  const keys = keysOf(prefix, count);
  const pipeline = ring.pipeline('n1');
  assert.deepEqual(
    (await pipeline(...incrementAll(...keys))).at(-1),
    keys.map(() => 1),
  );
  // At this level EXISTS is split, so it adds no steps.
  assert.equal((await pipeline('TORC.LEVEL READ sloppy', `EXISTS ${keys.join(' ')}`)).at(-1), count);
}

/** Calls `before` once for each request with steps. The request waits for the returned promise. */
function intercept({ running }: SimMember, before: (request: ForwardedRequest) => Promise<void> | undefined): void {
  const serveStep = running.transactions.serveStep.bind(running.transactions);
  const seen = new WeakSet<ForwardedRequest>();
  running.transactions.serveStep = (request) => {
    const wait = seen.has(request) ? undefined : before(request);
    seen.add(request);
    return wait ?? serveStep(request);
  };
}

/** Collects the number of steps in each request to these members. */
function recordSizes(...members: readonly SimMember[]): number[] {
  const sizes: number[] = [];
  for (const member of members) intercept(member, ({ body }) => void sizes.push(stepsOf(body).length));
  return sizes;
}

test('each phase of a transaction takes one request per leader and slice', async () => {
  const ring = await startRing();
  const sizes = recordSizes(...ring.world.members);
  await increment(ring, 'a', 100);
  assert.equal(sizes.splice(0).length, 3 * 3 + 1, 'three steps at three leaders, and the status of the commit');
  await increment(ring, 'b', 1000);
  assert.deepEqual([sizes.length, Math.max(...sizes)], [2 * 3 * 3 + 1, 256]);
});

test('a transaction outlasts its deadline while its slices are served', async () => {
  const ring = await startRing({ always: ['short-slices'] });
  for (const member of ring.world.members) {
    intercept(member, ({ body }) =>
      stepsOf(body)[0]?.request.type === 'status' ? undefined : sleep(member.clock, 400),
    );
  }
  const beganMs = ring.world.scheduler.nowMs();
  await increment(ring, 'a', 100);
  assert.ok(ring.world.scheduler.nowMs() - beganMs > 3 * 3000);
  assert.equal(ring.probe.counts.get('transaction: in doubt'), undefined);
});

test('attempts without progress do not extend the deadline, and release only the slots they contacted', async () => {
  const ring = await startRing({ always: ['short-slices'] });
  const counts = { acquire: 0, resolve: 0 };
  for (const member of ring.world.members) {
    intercept(member, (forwarded) => {
      const steps = stepsOf(forwarded.body);
      for (const { request } of steps)
        if (request.type === 'acquire' || request.type === 'resolve') counts[request.type] += 1;
      if (member.id === 'n2' && steps[0]?.request.type === 'acquire') {
        const request = { type: 'validate', id: 'ended', token: 'ended' } as const;
        forwarded.body = BATCH_ENCODING.encode(
          BATCH_ENCODING.decode(forwarded.body).map((step) => ({ ...step, request })),
        );
      }
      return sleep(member.clock, 40);
    });
  }
  const beganMs = ring.world.scheduler.nowMs();
  const replies = await ring.pipeline('n1')(...incrementAll(...keysOf('a', 100)));
  assert.match(String(replies.at(-1)), /^-UNAVAILABLE/);
  assert.ok(ring.world.scheduler.nowMs() - beganMs < 4000);
  assert.ok(counts.resolve <= 2 * counts.acquire, JSON.stringify(counts));
});

test('values that exceed a slice are fetched, prepared and applied by further requests', async () => {
  const ring = await startRing();
  const [send, keys] = [ring.pipeline('n1'), keysOf('a', 90)];
  await send(...keys.map((key) => `SET ${key} ${'v'.repeat(12_000)}`));
  const sizes = recordSizes(...ring.world.members);
  const replies = await send('MULTI', ...keys.map((key) => `APPEND ${key} v`), 'EXEC');
  assert.deepEqual(
    replies.at(-1),
    keys.map(() => 12_001),
  );
  assert.equal(sizes.length, 2 * 3 * 3 + 1);
});

test('a batch waits for one locked key, and keeps its other locks', async () => {
  const ring = await new TransactionRing(1, []).start();
  const [primary, first, second] = ring.findBatchedKeys();
  const member = ring.leaderOf(primary);
  ring.hold('resolve', second);
  await ring.begin(member, ...incrementAll(primary, second));
  const batched = await ring.begin(member, ...incrementAll(primary, first, second));
  const later = await ring.begin(member, `INCR ${first}`);
  await ring.release();
  assert.deepEqual([batched.text, later.text], ['2 1 2', '2']);
  assert.equal(member.running.transactions.counts.conflicts, 0);
});

for (const place of ['the primary', 'another member']) {
  test(`a large command frees its keys if a batch at ${place} loses one of its majorities`, async () => {
    const ring = await new TransactionRing(1, []).start();
    const [other, first, second] = ring.findBatchedKeys();
    const isBesideFirst = (key: string): boolean =>
      ring.replicasOf(key).every((one, at) => one === ring.replicasOf(first)[at]);
    const primary = place === 'the primary' ? keysOf('a', 100).find(isBesideFirst) : other;
    const member = ring.leaderOf(other);
    ring.hold('prepare', second);
    const commands = [`SET ${primary} ${'v'.repeat(300_000)}`, `INCR ${first}`, `INCR ${second}`];
    const pending = await ring.begin(member, 'MULTI', ...commands, 'EXEC');
    await ring.world.pass(200);
    for (const follower of ring.replicasOf(second).slice(1)) ring.world.network.isolate([follower.host]);
    await ring.release();
    assert.match(await ring.replyOf(pending), /^UNAVAILABLE/);
    assert.equal(await ring.ask(member, `INCR ${first}`), '1');
  });
}

for (const step of ['acquire', 'prepare', 'resolve'] as const) {
  test(`a batch of ${step} follows its partitions to their new leaders`, async () => {
    const ring = await new TransactionRing(1, []).start();
    const [primary, first, second] = ring.findBatchedKeys();
    ring.hold(step, second);
    const pending = await ring.begin(ring.leaderOf(primary), ...incrementAll(primary, first, second));
    ring.leaderOf(second).crash('process');
    await ring.release();
    assert.equal(await ring.replyOf(pending), '1 1 1');
    assert.equal(await ring.ask(ring.leaderOf(primary), ['MGET', primary, first, second]), '1 1 1');
  });
}
