/** Follows the advice of DISKFULL and `torc status` on small disks that a checkpoint has filled. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import { whyTmpfsIsUnavailable } from '@torc/testkit/nemesis/faults/fillable-tmpfs';
import { NemesisRing, runTorc } from '@torc/testkit/nemesis/faults/ring';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { until } from '@torc/testkit/until';

const MIB = 1024 * 1024;
const VALUE_BYTES = 100_000;

async function errorOf(client: RawRespClient, ...words: (string | Buffer)[]): Promise<string> {
  const reply = await client.command(...words);
  return reply instanceof ErrorReply ? reply.message : '';
}

test('DISKFULL names the checkpoint and the command that frees its space', {
  skip: whyTmpfsIsUnavailable() ?? false,
}, async (t) => {
  const ring = new NemesisRing();
  t.after(() => ring.remove(false));
  await ring.start({ hasSmallDisks: true, flags: ['--memtable', '2mb', '--log-bytes', '4mb', '--reserve', '8mb'] });
  const [port = 0] = ring.ports;
  using client = await RawRespClient.connect(port);
  const set = (n: number): Promise<string> => errorOf(client, 'SET', `k${n}`, randomBytes(VALUE_BYTES));
  let count = 0;
  while (count < 300) assert.equal(await set(count++), '');
  await ring.settle();
  assert.ok((await runTorc(port, 'compact')).isOk);
  for (const one of ring.ports) {
    using member = await RawRespClient.connect(one);
    assert.equal(await errorOf(member, 'SAVE'), '');
  }
  for (const { disk } of ring.machines) disk?.resize(42 * MIB);
  while (!(await set(count++)).startsWith('DISKFULL')) assert.ok(count < 1000);
  await until('FLUSHALL succeeds', 30_000, async () => (await errorOf(client, 'FLUSHALL')) === '');

  const advice =
    /^DISKFULL .* on n\d, .*the checkpoint save-\d+ keeps \d\d\.\d MiB.*\(torc compact --delete-checkpoints/;
  await until('the error has advice', 30_000, async () => advice.test(await set(0)));
  const { output } = await runTorc(port, 'status');
  assert.match(output, /^problem: n\d has a full disk: .*the checkpoint save-\d+ keeps/m);

  const freed = await runTorc(port, 'compact', '--delete-checkpoints');
  assert.ok(freed.isOk, freed.output);
  await until('writes succeed', 30_000, async () => (await set(0)) === '');
  assert.doesNotMatch((await runTorc(port, 'status')).output, /checkpoint/);
});

test('torc status shows the space of a held snapshot and of salvaged files', { timeout: 120_000 }, async (t) => {
  const place = new TorcShellSandbox();
  t.after(() => place.remove());
  const port = await place.node('--reserve', '1mb');
  using client = await RawRespClient.connect(port);
  await client.command('SET', 'k', randomBytes(3 * MIB));
  await runTorc(port, 'compact');
  assert.equal(await errorOf(client, 'TORC.BACKUP', 'OPEN', '0', '0'), '');
  await client.command('DEL', 'k');
  await runTorc(port, 'compact');
  assert.match((await runTorc(port, 'status')).output, /^disk space: .*3\.0 MiB tables held by snapshots/m);

  await place.sh('head -c 2M /dev/urandom > node-0/salvaged-log-0000000001');
  assert.match((await runTorc(port, 'status')).output, /^note: .*salvaged files take 2\.0 MiB.*--delete-salvaged/m);
  await runTorc(port, 'compact', '--delete-salvaged');
  assert.doesNotMatch((await runTorc(port, 'status')).output, /salvaged/);
});
