/** Tests `torc recover` on a ring of processes that loses two of its three data directories. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

test('torc recover reports the possible data loss, and recovers only with --accept-loss', {
  timeout: 480_000,
}, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded' });
  const run = (line: string, code: number): Promise<string> =>
    ring.run(line, code, ring.node(3)).then(({ text, err }) => text + err);
  const well = 'until torc status; do sleep 0.5; done';
  const [first, second] = [ring.node(1), ring.node(2)];
  await run(`${well}; until torc put greeting hello --level all; do sleep 0.5; done`, 0);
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
  assert.match(said, /Slots 0-16383\n {2}Lost on n1, n2\. Intact on n3\..*\nNothing was changed/);
  await run('torc get greeting --level strict', 1);

  const { partitions, recovered, stuck } = JSON.parse(await run('torc recover --accept-loss --json', 0)) as {
    partitions: { left: string[]; lost: string[] }[];
    recovered: number;
    stuck: number;
  };
  assert.deepEqual([partitions[0]?.left, partitions[0]?.lost], [['n3'], ['n1', 'n2']]);
  assert.deepEqual([recovered, stuck], [partitions.length, 0]);
  await run(well, 0);
  assert.match(await run(`torc get greeting --level one --port ${first.port}`, 0), /^hello/);
  const list = await run(`torc get jobs --limit ${jobs.length} --level one --port ${first.port}`, 0);
  assert.deepEqual(list.match(/job-\d+/g), jobs);
  await run('torc verify', 0);
});
