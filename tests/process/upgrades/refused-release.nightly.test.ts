/** Real nodes of release 0.5, which is no longer accepted as a peer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { REPOSITORY_ROOT, skipUnlessTorc } from '@torc/testkit/processes/launch';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { run } from '../large-values/round-trips.ts';

const { checkout, missing } = installEarlierRelease('9fa3cdda');
const OPTIONS = { skip: skipUnlessTorc || missing, timeout: 300_000 };

function refusalOf(old: string, own: string): RegExp {
  return new RegExp(
    `release 0.5 or older on ${old} is incompatible with release 0.7 on ${own}: ` +
      'upgrade the ring one release at a time, or stop all nodes and start them all with release 0.7',
  );
}

test('a ring of 0.5 is not disturbed by a joiner or a member of this release, which can return', OPTIONS, async () => {
  await using ring = await TorcRing.start({ checkout, flags: FEW_PARTITIONS });
  const [old, skipping] = [ring.node(1), ring.node(3)];
  await run(old, ['RPUSH', 'list', 'before']);
  const flags = `--node new --port ${await freePortRange(1)} --join 127.0.0.1:${old.port}`.split(' ');
  await using joiner = await TorcProcess.beginRelease(REPOSITORY_ROOT, ...flags);
  await joiner.ended();
  assert.match(joiner.output, /release 0.5 or older on the ring is incompatible with release 0.7 on this node/);
  assert.deepEqual(await ring.changes(), []);

  await skipping.stop();
  await skipping.upgrade();
  await skipping.waitForOutput(refusalOf('n[12]', 'this node'));
  await until('the status names both members', 60_000, async () =>
    refusalOf('n1 and n2', 'n3').test((await ring.place.sh('torc status', skipping.port)).text),
  );
  await assert.rejects(run(skipping, ['SET', 'refused', 'value']), refusalOf('n1, n2', 'n3'));
  await ring.waitForNodesUp(1, 2);
  assert.equal(await run(old, ['RPUSH', 'list', 'during']), 2);

  await skipping.stop();
  await skipping.restartRelease(checkout);
  await waitUntilReplicasCaughtUp(ring.nodes);
  assert.equal(await run(skipping, ['TORC.LEVEL', 'READ', 'one'], ['LLEN', 'list']), 2);
  assert.equal(await run(skipping, ['EXISTS', 'refused']), 0);
  assert.match((await ring.run('torc verify', 2)).err, /runs Torc 0\.\d\.0, which is too old/);
  await ring.run(`"${process.execPath}" --conditions=torc-src "${checkout}/packages/cli/src/main.ts" verify`);
});

test('a node of release 0.5 can neither be added nor join', OPTIONS, async () => {
  await using ring = await TorcRing.start({ flags: FEW_PARTITIONS });
  const begin = async (...flags: string[]): Promise<TorcProcess> =>
    TorcProcess.beginRelease(checkout, '--node', 'old', '--port', `${await freePortRange(1)}`, ...flags);
  await using standby = await begin('--standby');
  await standby.waitForOutput(/^torc forming/m);
  assert.match((await ring.run(`torc add 127.0.0.1:${standby.port} --yes`, 1)).err, refusalOf('old', 'the ring'));
  await using joiner = await begin('--join', `127.0.0.1:${ring.node(1).port}`);
  await joiner.ended();
  assert.match(joiner.output, refusalOf('old', 'the ring'));
  assert.deepEqual(await ring.changes(), []);
});
