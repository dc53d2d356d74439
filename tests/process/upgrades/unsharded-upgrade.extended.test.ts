/** Database layouts in a ring that was upgraded from release 0.2. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import type { DatabaseStatus } from '@torc/server/status';

const TIMEOUT_MS = 60_000;
const release = installEarlierRelease('d78ca06f');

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

test('in a ring upgraded from 0.2, the safety of sharding is unknown, and databases can change their layout', {
  skip: release.missing,
}, async () => {
  await using ring = await TorcRing.start({
    checkout: release.checkout,
    flags: [...FEW_PARTITIONS, '--unsharded', '1'],
  });
  const n1 = ring.node(1);
  await ask(n1, 'RPUSH old a b', 'RENAME old list', 'SET text v', 'SELECT 0', 'MSET a 1 b 2');
  await ring.upgradeAfterFullStop();
  assert.equal(await verdictAt(n1), 'unknown');
  await changeLayout(n1, 1, 'sharded');
  await changeLayout(n1, 0, 'unsharded');
  for (const node of ring.nodes) {
    const replies = await ask(node, 'LRANGE list 0 -1', 'GET text', 'SELECT 0', 'MSETNX a 3 b 3', 'MGET a b');
    assert.deepEqual(replies, ['[a, b]', 'v', 'OK', '0', '[1, 2]']);
  }
});
