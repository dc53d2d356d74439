/** A node that has free bytes, but has reached another limit, names that limit and recovers when it is lifted. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import { FillableTmpfs, whyTmpfsIsUnavailable } from '@torc/testkit/nemesis/faults/fillable-tmpfs';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { until } from '@torc/testkit/until';

const READY = /^torc ready resp=\S+:(\d+)/m;
const FLAGS = ['--port', '0', '--data', 'disk/data', '--memtable', '1mb', '--reserve', '8mb'];

const limitFileSize = (pid: number | undefined, size: string): string => `prlimit --pid ${pid} --fsize=${size}:`;
const LIMITS = [
  {
    cause: /no free inodes \(see df -i\): delete/,
    impose: () => 'mkdir disk/files; n=0; while true > disk/files/$((n++)); do true; done',
    lift: () => 'rm -r disk/files',
  },
  {
    cause: /size limit: raise the limit \(ulimit -f/,
    impose: (pid?: number) => limitFileSize(pid, '200000'),
    lift: (pid?: number) => limitFileSize(pid, 'unlimited'),
  },
];

test('errors, status and the log name the limit', { skip: whyTmpfsIsUnavailable() ?? false }, async (t) => {
  const place = new TorcShellSandbox();
  const folder = join(place.folder, 'disk');
  mkdirSync(folder);
  const disk = new FillableTmpfs(folder);
  t.after(() => {
    disk[Symbol.dispose]();
    return place.remove();
  });
  execFileSync('mount', ['--options-mode', 'ignore', '-o', 'remount,nr_inodes=200', folder]);
  const node = await place.start(READY, 'start', ...FLAGS);
  const port = Number(READY.exec(node.output)?.[1]);
  using client = await RawRespClient.connect(port);
  let count = 0;
  const set = async (): Promise<string> => {
    const reply = await client.command('SET', `k${count++}`, randomBytes(100_000));
    return reply instanceof ErrorReply ? reply.message : '';
  };
  for (const [round, { cause, impose, lift }] of LIMITS.entries()) {
    await place.sh(impose(node.child.pid));
    let error = '';
    while (error === '') error = await set();
    assert.match(error, cause);
    assert.doesNotMatch(error, /twice --reserve/);
    await until('status names the limit', 30_000, async () => cause.test((await place.sh('torc status', port)).text));
    await node.waitForOutput(new RegExp(`disk-full.*${cause.source}`));
    if (round === 0) assert.match((await place.sh('torc start --port 0 --data disk/other')).err, cause);
    await place.sh(lift(node.child.pid));
    await until('writes succeed', 30_000, async () => (await set()) === '');
    await until('the log says so', 30_000, () => node.output.split('disk-has-room').length > round + 1);
  }
});
