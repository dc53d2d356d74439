/** Runs `torc backup` against MinIO, in a bucket with Object Lock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isolateAws } from '@torc/testkit/aws-environment';
import { S3Target } from '@torc/cli/backup/s3/s3-target';
import { sendCommands } from '@torc/testkit/clients/store-contents';
import { backUpThroughFaultyProxy } from './faulty-proxy.ts';
import { MINIO_KEYS, NEEDS_MINIO, startMinio } from './minio.ts';

test('torc backup with MinIO', NEEDS_MINIO, async (context) => {
  const minio = await startMinio(context);
  const { place } = minio;
  const location = "'s3://bucket/my torc (1)+é/'";

  await context.test('creates, prunes and verifies backups, and says that old versions stay', async () => {
    const source = await place.node();
    const torc = async (line: string): Promise<string> => {
      const { code, text, err } = await place.sh(`torc backup ${line}`, source);
      assert.equal(code, 0, `${line}\n${text}${err}`);
      return text + err;
    };
    await sendCommands(source, ['SET', 'kept', '1'], ['SET', 'deleted', '2']);
    await torc(`create ${location}`);
    await sendCommands(source, ['DEL', 'deleted']);
    await torc(`create ${location}`);
    assert.match(await torc(`prune ${location} --keep 1`), /^deleted \S+Z-\S+\n.*keeping 1 backup\n.*old versions/);
    assert.match(await torc(`verify ${location}`), /is intact: 1 key$/m);
  });

  await context.test('follows with encryption, and undoes a mistake', async () => {
    const port = await place.node();
    await sendCommands(port, ['SET', 'order', '1']);
    await place.sh(`echo ${'7'.repeat(64)} > key`);
    const options = ['s3://bucket/points', '--key-file', 'key', '--port', String(port)];
    const follower = await place.start(/created the backup/, 'backup', 'follow', ...options, '--every', '200ms');
    const from = new Date().toISOString();
    await sendCommands(port, ['DEL', 'order']);
    const undone = await place.sh(`torc backup undo ${options.join(' ')} --from ${from} --to now --yes`);
    assert.match(undone.text, /^returned 1 key/m, undone.err);
    assert.equal(await follower.stop(), 0, follower.output);
    assert.match((await place.sh(`torc backup verify ${options.join(' ')}`)).text, /recovery points are intact/);
    const target = await S3Target.open('s3://bucket/points', { note: () => {} });
    await target.delete((await target.list(/^points-/)).at(-1)?.name ?? '');
    assert.match((await place.sh(`torc backup verify ${options.join(' ')}`)).text, /recovery point \S+ is missing/);
  });

  await context.test('explains a wrong bucket or secret', async () => {
    const list = async (url: string): Promise<unknown> => (await S3Target.open(url, { note: () => {} })).list(/./);
    await assert.rejects(list('s3://absent'), /bucket of s3:\/\/absent does not exist/);
    isolateAws(minio.endpoint, { ...MINIO_KEYS, AWS_SECRET_ACCESS_KEY: 'wrong' });
    await assert.rejects(list('s3://bucket'), /SignatureDoesNotMatch: The request signature .* check the AWS_\* var/);
  });

  await context.test('completes with a role although a fifth of the requests fail, and two stall', () =>
    backUpThroughFaultyProxy(minio, 1000, 1000),
  );
});
