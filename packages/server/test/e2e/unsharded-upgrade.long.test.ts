/** An unsharded database while its ring is upgraded from release 0.2, and while a member returns to that release. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawClient } from '@torc/testkit/clients/raw-client';
import { textOf } from '@torc/testkit/clients/reply-reader';
import { installRelease } from '@torc/testkit/processes/release';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { waitUntilCaughtUp, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import type { DatabaseStatus } from '../../src/status.ts';

const TIMEOUT_MS = 60_000;
const release = installRelease('d78ca06f');

/** Runs the commands in database 1, and returns their replies. It repeats them if an election got in the way. */
function ask({ port }: TorcProcess, ...lines: string[]): Promise<string[]> {
  return until(`the node on port ${port} answers`, TIMEOUT_MS, async () => {
    using client = await RawClient.connect(port);
    const texts: string[] = [];
    for (const line of ['SELECT 1', ...lines]) texts.push(textOf(await client.command(...line.split(' '))));
    return texts.some((text) => /^(UNAVAILABLE|UNKNOWN|TIMEOUT) /.test(text)) ? undefined : texts.slice(1);
  });
}

async function verdictAt(node: TorcProcess): Promise<string | undefined> {
  const [json = ''] = await ask(node, 'TORC.DB LIST');
  return (JSON.parse(json) as DatabaseStatus[])[1]?.use?.verdict;
}

test('DBSIZE and FLUSHDB work during a rolling upgrade, while cross-slot usage is reported as unknown', {
  skip: release.missing,
}, async () => {
  await using ring = await TorcRing.startRelease(release.checkout, 3, '--unsharded', '1');
  const [n1, n2, n3] = [ring.node(1), ring.node(2), ring.node(3)];
  const flushing = ['MSET a 1 b 2', 'DBSIZE', 'FLUSHDB', 'MULTI', 'SET c 1', 'DBSIZE', 'EXEC', 'FLUSHDB'];
  for (const node of ring.nodes) {
    await node.stop();
    await node.upgrade();
    await waitUntilCaughtUp(ring.nodes);
    assert.equal(await verdictAt(node), 'unknown');
    for (const asked of ring.nodes) {
      assert.deepEqual(await ask(asked, ...flushing), ['OK', '2', 'OK', 'OK', 'QUEUED', 'QUEUED', '[OK, 1]', 'OK']);
    }
  }
  await ask(n1, 'TORC.DB CLEARUSES 1');
  assert.equal(await verdictAt(n2), 'safe');

  await n3.stop();
  await n3.restartRelease(release.checkout);
  await until('the record has a gap', TIMEOUT_MS, async () => (await verdictAt(n1)) === 'unknown' || undefined);
  assert.match((await ask(n1, 'MULTI', 'KEYS *', 'EXEC')).join(), /not allowed inside a transaction/);
});
