/** The library's transactions on a busy key share commits, and each keeps its own outcome. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { CallOptions } from '@torc/client/api/call';
import { TorcError } from '@torc/client/api/errors';
import type { Store } from '@torc/client/api/store';
import type { Transaction } from '@torc/client/api/views/atomic/transaction';
import { connectOnPlatform } from '@torc/client/connect';
import type { ClientPlatform } from '@torc/client/connection/platform';
import { simPlatform } from '@torc/testkit/clients/sim-platform';
import { SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const LAYOUTS: Readonly<Record<string, SimRingOptions>> = { default: {}, sharded: { unsharded: [] } };

type Fault = 'lose-request' | 'lose-reply' | undefined;

function start(options: SimRingOptions = {}): Promise<SimRing> {
  return SimRing.start({ partitionBits: 2, partitionsPerMember: 1, hasFixedLatency: true, ...options });
}

/** `onCommit` sees each request with a commit that writes, and may break its connection. */
function connect(
  ring: SimRing,
  onCommit: (request: string) => Fault | void = () => {},
  timeoutMs = 5000,
): Promise<Store> {
  const platform = simPlatform(ring, 0.5);
  const dial: ClientPlatform['dial'] = (address, events) => {
    let fault: Fault | void;
    const socket = platform.dial(address, {
      opened: () => events.opened(),
      closed: (why) => events.closed(why),
      data: (bytes) => (fault === undefined ? events.data(bytes) : socket.destroy()),
    });
    const write = (bytes: Uint8Array): void => {
      const request = Buffer.from(bytes).toString('latin1');
      if (request.includes('\r\nEVAL\r\n')) fault ??= onCommit(request);
      if (fault === 'lose-request') socket.destroy();
      else socket.write(bytes);
    };
    return { write, destroy: () => socket.destroy() };
  };
  return ring.world.settle(connectOnPlatform({ ...platform, dial }, { nodes: ['n1:7379'], timeoutMs }));
}

function sleep(ring: SimRing, ms: number): Promise<void> {
  return new Promise((resolve) => ring.world.clock.setTimer(ms, resolve));
}

/** `last` names the sale that wrote the value, so no value occurs twice. */
interface Stock {
  readonly left: number;
  readonly last: number;
}

/** The end of one call: `sold`, `looked`, `declined` or an error code, and the value that its caller was shown. */
interface Report {
  readonly end: string;
  readonly seen?: Stock | undefined;
}

const FIRST_STOCK: Stock = { left: 55, last: -1 };

/** Most visitors buy. Some only look, throw after their writes, are slow, or are aborted. */
async function visit(ring: SimRing, store: Store, id: number): Promise<Report> {
  const [kind, controller] = [ring.random.below(10), new AbortController()];
  const own = kind === 0 ? new TorcError('conflict', 'declined') : new Error('declined');
  let seen: Stock | undefined;
  const work = async (tx: Transaction): Promise<string> => {
    const [stocks, orders] = [store.json<Stock>().in(tx), store.json<Stock>('order:').in(tx)];
    const stock = (seen = (await stocks.get('stock')) ?? assert.fail());
    if (kind === 1) return 'looked';
    if (stock.left === 0) throw own;
    await stocks.put('stock', { left: stock.left - 1, last: id });
    assert.ok(await orders.put(String(id), stock, { ifAbsent: true }), 'ran again after its commit');
    if (kind === 0 || kind === 2) throw own;
    if (kind === 3) await sleep(ring, ring.random.below(30));
    if (kind === 4) ring.world.clock.setTimer(ring.random.below(30), () => controller.abort());
    return 'sold';
  };
  await sleep(ring, ring.random.below(100));
  try {
    return { end: await store.transaction(work, { signal: controller.signal }), seen };
  } catch (error) {
    if (error === own) return { end: 'declined', seen };
    if (error instanceof TorcError && error.code === 'aborted') assert.equal(kind, 4);
    else if (!(error instanceof TorcError && error.code === 'unknown')) throw error;
    return { end: error.code };
  }
}

