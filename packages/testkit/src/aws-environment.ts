/**
 * Keeps a test away from AWS, and from the credentials of the person or machine that runs it. Every test that uses an
 * `s3://` location must call this first: by default, the AWS SDK asks the instance metadata service for a role.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { env } from 'node:process';

const root = mkdtempSync(join(tmpdir(), 'torc-aws-'));
process.on('exit', () => rmSync(root, { recursive: true, force: true }));

/** `undefined` removes a variable. */
export type AwsVariables = Readonly<Record<string, string | undefined>>;

/**
 * Replaces all `AWS_*` and proxy variables of this process, which child processes inherit. All AWS services are
 * redirected to `endpoint`, which must be a server of the test. Returns the folder with the files `config` and
 * `credentials`.
 */
export function isolateAws(endpoint: string, variables: AwsVariables = {}, config = ''): string {
  const folder = mkdtempSync(join(root, 'home-'));
  writeFileSync(join(folder, 'config'), config);
  const chosen: AwsVariables = {
    AWS_CONFIG_FILE: join(folder, 'config'),
    AWS_SHARED_CREDENTIALS_FILE: join(folder, 'credentials'),
    AWS_ENDPOINT_URL: endpoint,
    AWS_ENDPOINT_URL_STS: endpoint,
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${endpoint}/container`,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_EC2_METADATA_SERVICE_ENDPOINT: endpoint,
    ...variables,
  };
  for (const name of ['AWS_ENDPOINT_URL', 'AWS_ENDPOINT_URL_STS', 'AWS_EC2_METADATA_SERVICE_ENDPOINT']) {
    assert.match(chosen[name] ?? '', /^https?:\/\/(127\.0\.0\.1|localhost):\d+$/, `${name} must be on loopback`);
  }
  assert.ok(!('AWS_CONTAINER_CREDENTIALS_RELATIVE_URI' in chosen), 'a relative URI leads to the real service');
  for (const name of Object.keys(env)) if (/^(AWS_|(https?|no)_proxy$)/i.test(name)) delete env[name];
  for (const [name, value] of Object.entries(chosen)) if (value !== undefined) env[name] = value;
  return folder;
}
