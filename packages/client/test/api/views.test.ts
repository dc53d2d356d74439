/** Tests what typed views send to a node that fails or misses a report, which a real node does only rarely. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { TorcError } from '../../src/api/errors.ts';
import type { Store } from '../../src/api/store.ts';
import type { Transaction } from '../../src/api/views/atomic/transaction.ts';
import { connectOnPlatform } from '../../src/connect.ts';
import { FakePlatform, slotsReply } from '../support/fake-platform.ts';

/** Connects to one node. `replies` gives the reply to each command by name; other commands get OK. */
async function connected(replies: Record<string, () => string>): Promise<[Store, FakePlatform]> {
  const defaults: typeof replies = {
    CLUSTER: () => slotsReply([[0, 16_383, ['a:1']]]),
    GET: () => '$1\r\n1\r\n',
    'TORC.GET': () => readingOf('linearizable', replies.GET?.() ?? '$1\r\n1\r\n'),
    EXISTS: () => ':1\r\n',
  };
  const platform = new FakePlatform(([name = '']) => (replies[name] ?? defaults[name])?.() ?? '+OK\r\n');
  return [await platform.drive(connectOnPlatform(platform, { nodes: ['a:1'] })), platform];
}

/** Converts a reply of GET into that of TORC.GET. */
function readingOf(met: string, reply: string): string {
  return reply.startsWith('$') ? `*3\r\n+${met}\r\n$2\r\n01\r\n${reply}` : reply;
}

const sleep = ({ clock }: FakePlatform, ms: number): Promise<void> =>
  new Promise((resolve) => clock.setTimer(ms, resolve));

const countOf = ({ seen }: FakePlatform, name: string): number =>
  seen.filter((one) => one.split(' ')[1] === name).length;

it('an update or a transaction whose commit has an unknown outcome is not repeated', async () => {
  for (const failure of ['BREAK', 'SILENCE', '-UNKNOWN no leader confirmed the write\r\n']) {
    const [store, platform] = await connected({ SET: () => failure, EVAL: () => failure });
    await assert.rejects(platform.drive(store.json<number>().update('k', (n = 0) => n + 1)), { code: 'unknown' });
    await assert.rejects(platform.drive(store.transaction((tx) => tx.increment('k'))), { code: 'unknown' });
    assert.deepEqual(
      ['TORC.GET', 'SET', 'EVAL'].map((name) => countOf(platform, name)),
      [2, 1, 1],
    );
  }
});

/** Returns the error code or `ok` of each call, with the second in which it ended. */
function outcomesOf(platform: FakePlatform, calls: readonly Promise<unknown>[]): Promise<string[]> {
  const outcomes = calls.map(async (call) => {
    const code = await call.then(
      () => 'ok',
      (error: unknown) => (error as TorcError).code,
    );
    return `${code}@${Math.round(platform.nowMs / 1000)}`;
  });
  return platform.drive(Promise.all(outcomes));
}

it("the wait for a turn counts towards a call's own timeout, but not towards the store's while it moves", async () => {
  for (const [options, expected] of [
    [{ timeoutMs: 5000 }, ['ok@2', 'ok@4', 'ok@6', 'timed-out@5', 'timed-out@5']],
    [{}, ['ok@2', 'ok@4', 'ok@6', 'ok@8', 'ok@10']],
  ] as const) {
    const [store, platform] = await connected({ EVAL: () => ':1\r\n' });
    const slowly = (): Promise<number> => sleep(platform, 2000).then(() => 2);
    const calls = [
      ...[1, 2, 3, 4].map(() => store.json().update('k', slowly, options)),
      store.transaction((tx) => tx.increment('k').then(slowly), options),
    ];
    assert.deepEqual(await outcomesOf(platform, calls), expected);
  }
});

it('the calls in a stuck queue time out together, although later calls on other keys succeed', async () => {
  const [store, platform] = await connected({ EVAL: () => ':1\r\n' });
  const calls = [
    store.json().update('k', () => sleep(platform, 20_000), { timeoutMs: 30_000 }),
    store.json().update('k', () => 2),
    store.update('k', () => '2'),
    ...[3000, 6000].map((ms) => sleep(platform, ms).then(() => store.transaction((tx) => tx.increment('other')))),
  ];
  assert.deepEqual(await outcomesOf(platform, calls), ['ok@20', 'timed-out@5', 'timed-out@5', 'ok@3', 'ok@6']);
});

it('the first attempt of a transaction counts towards its deadline', async () => {
  const [store, platform] = await connected({ EVAL: () => ':0\r\n' });
  let runs = 0;
  const running = store.transaction((tx) => tx.increment('k').then(() => sleep(platform, runs++ === 0 ? 4000 : 0)));
  await assert.rejects(platform.drive(running), { code: 'timed-out' });
  assert.equal(Math.round(platform.nowMs), 5000);
});

