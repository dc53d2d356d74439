/** Runs `torc backup` against MinIO. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { until } from '@torc/testkit/until';
import { inParallel } from '../../src/backup/in-parallel.ts';
import { S3Target } from '../../src/backup/s3-target.ts';
import { assertSameContents, readAllKeys, commandsForEveryType, sendCommands, arrayOf } from './contents.ts';

const minio = process.env['TORC_MINIO'];

test('backups in S3 can be created, pruned and restored, and a wrong bucket or secret is explained', {
  skip: minio === undefined && 'needs minio: set TORC_MINIO',
}, async (context) => {
  const place = new TorcShellSandbox();
  const torc = async (
    line: string,
    port: number,
    code: number,
    environment: Record<string, string>,
  ): Promise<string> => {
    const ran = await place.sh(`torc backup ${line}`, port, environment);
    assert.equal(ran.code, code, `${line}\n${ran.text}${ran.err}`);
    return ran.text + ran.err;
  };
  const [source, target] = [await place.node(), await place.node()];
  await sendCommands(source, ...commandsForEveryType(400));
  const [port = 0, consolePort = 0] = await freePorts(2);
  mkdirSync(join(place.folder, 'minio', 'bucket'), { recursive: true });
  const env = {
    HOME: place.folder,
    MINIO_ROOT_USER: 'tester',
    MINIO_ROOT_PASSWORD: 'test-secret',
    MINIO_UPDATE: 'off',
  };
  const addresses = ['--address', `127.0.0.1:${port}`, '--console-address', `127.0.0.1:${consolePort}`];
  const server = spawn(minio ?? '', ['server', '--quiet', ...addresses, join(place.folder, 'minio')], {
    env,
    stdio: 'ignore',
  });
  const exited = once(server, 'exit');
  context.after(async () => {
    server.kill('SIGKILL');
    await exited;
    await place.remove();
  });
  const endpoint = `http://127.0.0.1:${port}`;
  await until('minio serves', 60_000, () =>
    fetch(`${endpoint}/minio/health/cluster`).then(
      ({ ok }) => ok || undefined,
      () => undefined,
    ),
  );
  const s3 = {
    AWS_ENDPOINT_URL_S3: endpoint,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: 'tester',
    AWS_SECRET_ACCESS_KEY: 'test-secret',
    AWS_SESSION_TOKEN: '',
  };
  const location = "'s3://bucket/my torc/'";
  await torc(`create ${location}`, source, 0, s3);
  await sendCommands(source, ['DEL', 'list']);
  await torc(`create ${location}`, source, 0, s3);
  assert.match(await torc(`prune ${location} --keep 1`, source, 0, s3), /^deleted \S+Z-\S+\n.*keeping 1 backup/);
  await torc(`restore ${location}`, target, 0, s3);
  assertSameContents(await readAllKeys(target), await readAllKeys(source));
  // A listing has at most 1,000 objects per page.
  const many = new S3Target('s3://bucket/many', s3);
  await inParallel(arrayOf(1100, String), 8, (name) => many.put(`folder/${name}`, [Buffer.from(name)]));
  assert.equal((await many.list(/./)).length, 1100);
  assert.match(await torc('list s3://absent', 1, 1, s3), /bucket of s3:\/\/absent does not exist/);
  assert.match(await torc(`list ${location}`, 1, 1, { ...s3, AWS_SECRET_ACCESS_KEY: 'wrong' }), /check the AWS_\* var/);
});
