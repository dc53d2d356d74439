/** `--replicas` and `--zone` in each way to create a ring of processes, and operators' mistakes with them. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { IDENTITY_FILE } from '@torc/ring/membership/identity-file';
import { MEMBERS_FILE } from '@torc/server/directory/members-file';
import { TEMPORARY_SUFFIX } from '@torc/storage/commit-log/names';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { fetchTorcProcessStatus, planRing, TorcRing, waitUntilJoined } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { unshardedOf } from '../sharding/databases.ts';

const LIMIT = { timeout: 300_000 };

async function replicaCountsOf(node: TorcProcess): Promise<number[] | undefined> {
  return (await fetchTorcProcessStatus(node)).ring?.classes.map(({ copies }) => copies);
}

async function waitForRacks(node: TorcProcess, racks: string): Promise<void> {
  await until(`the racks are ${racks}`, 60_000, async () => {
    const { ring } = await fetchTorcProcessStatus(node);
    return ring?.members.map(({ rack }) => rack).join() === racks;
  });
}

test('listed founders form a ring once they agree on --replicas, and record their zones', LIMIT, async () => {
  const flagsOf = ({ number }: { number: number }): string[] => ['--partitions', '32', '--zone', `z${number}`];
  const [first = [], second = []] = (await planRing({ nodes: 2, flagsOf })).founders.map(({ flags }) => flags);
  await using n1 = await TorcProcess.begin(...first, '--replicas', '5');
  await using n2 = await TorcProcess.begin(...second, '--replicas', '4');
  await n1.waitForOutput(/"too-few-hosts".*the ring has 2 of 5/);
  await n2.waitForOutput(/"founders-disagree".*--replicas/);

  await n2.wipe();
  await n2.restartWith(...second, '--replicas', '5');
  await waitForRacks(n2, 'z1,z2');
  await n2.restartWith(...second, '--replicas', '3');
  await n2.waitForOutput(/n2 has --replicas 3, but the ring keeps 5: use torc replicas/);
  assert.deepEqual(await replicaCountsOf(n2), [5, 5]);

  using client = await RawRespClient.connect(n1.port);
  await until('the factor is 2', 60_000, async () =>
    replyToText(await client.command('TORC.CHANGE', 'APPLY', 'REPLICAS', '2')).includes('"factor":"2"'),
  );
  await n1.restartWith(...first, '--replicas', '5');
  assert.deepEqual(await replicaCountsOf(n1), [2, 2]);
  assert.doesNotMatch(n1.output, /setting-differs/, 'a founder is right to keep its original flag');
});

test("nodes that join get the founder's replicas, even on a new disk in another zone", LIMIT, async () => {
  const port = await freePortRange(2);
  const founding = `--node n1 --port ${port} --bootstrap --expect 2 --dc east --unsharded none`.split(' ');
  const joining = `--node n2 --port ${port + 1} --join 127.0.0.1:${port} --dc west`.split(' ');
  await using n2 = await TorcProcess.begin(...joining, '--replicas', '5', '--zone', 'a');
  await using typo = await TorcProcess.begin(...founding, '--replicas', 'east=1,wset=1');
  assert.equal(await typo.ended(), 1);
  assert.match(typo.output, /--replicas names wset, but the ring starts with members only in east, west/);

  await using n1 = await TorcProcess.start(...founding, '--replicas', 'west=1,east=1');
  await waitUntilJoined(n2);
  await n2.waitForOutput(/n2 has --replicas 5, but the ring keeps east=1,west=1/);
  await n2.wipe();
  await n2.restartWith(...joining, '--zone', 'b');
  await waitForRacks(n1, 'rack1,b');
  assert.deepEqual(await replicaCountsOf(n2), [2]);
});

test('a standalone node grows in its zone, and with its own --replicas unless torc add has one', LIMIT, async () => {
  await using ring = new TorcRing();
  const first = await ring.startStandalone('--replicas', '1', '--zone', 'a');
  const add = `torc add 127.0.0.1:${(await ring.standby('n2', '--replicas', '2')).port}`;
  const { text: plan } = await ring.run(`${add} --dry-run`);
  assert.match(plan, /only one replica.*n2 has --replicas 2, but the ring keeps 1/s);
  assert.match((await ring.run(`${add} --replicas east=3 --yes`, 1)).err, /names east, but .* only in dc1/);
  assert.match((await ring.run(`${add} --replicas dc1=1,west=2 --dry-run`)).text, /database 0 stays unsharded/);
  await ring.run(`${add} --replicas 5 --yes --no-wait`);
  assert.deepEqual(await replicaCountsOf(first), [5, 5]);
  assert.equal((await fetchTorcProcessStatus(first)).ring?.members[0]?.rack, 'a');
});

test(
  'after a crash during torc add, a node restarts either standalone or as a ring with the requested replicas',
  LIMIT,
  async () => {
    await using ring = new TorcRing();
    const first = await ring.startStandalone();
    await ring.run('torc set k kept');
    const add = `torc add 127.0.0.1:${(await ring.standby('n2')).port} --yes`;
    const crashBefore = async (file: string, options: string): Promise<void> => {
      // A folder in the place of the temporary file makes the write fail.
      const obstacle = join(first.folder, file + TEMPORARY_SUFFIX);
      mkdirSync(obstacle, { recursive: true });
      assert.match((await ring.run(`${add} ${options}`, 1)).err, /cannot convert/);
      await first.kill();
      rmSync(obstacle, { recursive: true });
      await first.restart();
    };
    await crashBefore(MEMBERS_FILE, '--replicas 4');
    assert.equal(await replicaCountsOf(first), undefined);
    await crashBefore(IDENTITY_FILE, '--replicas 5 --unsharded none');
    assert.deepEqual(await replicaCountsOf(first), [5, 5]);
    assert.equal(await unshardedOf(ring), '0-15', 'the failed addition has sharded nothing');
    assert.match((await ring.run('torc get k')).text, /kept/);
    await ring.run(`${add} --no-wait`);
  },
);