it('a transaction whose function returns before its operations have ended writes nothing', async () => {
  const [store, platform] = await connected({ EVAL: () => ':1\r\n' });
  const transfer = async (tx: Transaction): Promise<void> => {
    await tx.increment('from', -1);
    await sleep(platform, 1);
    await tx.increment('to');
  };
  const forgetful = store.transaction((tx) => void transfer(tx).catch(() => {}));
  await assert.rejects(platform.drive(forgetful), { code: 'invalid', message: /await/ });
  assert.equal(countOf(platform, 'EVAL'), 0);
});

it('concurrent transactions on one key send one commit at a time', async () => {
  const [store, platform] = await connected({ EVAL: () => 'SILENCE' });
  const calls = Promise.allSettled([1, 2, 3].map(() => store.transaction((tx) => tx.increment('k'))));
  await platform.drive(sleep(platform, 100));
  assert.equal(countOf(platform, 'EVAL'), 1);
  await platform.drive(calls);
});

it('conflicts are retried with backoff until the deadline', async () => {
  const [store, platform] = await connected({ SET: () => '$-1\r\n', EVAL: () => ':0\r\n' });
  const expected = { code: 'timed-out', message: /after \d+ conflicts/ };
  await assert.rejects(platform.drive(store.json().update('k', () => 2)), expected);
  await assert.rejects(platform.drive(store.transaction((tx) => tx.increment('k'))), expected);
  assert.equal(Math.round(platform.nowMs), 10_000);
  for (const name of ['SET', 'EVAL']) assert.ok(countOf(platform, name) > 50 && countOf(platform, name) < 200);
});

it('a watch whose report is lost still reaches the latest value, also through failed reads', async () => {
  const replies = ['$1\r\n1\r\n', '$1\r\n1\r\n', ...new Array<string>(20).fill('-UNAVAILABLE no leader\r\n')];
  const [store, platform] = await connected({ GET: () => replies.shift() ?? '$1\r\n2\r\n' });
  const values = store.json().watch('k');
  assert.equal((await platform.drive(values.next())).value, 1);
  assert.equal((await platform.drive(values.next())).value, 2);
});

it('a watch and a waiting pop outlast a node that has been replaced and has not joined yet', async () => {
  const loadingUntil = (endMs: number, reply: string) => (): string =>
    platform.nowMs < endMs ? '-LOADING this node is not in a cluster yet\r\n' : reply;
  const replies = { GET: '$1\r\n2\r\n', LLEN: ':1\r\n', LPOP: '$1\r\n7\r\n' };
  const [store, platform]: [Store, FakePlatform] = await connected(
    Object.fromEntries(Object.entries(replies).map(([name, reply]) => [name, loadingUntil(10_000, reply)])),
  );
  const waits = Promise.all([store.json().watch('k').next(), store.list('l').shift({ waitMs: Infinity })]);
  assert.deepEqual(await platform.drive(waits), [{ done: false, value: 2 }, 7]);
});

it('all watches of a store share one connection, which is closed when none has waited for five seconds', async () => {
  const [store, platform] = await connected({});
  for (const [key, pauseMs, dials] of [
    ['a', 4000, 2],
    ['b', 6000, 2],
    ['c', 0, 3],
  ] as const) {
    await platform.drive(store.watch(key).next());
    await platform.drive(sleep(platform, pauseMs));
    assert.equal(platform.dials, dials);
  }
});

it('a pop that is aborted after it was sent still returns its element', async () => {
  const controller = new AbortController();
  const [store, platform] = await connected({ LPOP: () => (controller.abort(), '$1\r\n7\r\n') });
  assert.equal(await platform.drive(store.list('l').shift({ waitMs: 1000, signal: controller.signal })), 7);
});

it('a pop whose validation times out returns its element in the error', async () => {
  const [store, platform] = await connected({ LPOP: () => '$1\r\n7\r\n' });
  const schema = { '~standard': { version: 1, validate: () => new Promise<never>(() => {}) } } as const;
  await assert.rejects(platform.drive(store.list('l', { schema }).shift()), { name: 'InvalidValue', text: '7' });
});

it('an update repeats its read at quorum only if the reply may be stale', async () => {
  for (const met of ['linearizable', 'eventual']) {
    const [store, platform] = await connected({ 'TORC.GET': () => readingOf(met, '$1\r\n7\r\n') });
    assert.equal(await platform.drive(store.json<number>().update('k', (n = 0) => n + 1)), met === 'eventual' ? 2 : 8);
    assert.equal(platform.seen.includes('a:1 TORC.LEVEL READ quorum WRITE quorum'), met === 'eventual');
  }
});
