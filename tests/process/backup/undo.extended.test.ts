/** Undoes mistakes of every type on a standalone node, with writes, purges and interruptions in between. */
import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ConflictRule } from '@torc/base/record/visibility';
import { TransientBackupError } from '@torc/cli/backup/backup-error';
import { NodeConnections } from '@torc/cli/backup/node-connections';
import { ScratchTarget } from '@torc/cli/backup/points/scratch-target';
import { BackupRestorer } from '@torc/cli/backup/restore';
import { stateOfBackup } from '@torc/cli/backup/stored-state';
import { restoreReportText } from '@torc/cli/backup/summary';
import { type UndoOptions, UndoPlan } from '@torc/cli/backup/undo/undo';
import { undoFailureText } from '@torc/cli/backup/undo/undo-text';
import { findUndoPoints } from '@torc/cli/backup/undo/undo-points';
import type { UndoWindow } from '@torc/cli/backup/undo/verdict';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import {
  arrayOf,
  assertSameContents,
  type CommandArguments,
  commandsForEveryType,
  readAllKeys,
  sendCommands,
} from '@torc/testkit/clients/store-contents';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { FollowedLocation } from '../../support/followed-location.ts';
import { StandaloneNode } from '../../support/standalone-node.ts';

const HUGE_LIST = arrayOf(3, () => ['RPUSH', 'huge', ...arrayOf(1000, (index) => String(index).padEnd(400, '-'))]);

async function followedNode(context: TestContext, conflict: ConflictRule = 'latest') {
  const buckets = DEFAULT_BUCKETS.map((bucket) => (bucket.db === 1 ? { ...bucket, conflict } : bucket));
  const stack = new AsyncDisposableStack();
  context.after(() => stack.disposeAsync());
  const folder = stack.use(await mkdtempDisposable(join(tmpdir(), 'torc-undo-')));
  const node = stack.use(await StandaloneNode.start({ buckets }));
  const [location, { port }] = [stack.use(new FollowedLocation(folder.path)), node];
  const run = (...commands: CommandArguments[]): Promise<unknown> => sendCommands(port, ...commands);
  await run(...commandsForEveryType(400), ...HUGE_LIST, ['SELECT', '1'], ['SET', 'string:1', 'one']);
  await location.follow(port);
  return {
    node,
    location,
    run,
    original: await readAllKeys(port),
    async mistake(...commands: CommandArguments[]): Promise<UndoWindow> {
      const fromMs = Date.now();
      await sleep(5);
      await run(...commands);
      await sleep(5);
      const toMs = Date.now();
      await sleep(5);
      return { fromMs, toMs };
    },
    async plan(options: UndoOptions, link = linkTo(port)): Promise<UndoPlan> {
      stack.defer(() => link.close());
      const { archive } = location;
      const points = await findUndoPoints(link, archive, options, () => {});
      return UndoPlan.make(link, { archive, scratch: stack.use(new ScratchTarget()), onRead() {} }, points, options);
    },
  };
}

function linkTo(port: number): NodeConnections {
  return new NodeConnections({ host: '127.0.0.1', port, credentials: {} });
}

test('changes of every type are undone, by prefix and database and then all', async (context) => {
  const store = await followedNode(context);
  const window = await store.mistake(
    ['LTRIM', 'huge', '0', '9'],
    ['DEL', 'zset', 'stream', 'string:1', ''],
    ['SET', 'hash', 'overwritten'],
    ['JSON.SET', 'json', '$[3]', '0'],
    ['RENAME', 'list', 'renamed'],
    ['PEXPIRE', 'small', '600'],
    ['PERSIST', 'expiring'],
    ['SELECT', '1'],
    ['DEL', 'string:1'],
  );
  await sleep(1000);
  const some = await store.plan({ ...window, db: 1, prefix: Buffer.from('string:') });
  assert.equal((await some.apply(() => {})).changedKeys, 1);
  const rest = await store.plan(window);
  assert.deepEqual(
    Object.values(rest.lists).map(({ count }) => count),
    [6, 4, 1, 1, 0],
  );
  await rest.apply(() => {});
  assertSameContents(await readAllKeys(store.node.port), store.original);
});

