/** Adds, removes and replaces members of a ring of processes under load, using the CLI. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Cluster } from 'ioredis';
import type { MembershipChangeStatus, ChangePlanWithDuration } from '@torc/server/status';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { expectNodeStartFailure } from '@torc/testkit/processes/start-failure';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcRing, waitUntilJoined } from '@torc/testkit/processes/torc-ring';
import { ReadVerifyingWorkload } from '@torc/testkit/load/read-verifying-workload';
import { until } from '@torc/testkit/until';

const KEYS = Array.from({ length: 64 }, (_, at) => `cluster:${at}`);

function mastersOf(cluster: Cluster): readonly number[] {
  return [...new Set(cluster.slots.map(([master = '']) => Number(master.split(':')[1])))].toSorted((a, b) => a - b);
}

test('adding, removing and replacing nodes under load loses no write, and no retried request fails', {
  timeout: 480_000,
}, async (t) => {
  await using ring = await TorcRing.start({ layout: 'sharded' });
  const load = new ReadVerifyingWorkload({ ports: () => ring.servingPorts, clients: 4, thinkMs: 10, valueBytes: 100 });
  t.after(() => load.stop());
  const [n1, n2, n3] = [ring.node('n1'), ring.node('n2'), ring.node('n3')];

  assert.match((await ring.run('torc remove n3 --yes', 1)).err, /refused: .*--fewer-copies/);
  const n4 = await ring.standby('n4');
  const planned = await ring.run(`torc add 127.0.0.1:${n4.port}`, 1);
  assert.match(planned.text, /^n4 +0 -> 192 /m);
  assert.match(planned.err, /Nothing was changed.*--yes/);
  assert.match((await ring.run('torc moves')).text, /^No membership changes/);

  const added = await ring.run(`torc add 127.0.0.1:${n4.port} --yes --json`);
  const { plan, change } = JSON.parse(added.text) as { plan: ChangePlanWithDuration; change: MembershipChangeStatus };
  assert.deepEqual([plan.replicas, change.state, change.replicasLeft], [192, 'done', 0]);
  await n4.ready();
  await n2.waitForOutput(/"change-ended".*"state":"done"/);

  // The command connects to the node that is being removed.
  assert.match((await ring.run('torc remove n1 --yes')).text, /\(remove n1\) is done: 192 replicas/);
  await ring.waitUntilRemoved(n1);
  assert.equal(n1.exitStatus, 0);
  const again = ['--bootstrap', '--node', 'n1', '--peers', ring.peers, '--port', String(n1.port)];
  assert.match(await expectNodeStartFailure(n1.folder, ...again), /n1 was removed from cluster/);

  await n3.kill();
  const n5 = await ring.standby('n5');
  await ring.run(`torc replace n3 127.0.0.1:${n5.port} --yes`);
  await n5.ready();
  await n3.beginRestart();
  ring.forget(n3);
  await ring.waitUntilRemoved(n3);

  // n2's `--peers` list is outdated: it names n1 and n3, and neither of its current peers.
  await n2.stop();
  await n2.restart();
  await waitUntilJoined(n2);
  await load.check();
  assert.deepEqual(load.violations, []);
  await ring.waitForKeyCount(load.keys);
  assert.match((await ring.run('torc moves')).text, /add n4 +done[^]*remove n1 +done[^]*replace n3 n5 +done/);
});

test('with --redirect moved, a Redis Cluster client follows a join, a leave and a crash', {
  timeout: 480_000,
}, async (t) => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: ['--redirect', 'moved', '--partitions', '64'] });
  const cluster = new Cluster([{ host: '127.0.0.1', port: ring.node('n1').port }], { slotsRefreshTimeout: 10_000 });
  t.after(() => cluster.disconnect());
  const writeAll = (value: string): Promise<unknown> => Promise.all(KEYS.map((key) => cluster.set(key, value)));
  const readAll = async (): Promise<unknown> => new Set(await Promise.all(KEYS.map((key) => cluster.get(key))));
  await writeAll('before');
  assert.deepEqual(mastersOf(cluster), ring.ports);

  const n4 = await ring.join('n4', '--redirect', 'moved');
  await ring.run('torc moves --wait');
  assert.deepEqual(await readAll(), new Set(['before']));
  while (!mastersOf(cluster).includes(n4.port)) await writeAll('after');

  using plain = await RawRespClient.connect(n4.port);
  const replies = await Promise.all(KEYS.map(async (key) => replyToText(await plain.command('EXISTS', key))));
  const moved = replies.filter((reply) => /MOVED \d+ 127\.0\.0\.1:\d+$/.test(reply));
  assert.ok(moved.length > 0 && moved.length < KEYS.length / 2, replies.join());
  // Torc's own client also caches the slot map, which may be out of date.
  await ring.run(`for key in ${KEYS.slice(0, 3).join(' ')}; do torc get $key || exit; done`);

  // As on Redis Cluster, commands may fail until the client has reloaded the slot map.
  const readAfterRecovery = (): Promise<unknown> =>
    until('the client recovers', 60_000, () => readAll().catch(() => undefined));
  await writeAll('before the leave');
  await ring.run('torc remove n1 --yes');
  await ring.waitUntilRemoved(ring.node('n1'));
  assert.deepEqual(await readAfterRecovery(), new Set(['before the leave']));
  await ring.waitUntilBalanced();
  await writeAll('before the crash');
  await ring.node('n2').kill();
  await ring.waitForFailover();
  assert.deepEqual(await readAfterRecovery(), new Set(['before the crash']));
  await writeAll('after the crash');
});

test('a member that was removed as dead saves its hints when it returns, and revives no key', async () => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: ['--partitions', '16'] });
  const [n1, n2, n3] = [ring.node('n1'), ring.node('n2'), ring.node('n3')];
  for (const node of [n1, n2])
    await until('the ring has voters', 60_000, async () =>
      /"isAgreed": ?true/.test((await ring.run('torc topology history --json', 0, node)).text),
    );
  await Promise.all([n1.kill(), n2.kill()]);
  await ring.run('torc put session hinted --level sloppy', 0, n3);
  await n3.kill();
  await Promise.all([n1.restart(), n2.restart()]);
  const removal = await ring.run('torc remove n3 --fewer-copies --yes', 0, n1);
  assert.match(removal.text, /n3 is unreachable: writes stored only as hints on it will be lost/);
  await n3.beginRestart();
  await n3.waitForOutput(/keep its directory until you have reviewed cluster\/lost-writes.jsonl/);
  assert.match(readFileSync(join(n3.folder, 'cluster/lost-writes.jsonl'), 'utf8'), /"key":"session".*"value":"hinted"/);
  assert.equal((await ring.run('redis-cli -p $TORC_PORT exists session', 0, n1)).text, '0\n');
});

test('a confirmation does not cover a leaving member that has become unreachable during the prompt', async () => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: ['--partitions', '16'] });
  const asTerminal = 'NODE_OPTIONS="$NODE_OPTIONS --import=data:text/javascript,process.stdin.isTTY=true"';
  const answer = '(until [ -e killed ]; do sleep 0.1; done; echo y)';
  const removal = ring.run(`${answer} | ${asTerminal} torc remove n3 --fewer-copies 2>prompt`, 1);
  await ring.run('until grep -qs Proceed prompt; do sleep 0.1; done');
  await ring.node('n3').kill();
  await ring.run('touch killed');
  await removal;
  assert.match((await ring.run('cat prompt')).text, /a leaving member has become unreachable/);
  assert.deepEqual(await ring.changes(), []);
});
