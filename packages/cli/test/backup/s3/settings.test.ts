/**
 * Tests which endpoint the environment and the profile choose. Some cases resolve to Amazon, so none sends a request.
 */
import assert from 'node:assert/strict';
import { env } from 'node:process';
import { test } from 'node:test';
import { type AwsVariables, isolateAws } from '@torc/testkit/aws-environment';
import { STATIC_KEYS } from '@torc/testkit/mock-s3';
import { readS3Settings } from '../../../src/backup/s3/settings.ts';

const STORE = 'http://127.0.0.1:9';
const CONFIG = `[default]
endpoint_url = ${STORE}/default
[profile named]
endpoint_url = ${STORE}/named
[profile listed]
endpoint_url = ${STORE}/other
services = own
[services own]
s3 =
  endpoint_url = ${STORE}/service
[profile unlisted]
services = absent
[profile bare]
endpoint_url = localhost:9
`;

/** Resolves the endpoint with keys in the environment. */
async function endpointWith(variables: AwsVariables, config = CONFIG): Promise<string | undefined> {
  isolateAws(STORE, { ...STATIC_KEYS, ...variables }, config);
  if (!('AWS_ENDPOINT_URL' in variables)) delete env['AWS_ENDPOINT_URL'];
  return (await readS3Settings('s3://bucket', undefined)).endpoint;
}

test("the default profile's endpoint applies although the keys are in the environment", async () => {
  assert.equal(await endpointWith({}), `${STORE}/default`);
  assert.equal(await endpointWith({}, CONFIG.replaceAll('\n', '\r\n')), `${STORE}/default`);
});

test("the sources of the endpoint have the AWS CLI's order", async () => {
  const steps: readonly (readonly [AwsVariables, string | undefined])[] = [
    [{ AWS_DEFAULT_PROFILE: 'named' }, `${STORE}/named`],
    [{ AWS_PROFILE: 'listed' }, `${STORE}/service`],
    [{ AWS_ENDPOINT_URL: STORE }, STORE],
    [{ AWS_ENDPOINT_URL_S3: `${STORE}/s3/` }, `${STORE}/s3`],
    [{ AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'True' }, undefined],
  ];
  const variables = {};
  for (const [more, expected] of steps) assert.equal(await endpointWith(Object.assign(variables, more)), expected);
});

test('a mistake in the settings is an error, instead of leading to Amazon', async () => {
  await assert.rejects(endpointWith({ AWS_PROFILE: 'typo' }), /no AWS profile "typo"/);
  await assert.rejects(endpointWith({ AWS_PROFILE: 'unlisted' }), /no section \[services absent\]/);
  await assert.rejects(endpointWith({ AWS_PROFILE: 'bare' }), /invalid endpoint_url/);
  await assert.rejects(endpointWith({ AWS_ENDPOINT_URL_S3: `${STORE}/?a` }), /invalid AWS_ENDPOINT_URL_S3/);
});