test('an undo of a flush can be interrupted within a large collection, and repeated', async (context) => {
  const store = await followedNode(context);
  await store.run(...arrayOf(1500, (index) => ['SET', `many:${index}`, 'x']));
  await store.location.nextPoint(store.node.port);
  const original = await readAllKeys(store.node.port);
  await sleep(200);
  const early = await store.mistake(['FLUSHALL']);
  await until(
    'the collector has finished the flush',
    60_000,
    async () => !store.node.server.node.engine.flushMarks.any,
  );
  const window = { fromMs: early.fromMs, toMs: (await store.location.nextPoint(store.node.port)).takenMs };
  // A flush after the window is not undone. If a point lies between the two, the plan is empty, and otherwise refused.
  const before = await store
    .plan({ db: 0, ...early, toMs: early.fromMs + 1 })
    .then(({ changeCount }) => changeCount, String);
  assert.match(String(before), /^0$|may have been flushed or deleted after the window/);
  await store.run(['SET', 'string:2', 'later']);
  const link = linkTo(store.node.port);
  const [plan, ask] = [await store.plan(window, link), link.ask.bind(link)];
  context.mock.method(link, 'ask', async (words: Parameters<typeof ask>[0]) => {
    const reply = await ask(words);
    if (words[1] === 'RESTORE' && (reply as number[])[0] !== 0) link.cancel();
    return reply;
  });
  await assert.rejects(
    plan.apply(() => {}),
    /stopped by a signal/,
  );
  const again = await store.plan(window);
  assert.ok(again.changeCount > 0 && again.changeCount < plan.changeCount);
  await again.apply(() => {});
  assertSameContents(await readAllKeys(store.node.port), original.set('0 string:2', 'string [-1, later]'));
});

test('a key that is written after the window or after the plan stays, even if its tombstone is purged', async (context) => {
  const store = await followedNode(context);
  const window = { db: 0, ...(await store.mistake(['DEL', 'huge', ...arrayOf(4, (index) => `string:${index}`)])) };
  await store.location.nextPoint(store.node.port);
  await store.run(['SET', 'string:0', 'x'], ['DEL', 'string:0']);
  await store.location.nextPoint(store.node.port);
  await store.node.compact();
  const plan = await store.plan(window);
  assert.deepEqual([plan.lists.since.listed.keys, plan.changeCount], [[{ db: 0, key: 'string:0' }], 4]);

  await store.run(['SET', 'huge', 'new'], ['SET', 'string:1', 'x'], ['DEL', 'string:1']);
  await store.node.compact();
  const { overtaken, problems } = await plan.apply(() => {});
  assert.equal(overtaken.count, 4);
  assert.match(problems.join(), /run it again/);
  // The purge has put every absent key in doubt. The next point shows which of them were written.
  await store.location.nextPoint(store.node.port);
  assert.equal((await (await store.plan(window)).apply(() => {})).changedKeys, 2);
  const expected = store.original.set('0 huge', 'string [-1, new]');
  for (const key of ['0 string:0', '0 string:1']) expected.delete(key);
  assertSameContents(await readAllKeys(store.node.port), expected);
});

test('a key that is deleted again after the window stays deleted, before and after its tombstone is purged', async (context) => {
  const store = await followedNode(context);
  const window = { db: 0, ...(await store.mistake(['DEL', 'string:0', 'string:1', 'string:2'])) };
  await store.run(['DEL', 'string:0']);
  await store.location.nextPoint(store.node.port);
  await store.run(['DEL', 'string:1']);
  for (const isPurged of [false, true]) {
    await store.location.nextPoint(store.node.port);
    if (isPurged) await store.node.compact();
    const { lists } = await store.plan(window);
    assert.deepEqual([lists.since.count, lists.recreate.listed.keys], [2, [{ db: 0, key: 'string:2' }]]);
  }
});

test('a key with siblings that is deleted again after the window stays deleted', async (context) => {
  const store = await followedNode(context, 'siblings');
  await store.run(['SELECT', '1'], ['SET', 'string:2', 'two']);
  await store.location.nextPoint(store.node.port);
  await sleep(200);
  const window = { db: 1, ...(await store.mistake(['SELECT', '1'], ['DEL', 'string:1', 'string:2'])) };
  await store.run(['SELECT', '1'], ['DEL', 'string:1']);
  for (const isPurged of [false, true]) {
    await store.location.nextPoint(store.node.port);
    if (isPurged) await store.node.compact();
    const { lists } = await store.plan(window);
    assert.deepEqual([lists.since.listed.keys, lists.recreate.count], [[{ db: 1, key: 'string:1' }], 1]);
  }
});

test('an undo recreates no key if the feed has been off since the window', async (context) => {
  const store = await followedNode(context);
  const window = await store.mistake(['DEL', 'string:1'], ['SET', 'small', 'overwritten']);
  await store.location.nextPoint(store.node.port);
  await store.location[Symbol.asyncDispose]();
  await store.run(['TORC.FEED', 'STOP']);
  await until('the feed is gone', 60_000, async () => !store.node.server.node.feeds.has(0));
  await store.run(['DEL', 'string:1']);
  await assert.rejects(store.plan(window), /feed of database 0 has been stopped or restarted/);
  await store.location.follow(store.node.port);
  await assert.rejects(store.plan(window), /feed of database 0 has been stopped or restarted/);
  assert.equal((await store.plan({ ...window, prefix: Buffer.from('small') })).changeCount, 1);
});

