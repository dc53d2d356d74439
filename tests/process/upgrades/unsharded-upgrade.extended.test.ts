/** Database layouts while a ring is upgraded from release 0.2 or 0.3, and while a member returns to 0.2. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, waitUntilReplicasCaughtUp, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import type { DatabaseStatus } from '@torc/server/status';

const TIMEOUT_MS = 60_000;
const release = installEarlierRelease('d78ca06f');
const releaseWithSwitches = installEarlierRelease('968d9d48');

/** Runs the commands in database 1, and returns their replies. It repeats them if an election got in the way. */
function ask({ port }: TorcProcess, ...lines: string[]): Promise<string[]> {
  return until(`the node on port ${port} answers`, TIMEOUT_MS, async () => {
    using client = await RawRespClient.connect(port);
    const texts: string[] = [];
    for (const line of ['SELECT 1', ...lines]) texts.push(replyToText(await client.command(...line.split(' '))));
    return texts.some((text) => /^(UNAVAILABLE|UNKNOWN|TIMEOUT) /.test(text)) ? undefined : texts.slice(1);
  });
}

async function verdictAt(node: TorcProcess): Promise<string | undefined> {
  const [json = ''] = await ask(node, 'TORC.DB LIST');
  return (JSON.parse(json) as DatabaseStatus[])[1]?.use?.verdict;
}

async function changeLayout(node: TorcProcess, db: number, layout: string): Promise<void> {
  await ask(node, `TORC.DB LAYOUT ${db} ${layout}`);
  await until(`database ${db} has changed its layout`, TIMEOUT_MS, async () => {
    const [json = ''] = await ask(node, 'TORC.DB LIST');
    const database = (JSON.parse(json) as DatabaseStatus[])[db] as DatabaseStatus;
    return database.layout === layout && database.change === undefined;
  });
}

test('in a ring upgraded from 0.2, databases can be sharded or unsharded only once every member is upgraded', {
  skip: release.missing,
}, async () => {
  await using ring = await TorcRing.start({
    checkout: release.checkout,
    flags: [...FEW_PARTITIONS, '--unsharded', '1'],
  });
  const n1 = ring.node(1);
  await ask(n1, 'RPUSH old a b', 'RENAME old list', 'SET text v', 'SELECT 0', 'MSET a 1 b 2');
  for (const node of ring.nodes) {
    await node.stop();
    await node.upgrade();
    await waitUntilReplicasCaughtUp(ring.nodes);
    if (node !== n1) continue;
    using client = await RawRespClient.connect(n1.port);
    assert.match(
      replyToText(await client.command('TORC.DB', 'LAYOUT', '0', 'UNSHARDED')),
      /upgrade every member first/,
    );
  }
  await changeLayout(n1, 1, 'sharded');
  await changeLayout(n1, 0, 'unsharded');
  for (const node of ring.nodes) {
    const replies = await ask(node, 'LRANGE list 0 -1', 'GET text', 'SELECT 0', 'MSETNX a 3 b 3', 'MGET a b');
    assert.deepEqual(replies, ['[a, b]', 'v', 'OK', '0', '[1, 2]']);
  }
});

test('in a rolling upgrade, DBSIZE and FLUSHDB work, and whether sharding is safe is reported as unknown', {
  skip: release.missing,
}, async () => {
  await using ring = await TorcRing.start({
    checkout: release.checkout,
    flags: [...FEW_PARTITIONS, '--unsharded', '1'],
  });
  const [n1, n2, n3] = [ring.node(1), ring.node(2), ring.node(3)];
  const flushing = ['MSET a 1 b 2', 'DBSIZE', 'FLUSHDB', 'MULTI', 'SET c 1', 'DBSIZE', 'EXEC', 'FLUSHDB'];
  for (const node of ring.nodes) {
    await node.stop();
    await node.upgrade();
    await waitUntilReplicasCaughtUp(ring.nodes);
    assert.equal(await verdictAt(node), 'unknown');
    for (const asked of ring.nodes) {
      assert.deepEqual(await ask(asked, ...flushing), ['OK', '2', 'OK', 'OK', 'QUEUED', 'QUEUED', '[OK, 1]', 'OK']);
    }
  }
  await ask(n1, 'TORC.DB CLEARUSES 1');
  assert.equal(await verdictAt(n2), 'safe');

  await n3.stop();
  await n3.restartRelease(release.checkout);
  await until('the record has a gap', TIMEOUT_MS, async () => (await verdictAt(n1)) === 'unknown');
  assert.match((await ask(n1, 'MULTI', 'KEYS *', 'EXEC')).join(), /not allowed inside a transaction/);
});

test('beside members of 0.3, layout changes lose no write, whichever release drives them', {
  skip: releaseWithSwitches.missing,
}, async () => {
  await using ring = await TorcRing.start({ checkout: releaseWithSwitches.checkout, flags: FEW_PARTITIONS });
  const keys = ['first'];
  await ask(ring.node(1), 'SET first v');
  // The first node drives the changes, and the third one is never upgraded.
  for (const node of [ring.node(2), ring.node(1)]) {
    await node.stop();
    await node.upgrade();
    await waitUntilReplicasCaughtUp(ring.nodes);
    const changes = { areDone: false };
    const writers = ring.nodes.map(async (at) => {
      for (; !changes.areDone; await sleep(10)) {
        const key = `key${keys.length}`;
        keys.push(key);
        assert.deepEqual(await ask(at, `SET ${key} v`), ['OK']);
      }
    });
    try {
      for (const layout of ['sharded', 'unsharded']) await changeLayout(node, 1, layout);
    } finally {
      changes.areDone = true;
      await Promise.all(writers);
    }
  }
  assert.deepEqual(await ask(ring.node(3), `EXISTS ${keys.join(' ')}`), [String(keys.length)]);
  await ring.run('torc verify');
});