/** Each order holds the stock before its sale, so the orders must form one chain back from the final stock. */
function checkSales(reports: readonly Report[], orders: readonly (Stock | undefined)[], final: Stock): void {
  const history = [final];
  for (let stock = final; stock.last >= 0; history.push(stock)) {
    const before = orders[stock.last] ?? assert.fail(`sale ${stock.last} has lowered the stock without an order`);
    assert.ok(before.left === stock.left + 1 && stock.left >= 0, `sale ${stock.last} did not take one item`);
    stock = before;
  }
  assert.deepEqual(history.at(-1), FIRST_STOCK);
  assert.equal(orders.filter(Boolean).length, history.length - 1, 'an order has not lowered the stock');
  for (const [id, { end, seen }] of reports.entries()) {
    if (end !== 'unknown') assert.deepEqual(orders[id], end === 'sold' ? seen : undefined, `${id} was ${end}`);
    const hasExisted = seen === undefined || history.some(({ last }) => last === seen.last);
    assert.ok(hasExisted, `${id} was ${end} on a value that never existed`);
  }
}

async function runSale(t: TestContext, options: SimRingOptions): Promise<void> {
  const ring = await start(options);
  t.mock.method(Math, 'random', () => ring.random.fraction());
  let sharedCount = 0;
  const onCommit = (request: string): Fault => {
    const ids = new Set(request.matchAll(/order:(\d+)/g).map(([, id]) => Number(id)));
    if (ids.size < 2 || (sharedCount += 1) % 3 !== 0) return undefined;
    return sharedCount % 2 === 0 ? 'lose-reply' : 'lose-request';
  };
  const [store, rival] = [await connect(ring, onCommit), await connect(ring)];
  await ring.world.settle(store.json().put('stock', FIRST_STOCK));
  const ids = Array.from({ length: 110 }, (_, id) => id);
  const reports = await ring.world.settle(Promise.all(ids.map((id) => visit(ring, id % 5 === 0 ? rival : store, id))));
  await ring.world.pass(100);
  const orders = await ring.world.settle(store.json<Stock>('order:').getMany(ids.map(String)));
  checkSales(reports, orders, (await ring.world.settle(store.json<Stock>().get('stock'))) ?? assert.fail());
  assert.ok(sharedCount >= 3, `only ${sharedCount} commits were shared`);
}

for (const [layout, options] of Object.entries(LAYOUTS)) {
  test(`${layout}: sales are serializable with a rival, errors, aborts and lost commits`, (t) =>
    runSale(t, { ...options, seed: 1 }));
}

type Step = (tx: Transaction, at: number) => unknown;

/**
 * Starts transactions that each increment `n` and then run `step`. They queue in their order, so that number 0
 * commits alone, and 1 to 4 form the first group. Each resolves to its result or its error code.
 */
function burst(
  store: Store,
  step: Step,
  optionsOf: (at: number) => CallOptions = () => ({}),
  length = 12,
): Promise<unknown>[] {
  const gates = Array.from({ length }, () => Promise.withResolvers<void>());
  const openGates = (): void => {
    for (const { resolve } of gates) resolve();
  };
  let runCount = 0;
  return gates.map(({ promise }, at) => {
    const work = async (tx: Transaction): Promise<unknown> => {
      const sum = await tx.increment('n');
      const result = await step(tx, at);
      if ((runCount += 1) === gates.length) queueMicrotask(openGates);
      await promise;
      return result ?? sum;
    };
    return store.transaction(work, optionsOf(at)).catch((error: unknown) => (error as TorcError).code);
  });
}

/** The results of a burst in which the given transactions fail, and the others count up. */
function sumsWith(failures: Readonly<Record<number, string>>, length = 12): unknown[] {
  let next = 0;
  return Array.from({ length }, (_, at) => failures[at] ?? (next += 1));
}