for (const [conflict, isRestarted] of [
  ['latest', false],
  ['siblings', true],
] as const) {
  test(`an undo recreates no key if the feed is ${isRestarted ? 'restarted' : 'stopped'} after the plan`, async (context) => {
    const store = await followedNode(context, conflict);
    const run = (...commands: CommandArguments[]): Promise<unknown> => store.run(['SELECT', '1'], ...commands);
    const window = await store.mistake(['SELECT', '1'], ['DEL', 'string:1']);
    await store.location.nextPoint(store.node.port);
    await store.location[Symbol.asyncDispose]();
    const plan = await store.plan({ ...window, db: 1 });
    await run(['TORC.FEED', 'STOP']);
    await until('the feed is gone', 60_000, async () => !store.node.server.node.feeds.has(1));
    await run(['DEL', 'string:1']);
    if (isRestarted) await run(['TORC.FEED', 'START']);
    await assert.rejects(
      plan.apply(() => {}),
      ({ message }: Error) =>
        /feed of database 1 has been stopped or restarted.*\n.* Restore into another store/.test(
          undoFailureText(message, window),
        ),
    );
    assert.match(undoFailureText('stopped by a signal', window), /repeat it with --from/);
    assert.equal((await readAllKeys(store.node.port)).has('1 string:1'), false);
  });
}

test('on a ring, only a database with siblings needs its feed while an undo writes', async (context) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'torc-undo-'));
  await using ring = await TorcRing.start({ flags: ['--partitions', '16', '--bucket', 'db1:siblings'] });
  await using location = new FollowedLocation(folder.path);
  await using scratch = new ScratchTarget();
  const [{ port }, { archive }] = [ring.node(1), location];
  const link = linkTo(port);
  context.after(() => link.close());
  const inBoth = (...words: string[]): Promise<unknown> => sendCommands(port, words, ['SELECT', '1'], words);
  for (const key of ['a', 'b']) await inBoth('SET', key, 'old');
  await location.follow(port);
  const fromMs = Date.now();
  await sleep(5);
  for (const key of ['a', 'b']) await inBoth('DEL', key);
  const window = { fromMs, toMs: (await location.nextPoint(port)).takenMs };
  await location.nextPoint(port);
  await location[Symbol.asyncDispose]();
  const points = await findUndoPoints(link, archive, window, () => {});
  const plan = (db: number, key: string): Promise<UndoPlan> =>
    UndoPlan.make(link, { archive, scratch, onRead() {} }, points, { ...window, db, prefix: Buffer.from(key) });
  const [running, latest, siblings] = [await plan(1, 'a'), await plan(0, 'b'), await plan(1, 'b')];
  assert.equal((await running.apply(() => {})).changedKeys, 1);
  await inBoth('TORC.FEED', 'STOP');
  assert.equal((await latest.apply(() => {})).changedKeys, 1);
  await assert.rejects(
    siblings.apply(() => {}),
    /feed of database 1 has been stopped or restarted/,
  );
});

test('an undo refuses another store', async (context) => {
  const store = await followedNode(context);
  await using other = await StandaloneNode.start();
  await assert.rejects(store.plan(await store.mistake(['DEL', 'hash']), linkTo(other.port)), /are of another store/);
});

test('keys that are sent again after a lost reply count neither as kept nor as overtaken', async (context) => {
  const store = await followedNode(context);
  const linkThatLosesOneReply = (): NodeConnections => {
    const link = linkTo(store.node.port);
    context.after(() => link.close());
    const ask = link.ask.bind(link);
    let isLost = false;
    context.mock.method(link, 'ask', async (...args: Parameters<typeof ask>) => {
      const reply = await ask(...args);
      if (args[0][1] !== 'RESTORE' || isLost) return reply;
      isLost = true;
      throw new TransientBackupError('the reply was lost');
    });
    return link;
  };
  const window = { db: 0, ...(await store.mistake(['DEL', 'string:0', 'string:1'])) };
  const result = await (await store.plan(window, linkThatLosesOneReply())).apply(() => {});
  assert.deepEqual([result.changedKeys, result.overtaken.count, result.uncertain.count], [0, 0, 2]);

  await store.run(['FLUSHDB']);
  const { archive } = store.location;
  const state = stateOfBackup(archive, await archive.choose((await archive.folders())[0]?.id));
  const options = { databases: [0, 1], existing: 'keep', keepsLayouts: true } as const;
  const report = await new BackupRestorer(linkThatLosesOneReply(), state, options).write(() => {});
  assert.deepEqual([report.keptKeys, report.keys], [1, store.original.size]);
  assert.match(
    restoreReportText('it', report, false),
    /kept 1 existing key, wrote or kept \d+ keys? whose reply was lost/,
  );
  assertSameContents(await readAllKeys(store.node.port), store.original);
});
