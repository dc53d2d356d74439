/**
 * Cluster clients keep working in every state of a ring. By default it runs a core of the matrix. With the argument
 * `--whole`, as in `npm run test:nightly -- --only nightly:clients`, it runs all events and libraries, also on a Redis
 * Cluster.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { redisServerMissing } from '@torc/testkit/processes/redis-process';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { type MatrixCell, cellText, type ClusterEvent, CLUSTER_EVENTS, runMatrix, VERDICTS } from './cluster-matrix.ts';
import { ClusterProbe, type Library, skipReasonFor } from './cluster-probe.ts';
import { startRedis, startTorc } from './clusters.ts';

const isWhole = process.argv.includes('--whole');
const events: readonly ClusterEvent[] = isWhole ? CLUSTER_EVENTS : ['join', 'leave', 'killOne'];
const current: readonly Library[] = ['ioredis', 'node-redis', 'redis-py', ...(isWhole ? (['go-redis'] as const) : [])];
const skip = skipUnlessTorc || skipReasonFor(current);

/**
 * The baseline that Redis Cluster achieves: a client created after the event works at once, and an existing client
 * recovers after some errors.
 */
function yardstick({ event, client }: MatrixCell): MatrixCell['verdict'] {
  return event === 'none' || client === 'new' ? 'unaffected' : 'recovers';
}

/**
 * The worst verdict that Torc may get. A ring forwards commands, so only a node that stops can make one fail. A node
 * that leaves gracefully redirects node-redis in time.
 */
function promised(cell: MatrixCell): MatrixCell['verdict'] {
  const { event, library } = cell;
  const isNoticed = event.startsWith('kill') || (event === 'leave' && !library.startsWith('node-redis'));
  return isNoticed ? yardstick(cell) : 'unaffected';
}

function worseThan(worst: (cell: MatrixCell) => MatrixCell['verdict'], cells: readonly MatrixCell[]): string[] {
  return cells.filter((cell) => VERDICTS.indexOf(cell.verdict) > VERDICTS.indexOf(worst(cell))).map(cellText);
}

test('cluster clients tolerate node failures and topology changes at least as well as on Redis Cluster', {
  skip,
}, async (t) => {
  await using ring = await startTorc();
  const cells = await runMatrix(ring, events, [...current, 'node-redis 5']);
  for (const cell of cells) if (cell.verdict !== 'unaffected') t.diagnostic(cellText(cell));
  assert.deepEqual(worseThan(promised, cells), []);
});

if (isWhole) {
  test('on a real Redis Cluster, new clients work at once after a topology change, and old ones recover', {
    skip: skip || redisServerMissing,
  }, async (t) => {
    await using cluster = await startRedis();
    const cells = await runMatrix(cluster, events, current);
    for (const cell of cells) if (cell.verdict !== 'unaffected') t.diagnostic(cellText(cell));
    assert.deepEqual(worseThan(yardstick, cells), []);
  });
}

test('with --key-scope node, redis-py scans all keys, also after leaders have moved', { skip }, async () => {
  await using ring = await startTorc('--key-scope', 'node');
  using probe = new ClusterProbe('redis-py');
  assert.equal(await probe.ask('open', 'before', String(ring.seedPort)), 'ok');
  assert.equal(await probe.round('before'), 'ok');
  assert.equal(await probe.ask('scan', 'before', ...probe.keys), 'ok');
  await ring.quiesce();
  assert.equal(await probe.ask('open', 'after', String(ring.seedPort)), 'ok');
  for (const name of ['before', 'after']) assert.equal(await probe.ask('scan', name, ...probe.keys), 'ok', name);
});
