/** Runs the slow cases with MinIO: stalls that are longer than a node waits for a silent client, and a long listing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inParallel } from '@torc/cli/backup/in-parallel';
import { S3Target } from '@torc/cli/backup/s3/s3-target';
import { arrayOf } from '@torc/testkit/clients/store-contents';
import { backUpThroughFaultyProxy } from './faulty-proxy.ts';
import { NEEDS_MINIO, startMinio } from './minio.ts';

test('a backup with a role survives failing requests and a stall of two minutes', NEEDS_MINIO, async (context) => {
  await backUpThroughFaultyProxy(await startMinio(context), 120_000, 70_000);
});

test('a listing has more than the 1,000 objects of a page', NEEDS_MINIO, async (context) => {
  await startMinio(context);
  const many = await S3Target.open('s3://bucket/many', { note: () => {} });
  await inParallel(arrayOf(1100, String), 8, (name) => many.put(`folder/${name}`, [Buffer.from(name)]));
  assert.equal((await many.list(/./)).length, 1100);
});