test('in a group', async (t) => {
  const ring = await start();
  let onCommit = (_: string): Fault | void => {};
  const store = await connect(ring, (request) => onCommit(request));
  const settle = (calls: Promise<unknown>[]): Promise<unknown[]> => ring.world.settle(Promise.all(calls));
  const stored = async (): Promise<number> => Number((await ring.pipeline('n1')('GET n'))[0]);
  t.beforeEach(async () => {
    onCommit = () => {};
    await ring.pipeline('n1')('DEL n', 'SET text x', 'XADD full 18446744073709551615-18446744073709551615 a b');
  });

  await t.test('transactions share their commits, also if they read keys of their own or fields', async () => {
    let commitCount = 0;
    onCommit = () => void (commitCount += 1);
    const step: Step = (tx, at) => tx.increment(`own${at}`).then(() => store.hash('h').in(tx).increment('f'));
    assert.deepEqual(await settle(burst(store, step)), sumsWith({}));
    assert.equal(commitCount, 3);
  });

  await t.test('a read that cannot be predicted waits for the earlier commits', async () => {
    const step: Step = async (tx) => {
      const size = await store.list('l').in(tx).size();
      await store.list('l').in(tx).push(1);
      return size + 1;
    };
    assert.deepEqual(await settle(burst(store, step)), sumsWith({}));
  });

  await t.test('a value that has expired at the commit is not passed on', async () => {
    const step: Step = (tx, at) => (at === 2 ? tx.put('n', '100', { expiresAtMs: 1 }) : undefined);
    assert.deepEqual(await settle(burst(store, step)), [1, 2, 3, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  });

  await t.test("a rival's write is detected on a key that only a later member reads", async () => {
    let runCount = 0;
    const step: Step = async (tx, at) => {
      if (at === 4 && (runCount += 1) === 2) await store.put('text', 'y');
      return at === 3 ? String(await tx.get('text')) : undefined;
    };
    assert.deepEqual(await settle(burst(store, step)), sumsWith({}).with(3, 'y'));
  });

  await t.test('no result or error rests on the writes of a member that conflicts', async () => {
    let runCount = 0;
    const calls = Array.from({ length: 5 }, (_, at) =>
      store.transaction(async (tx) => {
        const seen = Number((await tx.get('n')) ?? 0);
        // The first runs write, so that all of them queue.
        if ((runCount += 1) <= 5 || at < 2) return tx.put('n', String(seen + 1));
        if (runCount === 9) await store.put('n', '100');
        if (at === 2) return seen;
        throw at === 3 ? new Error(String(seen)) : new TorcError('conflict', String(seen));
      }),
    );
    const results = await settle(calls.map((call) => call.catch((error: unknown) => Number((error as Error).message))));
    assert.deepEqual(results, [undefined, undefined, 101, 101, 101]);
  });

  const failures: Readonly<Record<string, (tx: Transaction) => Promise<unknown>>> = {
    'a wrong type': (tx) => store.list('text').in(tx).push(1),
    'an exceeded limit': (tx) => tx.put('k'.repeat(65 * 1024), 'v'),
  };
  for (const [name, fail] of Object.entries(failures)) {
    await t.test(`${name} fails only its own transaction`, async () => {
      const results = await settle(burst(store, (tx, at) => (at === 3 || at === 5 ? fail(tx) : undefined)));
      assert.deepEqual([results, await stored()], [sumsWith({ 3: 'invalid', 5: 'invalid' }), 10]);
    });
  }

  await t.test('a transaction that is applied in part is the only one to fail, and is not repeated', async () => {
    const results = await settle(
      burst(store, (tx, at) => (at === 3 ? store.stream('full').in(tx).append(1) : undefined)),
    );
    assert.deepEqual(results, sumsWith({}).with(3, 'script'));
  });

  await t.test('a function may wait for the result of an earlier transaction', async () => {
    let runCount = 0;
    const calls = burst(store, async (_, at) => {
      if (at === 3 && (runCount += 1) > 1) await calls[2];
    });
    assert.deepEqual(await settle(calls), sumsWith({}));
  });

  await t.test('a call without tx sees the writes that the transaction has seen', async () => {
    const step: Step = async (tx) => {
      const sum = Number(await tx.get('n'));
      await tx.put(`entry${sum}`, '1');
      return sum > 1 && (await store.get(`entry${sum - 1}`)) === undefined ? 'missing' : undefined;
    };
    assert.deepEqual(await settle(burst(store, step)), sumsWith({}));
  });

  await t.test('a write without tx does not starve an earlier transaction that reads its key', async () => {
    const step: Step = async (tx, at) => {
      await (at === 2 ? store.increment('tries') : tx.get('tries'));
    };
    const queueLength = 30;
    const calls = burst(store, step, () => ({ timeoutMs: 1000 }), queueLength);
    assert.deepEqual(await settle(calls), sumsWith({}, queueLength));
  });

  await t.test('a function that holds a mutex does not wait for another run of an earlier one', async () => {
    let [tail, runCount]: [Promise<unknown>, number] = [Promise.resolve(), 0];
    const work = async (tx: Transaction): Promise<void> => {
      await tx.increment('n');
      // Number 1 leads the first group, and conflicts.
      if ((runCount += 1) === 5)
        await new Promise((resolve) => ring.openSocket('n1', resolve).receive(Buffer.from('INCR n\r\n')));
      await store.list('m').in(tx).size();
      await store.list('m').in(tx).push(1);
    };
    const started = Array.from({ length: 4 }, () => Promise.withResolvers<void>());
    const calls = started.map(({ resolve }) =>
      store.transaction(async (tx) => {
        await (tail = tail.then(() => work(tx)));
        resolve();
        await Promise.all(started.map(({ promise }) => promise));
      }),
    );
    await settle(calls);
    assert.equal(await stored(), 5);
  });

  await t.test('a short timeout is not spent on waiting for a later function', async () => {
    let runCount = 0;
    const brief = await connect(ring, undefined, 22);
    await ring.world.settle(brief.put('n', '0'));
    const step: Step = (_, at) => (at === 2 && (runCount += 1) > 1 ? sleep(ring, 100) : undefined);
    const results = await settle(burst(brief, step, undefined, 3));
    assert.deepEqual(results, [1, 2, 'timed-out']);
  });

  await t.test('a close fails the members whose commit was not sent, and writes nothing of them', async () => {
    let runCount = 0;
    const closing = await connect(ring);
    const step: Step = (_, at) => void (at === 3 && (runCount += 1) > 1 && closing.close());
    const results = await settle(burst(closing, step));
    assert.deepEqual([results, await stored()], [[1, ...new Array<string>(11).fill('closed')], 1]);
  });

  await t.test('an abort before the commit is sent drops only that transaction', async () => {
    const controller = new AbortController();
    let runCount = 0;
    const step: Step = (_, at) => {
      if (at === 4 && (runCount += 1) === 2) controller.abort();
    };
    const results = await settle(burst(store, step, (at) => (at === 2 ? { signal: controller.signal } : {})));
    assert.deepEqual([results, await stored()], [sumsWith({ 2: 'aborted' }), 11]);
  });

  await t.test('an abort after the commit was sent makes only that outcome unknown', async () => {
    const controller = new AbortController();
    onCommit = (request) => {
      if (request.includes('own2')) ring.world.clock.setTimer(0, () => controller.abort());
    };
    const step: Step = (tx, at) => tx.put(`own${at}`, '1');
    const results = await settle(burst(store, step, (at) => (at === 2 ? { signal: controller.signal } : {})));
    assert.deepEqual(results, sumsWith({}).with(2, 'unknown'));
  });

  await t.test('a lost reply makes the outcome unknown for exactly the members that write', async () => {
    onCommit = (request) => (request.includes('own2') ? 'lose-reply' : undefined);
    const decline = (): Promise<never> => Promise.reject(Object.assign(new Error('declined'), { code: 'own' }));
    let runCount = 0;
    const step: Step = (tx, at) => (at === 3 && (runCount += 1) > 1 ? decline() : tx.put(`own${at}`, '1'));
    const results = await settle(burst(store, step));
    assert.deepEqual(results, [1, 'unknown', 'unknown', 'own', 'unknown', 5, 6, 7, 8, 9, 10, 11]);
  });

  await t.test('each transaction keeps its level', async () => {
    let sharedCount = 0;
    onCommit = (request) => void (sharedCount += Number(request.includes('own2') && request.includes('own1\r')));
    const step: Step = (tx, at) => tx.put(`own${at}`, '1');
    const results = await settle(burst(store, step, (at) => (at === 2 ? { level: 'all' } : {})));
    assert.deepEqual([results, sharedCount], [sumsWith({}), 0]);
  });
});
