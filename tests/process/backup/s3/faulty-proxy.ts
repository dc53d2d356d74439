/** Backs up to MinIO and restores with temporary credentials, through a proxy that fails and stalls requests. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type IncomingMessage, request as httpRequest } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { isolateAws } from '@torc/testkit/aws-environment';
import { errorReply, MockS3, type S3Reply, type S3Request } from '@torc/testkit/mock-s3';
import { TorcCliProcess } from '@torc/testkit/processes/running-torc';
import {
  assertSameContents,
  commandsForEveryType,
  readAllKeys,
  sendCommands,
} from '@torc/testkit/clients/store-contents';
import { hashLargeList, writeLargeList } from './large-list.ts';
import { type Minio, MINIO_KEYS } from './minio.ts';

const PROFILES = `[default]
role_arn = arn:minio:iam:::role/backup
source_profile = root
[profile root]
aws_access_key_id = ${MINIO_KEYS.AWS_ACCESS_KEY_ID}
aws_secret_access_key = ${MINIO_KEYS.AWS_SECRET_ACCESS_KEY}
`;

/** The faults that every fifth request gets, in rotation. A rejected promise closes the connection. */
const FAULTS: readonly ((forward: () => Promise<S3Reply>) => Promise<S3Reply>)[] = [
  async () => errorReply(400, 'RequestTimeout'),
  async () => errorReply(503, 'SlowDown'),
  (forward) => forward().then(() => Promise.reject(new Error('the reply is lost'))),
  async () => ({ status: 502, body: '<html>Bad Gateway</html>' }),
  () => Promise.reject(new Error('the request is lost')),
  async () => errorReply(200, 'InternalError'),
];

/**
 * All attempts to upload the first part are held for `uploadStallMs`, and those to download the second part, which
 * begins inside a list, for `downloadStallMs`. Neither command may start its partition again.
 */
export async function backUpThroughFaultyProxy(
  { endpoint, place }: Minio,
  uploadStallMs: number,
  downloadStallMs: number,
): Promise<void> {
  const [source, target] = await Promise.all([place.node(), place.node()]);
  await sendCommands(source, ...commandsForEveryType(400));
  await writeLargeList(source);
  const expected = await readAllKeys(source);

  using proxy = new MockS3();
  const readCounts = new Map<string, number>();
  let uploadStall: Promise<unknown> | undefined;
  let downloadStall: Promise<unknown> | undefined;
  let [requestCount, faultCount] = [0, 0];
  proxy.intercept = async (request) => {
    const file = request.key.split('/').at(-1) ?? '';
    requestCount += 1;
    const fault = requestCount % 5 === 0 ? FAULTS[faultCount++ % FAULTS.length] : undefined;
    if (fault !== undefined) return fault(() => forward(endpoint, request));
    if (request.operation === 'PUT' && file === '000001.data') {
      await (uploadStall ??= sendCommands(source, ['SET', 'after the snapshot', '']).then(() => sleep(uploadStallMs)));
    } else if (request.operation === 'GET') {
      // A restore reads each part twice: first to verify it.
      if (file === '000002.data' && readCounts.has(file)) await (downloadStall ??= sleep(downloadStallMs));
      readCounts.set(file, (readCounts.get(file) ?? 0) + 1);
    }
    return forward(endpoint, request);
  };
  isolateAws(await proxy.listen(), {}, PROFILES);
  for (const [action, port] of Object.entries({ create: source, restore: target })) {
    // The faults imitate S3, so they must not hit the request to STS with which each command begins.
    requestCount = 0;
    const torc = new TorcCliProcess(place.folder, ['backup', action, 's3://bucket/faulty', '--port', String(port)]);
    assert.equal(await torc.ended, 0, torc.output);
    assert.match(torc.output, /^torc: cannot .*; retrying for up to \d+ min$/m);
  }

  assertSameContents(await readAllKeys(target), expected);
  assert.equal(await hashLargeList(target), await hashLargeList(source));
  assert.ok(uploadStall !== undefined && downloadStall !== undefined);
  assert.equal(readCounts.get('000001.data'), 2);
  const unsigned = proxy.requests.filter(({ headers }) => headers['x-amz-security-token'] === undefined);
  assert.deepEqual(new Set(unsigned.map(({ operation }) => operation)), new Set(['credentials']));
}

async function forward(endpoint: string, { operation, url, headers, body }: S3Request): Promise<S3Reply> {
  const method = operation === 'list' ? 'GET' : operation === 'credentials' ? 'POST' : operation;
  const outgoing = httpRequest(endpoint + url, { method, headers, agent: false }).end(body);
  const [reply] = (await once(outgoing, 'response')) as [IncomingMessage];
  return { status: reply.statusCode ?? 0, body: await buffer(reply) };
}
