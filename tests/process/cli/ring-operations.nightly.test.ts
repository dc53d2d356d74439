/**
 * The operator's commands on one sharded ring of processes, which loses members, data directories and voters. Each test
 * starts with a healthy ring.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, beforeEach, describe, test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { pollNumberUntil } from '@torc/testkit/until';
import { InProcessCliSandbox } from '../../support/in-process-cli.ts';

const MB = 1_000_000;

/** Size of the tables and the commit log. */
function storedBytes(directory: string): number {
  const names = readdirSync(directory).filter((name) => /^(table|log)-/.test(name));
  return names.reduce((sum, name) => sum + (statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0), 0);
}

describe('operating a ring', { timeout: 480_000 }, () => {
  let ring: TorcRing;
  const run = (line: string, code: number, node = 3): Promise<string> =>
    ring.run(line, code, ring.node(node)).then(({ text, err }) => text + err);
  const historyWith = (words: string): Promise<string> =>
    run(`until torc topology history | grep '${words}' >/dev/null; do sleep 0.5; done; torc topology history`, 0);

  async function waitUntilHealthy(): Promise<void> {
    await waitUntilReplicasCaughtUp(ring.nodes);
    await run('until torc status; do sleep 0.5; done', 0);
  }

  before(async () => {
    ring = await TorcRing.start({
      layout: 'sharded',
      flags: ['--partitions', '64', '--memtable', '8mb'],
      place: new InProcessCliSandbox(),
    });
  });
  beforeEach(waitUntilHealthy);
  after(() => ring[Symbol.asyncDispose]());

  test('torc topology history lists the voters and past changes', async () => {
    assert.match(
      await historyWith('format number 9'),
      /Voters: n1, n2, n3\.\n.*\n *\d+ +20[\d :-]+ n1 +the voters take over\n.* format number 9; .*levels-version: 2\n$/,
    );
    await run('torc topology history --accept-loss', 2);
  });

  test('torc start --config-check predicts the result of a start while the member runs', async () => {
    const check = (flags: string, code: number): Promise<string> => run(`torc start --config-check ${flags}`, code);
    const [peers, data] = [`--peers ${ring.peers} --unsharded none --partitions 64`, `--data ${ring.node(1).folder}`];
    assert.match(await check(`--node n1 ${peers} ${data}`, 0), /^configuration is valid: member n1 of a ring/);
    assert.match(await check(data, 2), new RegExp(`^error: ${ring.node(1).folder}: the directory belongs to node n1`));
    assert.match(await check(`--node n2 ${peers} ${data}`, 2), /^error: .*belongs to node n1, not to n2/);
    assert.match(await check(`--node n1 ${peers} --data other`, 2), /^error: .*--bootstrap/);
  });

  test('FLUSHALL frees the disk space, and torc compact compacts every member', async () => {
    await run('torc converge --wait', 0);
    using client = await RawRespClient.connect(ring.node(1).port);
    const largest = async (): Promise<number> => Math.max(...ring.nodes.map(({ folder }) => storedBytes(folder)));
    for (let n = 0; n < 200; n += 1) assert.equal(await client.command('SET', `key:${n}`, randomBytes(100_000)), 'OK');
    assert.ok((await largest()) > 20 * MB);
    assert.equal(await client.command('FLUSHALL'), 'OK');
    await pollNumberUntil('every member holds at most 2 MB', 60_000, largest, (bytes) => bytes <= 2 * MB);

    assert.match(await run('torc compact', 0), /^node +state +before +after\nn1 +done .*\nn2 +done .*\nn3 +done .*\n/);
    assert.match(await run('torc compact --node n9', 2), /n9 is not a member of the ring/);
  });

  test('torc topology recover refuses while a majority runs, and the history lists a rebuilt member', async () => {
    const first = ring.node(1);
    await first.stop();
    assert.match(await run('torc topology recover', 0), /Unreachable: n1\nNothing to recover/);
    assert.match(await run('torc topology recover --accept-loss', 1), /Refused/);
    await first.wipe();
    await first.restart();
    await waitUntilReplicasCaughtUp(ring.nodes);
    assert.match(await historyWith('n1 has rebuilt'), /n1 rebuilds 64 replicas; 64 new placement numbers/);
  });

  test('torc recover reports the possible data loss, and recovers only with --accept-loss', async () => {
    const [first, second] = [ring.node(1), ring.node(2)];
    await run('until torc put greeting hello --level all; do sleep 0.5; done', 0);
    const jobs = Array.from({ length: 2000 }, (_, n) => `job-${n}`);
    {
      using client = await RawRespClient.connect(first.port);
      assert.equal(await client.command('RPUSH', 'jobs', ...jobs), jobs.length);
    }
    await run('until torc converge; do sleep 0.5; done', 0);
    assert.match(await run('torc recover --accept-loss', 0), /^Nothing to recover/);

    assert.deepEqual(await Promise.all([first.stop(), second.stop()]), [0, 0]);
    assert.match(await run('torc recover --accept-loss', 2), /all members must be running/);
    await Promise.all([first.wipe(), second.wipe()]);
    await Promise.all([first.restart(), second.restart()]);
    const said = await run('while torc recover; [ $? != 1 ]; do sleep 0.5; done', 0);
    assert.match(
      said,
      /Slots 0-16383\n {2}Lost on n1, n2\. Intact on n3\..*\nA command across slots .*\nNothing was changed/,
    );
    await run('torc get greeting --level strict', 1);

    const { partitions, recovered, stuck } = JSON.parse(await run('torc recover --accept-loss --json', 0)) as {
      partitions: { left: string[]; lost: string[] }[];
      recovered: number;
      stuck: number;
    };
    assert.deepEqual([partitions[0]?.left, partitions[0]?.lost], [['n3'], ['n1', 'n2']]);
    assert.deepEqual([recovered, stuck], [partitions.length, 0]);
    await waitUntilHealthy();
    assert.match(await run(`torc get greeting --level one --port ${first.port}`, 0), /^hello/);
    const list = await run(`torc get jobs --limit ${jobs.length} --level one --port ${first.port}`, 0);
    assert.deepEqual(list.match(/job-\d+/g), jobs);
    await run('torc verify', 0);
  });

  test('torc topology recover replaces a lost majority of voters only with --accept-loss', async () => {
    const [first, second] = [ring.node(1), ring.node(2)];
    await Promise.all([first.stop(), second.stop()]);
    assert.match(
      await run('torc topology recover', 1),
      /Unreachable: n1, n2\n.*\n.*votes to n3\..*\nNothing was changed/,
    );
    const said = JSON.parse(await run('torc topology recover --accept-loss --json', 0)) as Record<string, unknown>;
    assert.deepEqual([said['silent'], said['newVoters'], said['recovered']], [['n1', 'n2'], ['n3'], true]);
    assert.equal(await run('torc topology history --json | jq -c .voters', 0), '["n3"]\n');

    await Promise.all([first.restart(), second.restart()]);
    await historyWith('voters: n1, n2, n3');
    await waitUntilHealthy();
  });

  test('torc compact reports a killed member as unavailable', async () => {
    await ring.node(3).kill();
    assert.match(await run('torc compact', 1, 1), /n2 +done .*\nn3 +unavailable .*\nn3: nothing is listening/);
    assert.match(await run('torc compact --node n2 --no-wait', 0, 1), /^node .*\nn2 +running .*\n$/);
  });
});
