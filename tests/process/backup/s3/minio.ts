/** Runs MinIO with a bucket that has Object Lock, and `torc backup` with it. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { CreateBucketCommand, PutObjectLockConfigurationCommand, S3Client } from '@aws-sdk/client-s3';
import { isolateAws } from '@torc/testkit/aws-environment';
import { freePorts } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { until } from '@torc/testkit/until';

const program = process.env['TORC_MINIO'];

export const NEEDS_MINIO: { readonly skip: string | false } = {
  skip: program === undefined && 'needs minio: set TORC_MINIO',
};
export const MINIO_KEYS = { AWS_ACCESS_KEY_ID: 'tester', AWS_SECRET_ACCESS_KEY: 'test-secret' } as const;

export interface Minio {
  readonly endpoint: string;
  readonly place: TorcShellSandbox;
}

/** Starts MinIO with a bucket named `bucket`, and points this process's AWS variables at it, with its root keys. */
export async function startMinio(context: TestContext): Promise<Minio> {
  const place = new TorcShellSandbox();
  const [port = 0, consolePort = 0] = await freePorts(2);
  const env = {
    HOME: place.folder,
    MINIO_ROOT_USER: MINIO_KEYS.AWS_ACCESS_KEY_ID,
    MINIO_ROOT_PASSWORD: MINIO_KEYS.AWS_SECRET_ACCESS_KEY,
    MINIO_UPDATE: 'off',
  };
  const addresses = ['--address', `127.0.0.1:${port}`, '--console-address', `127.0.0.1:${consolePort}`];
  const args = ['server', '--quiet', ...addresses, join(place.folder, 'minio')];
  const server = spawn(program ?? assert.fail(), args, { env, stdio: 'ignore' });
  const exited = once(server, 'exit');
  context.after(async () => {
    server.kill('SIGKILL');
    await exited;
    await place.remove();
  });
  const endpoint = `http://127.0.0.1:${port}`;
  await until('minio serves', 60_000, () =>
    fetch(`${endpoint}/minio/health/cluster`).then(
      ({ ok }) => ok,
      () => undefined,
    ),
  );
  isolateAws(endpoint, MINIO_KEYS);
  const client = new S3Client({ endpoint, region: 'us-east-1', forcePathStyle: true, maxAttempts: 10 });
  await client.send(new CreateBucketCommand({ Bucket: 'bucket', ObjectLockEnabledForBucket: true }));
  const Rule = { DefaultRetention: { Mode: 'COMPLIANCE', Days: 1 } } as const;
  const ObjectLockConfiguration = { ObjectLockEnabled: 'Enabled', Rule } as const;
  await client.send(new PutObjectLockConfigurationCommand({ Bucket: 'bucket', ObjectLockConfiguration }));
  client.destroy();
  return { endpoint, place };
}
