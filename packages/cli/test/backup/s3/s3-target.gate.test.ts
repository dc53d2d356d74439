/** Runs the S3 target against a server that imitates the faults and the habits of real providers. */
import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { after, beforeEach, describe, test } from 'node:test';
import { type AwsVariables, isolateAws } from '@torc/testkit/aws-environment';
import { errorDocument, errorReply, MockS3, neverReply, type S3Reply, STATIC_KEYS } from '@torc/testkit/mock-s3';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { until } from '@torc/testkit/until';
import { RETRY_TIMING, type RetryTiming } from '../../../src/backup/s3/request-retrier.ts';
import { S3Target } from '../../../src/backup/s3/s3-target.ts';

const NAMES = Array.from({ length: 10 }, (_, index) => `folder/${index}`);
const RETRY_AT_ONCE: RetryTiming = { ...RETRY_TIMING, pausesMs: [0], timeLimitMs: 20_000 };

let server = new MockS3();
let endpoint: string;
let byName: string;
let target: S3Target;
let notes: string[];

function open(location = 's3://bucket/torc', timing: Partial<RetryTiming> = {}): Promise<S3Target> {
  return S3Target.open(location, { note: (line) => notes.push(line), timing: { ...RETRY_AT_ONCE, ...timing } });
}

async function reopen(variables: AwsVariables, config?: string): Promise<void> {
  isolateAws(endpoint, variables, config);
  target = await open();
}

const listed = async (from = target): Promise<string[]> => (await from.list(/./)).map(({ name }) => name);

const requests = {
  read: () => target.get('folder/0'),
  write: () => target.put('folder/0', [Buffer.from('new')]),
  delete: () => target.delete('folder/0'),
};

/** Answers the next requests with these replies, and later ones as usual. */
function replyWith(...replies: readonly (S3Reply | Promise<S3Reply>)[]): void {
  const left = [...replies];
  server.intercept = (_, serve) => left.shift() ?? serve();
}

/** Each test has its own server, because a request that an earlier test aborted can still arrive. */
async function setUp(): Promise<void> {
  server[Symbol.dispose]();
  server = new MockS3();
  endpoint = await server.listen();
  byName = endpoint.replace('127.0.0.1', 'localhost');
  notes = [];
  for (const name of NAMES) server.objects.set(`torc/${name}`, Buffer.from(name));
  await reopen(STATIC_KEYS);
}

after(() => server[Symbol.dispose]());

describe('an S3 listing', () => {
  beforeEach(setUp);

  test('returns the objects of all pages', async () => {
    assert.deepEqual(await listed(), NAMES);
    assert.deepEqual(await listed(await open('s3://bucket/empty')), []);
  });

  test('returns the objects under a prefix with characters that XML escapes', async () => {
    server.objects.set("ann's/folder/file", Buffer.from('x'));
    assert.deepEqual(await listed(await open("s3://bucket/ann's")), ['folder/file']);
  });

  const faults: Record<string, (page: string) => string> = {
    'is an error document': () => errorDocument('InternalError'),
    'is a web page': () => '<html><body>Please log in</body></html>',
    'is empty': () => '',
    'ends after an object': (page) => page.slice(0, page.indexOf('</Contents>') + '</Contents>'.length),
    'ends in an error': (page) => page.replace(/<Contents>.*<\/Contents>/, '<Error><Code>SlowDown</Code></Error>'),
    'is truncated without a token': (page) => page.replace(/<NextCont.*Token>/, ''),
    'does not say whether it is truncated': (page) => page.replace(/<IsTruncated>.*Token>/, ''),
    'has fewer objects than it announces': (page) => page.replace(/<Contents>.*?<\/Contents>/, ''),
    'has an object without a time': (page) => page.replace(/<LastModified>.*?<\/LastModified>/, ''),
  };
  for (const [fault, spoil] of Object.entries(faults)) {
    test(`repeats the request for a page of results that ${fault}`, async () => {
      const unspoiled = new Set([null, '4']);
      server.intercept = ({ token }, serve) =>
        unspoiled.delete(token) ? { status: 200, body: spoil(serve().body as string) } : serve();
      assert.deepEqual(await listed(), NAMES);
      assert.deepEqual(
        server.requests.map(({ token }) => token),
        [null, null, '4', '4', '8'],
      );
    });
  }

  test('fails if a continuation token repeats', async () => {
    server.intercept = (_, serve) => ({ status: 200, body: (serve().body as string).replace('Token>8<', 'Token>0<') });
    await assert.rejects(listed(), /repeats a page/);
  });
});

describe('an S3 request for an object', () => {
  beforeEach(setUp);

  for (const [verb, request] of Object.entries(requests)) {
    test(`to ${verb} it is repeated if an error comes with status 200`, async () => {
      replyWith({ status: 200, body: `  \n${errorDocument('InternalError')}` });
      await request();
      assert.equal(server.requests.length, 2);
      assert.match(notes.join(), new RegExp(`cannot ${verb} .*InternalError`));
    });
  }

  test('fails to write if the reply is a web page or a redirect', async () => {
    server.intercept = () => ({ status: 200, body: '<!DOCTYPE html><html><body>Please log in</body></html>' });
    await assert.rejects(requests.write(), /cannot write/);
    replyWith({ status: 303, body: '', headers: { location: '/bucket/torc/folder/1' } });
    await assert.rejects(requests.write(), /cannot write .*303/);
  });

  test("returns undefined for a missing key, but fails for a missing bucket or a proxy's page", async () => {
    server.intercept = () => ({ status: 404, body: '<html>no such route</html>' });
    await assert.rejects(requests.read(), /404 Not Found/);
    replyWith();
    assert.equal(await target.get('folder/absent'), undefined);
    server.intercept = () => errorReply(404, 'NoSuchBucket');
    await assert.rejects(requests.read(), /NoSuchBucket/);
    await assert.rejects(requests.delete(), /NoSuchBucket/);
    await assert.rejects(listed(), /bucket of s3:\/\/bucket\/torc does not exist/);
  });

  test('does not mistake an object that contains the text of an S3 error for an error reply', async () => {
    const bytes = Buffer.from(`torc backup 1\n${errorDocument('SlowDown')}`);
    await target.put('folder/0', [bytes]);
    assert.deepEqual(await requests.read(), new Uint8Array(bytes));
  });

  test("accepts Google's status 404 for the deletion of a missing object", async () => {
    replyWith(errorReply(404, 'NoSuchKey'));
    await requests.delete();
    assert.equal(server.requests.length, 1);
  });

  test('sends the checksum that Object Lock demands, and no header that other providers reject', async () => {
    await requests.write();
    const { headers = {} } = server.requests[0] ?? {};
    assert.equal(headers['content-md5'], 'Iq9kXRhZy1ym2gxITx836g==');
    assert.doesNotMatch(Object.keys(headers).join(), /checksum|trailer|encoding|expect/);
  });

  test("lacks the SDK's query parameter x-id, which some stores reject", async () => {
    for (const request of Object.values(requests)) await request();
    assert.deepEqual(new Set(server.requests.map(({ url }) => url)), new Set(['/bucket/torc/folder/0']));
  });

  test('sends a SHA-256 checksum in FIPS mode, which has no MD5', async (context) => {
    const getFips = context.mock.method(crypto, 'getFips', () => 1);
    syncBuiltinESMExports();
    await requests.write().finally(() => {
      getFips.mock.restore();
      syncBuiltinESMExports();
    });
    const { headers = {} } = server.requests[0] ?? {};
    const sha256 = crypto.createHash('sha256').update('new').digest('base64');
    assert.deepEqual([headers['content-md5'], headers['x-amz-checksum-sha256']], [undefined, sha256]);
  });

  test('escapes every reserved character of a prefix', async () => {
    target = await open("s3://bucket/a (1)!*'+%&=?#é");
    await requests.write();
    assert.deepEqual(await listed(), ['folder/0']);
    const escaped = 'a%20%281%29%21%2A%27%2B%25%26%3D%3F%23%C3%A9';
    for (const { url } of server.requests) assert.ok(url.includes(escaped), url);
  });

  test('succeeds if the locked object was written by an attempt whose reply was lost', async () => {
    server.intercept = ({ operation }, serve) =>
      operation === 'PUT' ? errorReply(403, 'RetentionPolicyNotMet') : serve();
    await target.put('folder/0', [Buffer.from('folder/0')]);
    await assert.rejects(requests.write(), { name: 'LockedFile' });
  });
});

describe('a failed S3 request', () => {
  beforeEach(setUp);

  test('is repeated after every kind of transient failure, and a note says why', async () => {
    replyWith(
      errorReply(400, 'RequestTimeout', 'Your socket was idle.'),
      ...['IncompleteBody', 'BadDigest'].map((code) => errorReply(400, code)),
      errorReply(409, 'OperationAborted'),
      ...[408, 429, 500, 502, 504].map((status) => ({ status, body: '<html>Sorry</html>' })),
      ...Array.from({ length: 10 }, () => errorReply(503, 'SlowDown')),
      { status: 200, body: 'cut', breaks: 'close' },
    );
    await requests.write();
    assert.equal(server.requests.length, 21);
    assert.match(
      notes[0] ?? '',
      /^cannot write \S+: 400 RequestTimeout: Your socket was idle; retrying for up to \d+ s$/,
    );
  });

  test('is repeated if an upload or a download hangs', async () => {
    target = await open(undefined, { idleTimeoutMs: 50 });
    replyWith(neverReply());
    await requests.write();
    assert.match(notes.join(), /127.0.0.1 was silent/);
    assert.ok(target.hasUnansweredWrites);
    replyWith({ status: 200, body: 'old', breaks: 'hang' });
    assert.deepEqual(await requests.read(), new TextEncoder().encode('new'));
  });

  test('is not repeated before the time that the store asks for, and is given up at its deadline', async () => {
    target = await open(undefined, { timeLimitMs: 300 });
    server.intercept = () => ({ ...errorReply(503, 'SlowDown'), headers: { 'retry-after': '30' } });
    await assert.rejects(requests.write(), /; gave up after/);
    assert.ok(server.requests.length <= 1);
  });

  test('is aborted soon after a signal, and so are later requests', async () => {
    target = await open(undefined, { graceMs: 10 });
    server.intercept = neverReply;
    const writing = requests.write();
    await until('the upload', 10_000, () => server.requests[0]);
    target.hurry('stopped by a signal');
    await assert.rejects(writing, /cannot write .*stopped by a signal/);
    await assert.rejects(requests.delete(), /cannot delete .*stopped by a signal/);
  });

  test('is given up early if the endpoint has never answered, but not otherwise', async () => {
    const cut: S3Reply = { status: 200, body: 'cut', breaks: 'close' };
    replyWith(...Array.from({ length: 6 }, () => cut));
    await assert.rejects(requests.read(), /the connection to 127.0.0.1 failed: aborted$/);
    await requests.read();
    replyWith(...Array.from({ length: 8 }, () => cut));
    await requests.read();
  });

  test("is signed again with the store's time if the clocks differ", async () => {
    const date = 'Wed, 01 Jan 2020 10:00:00 GMT';
    replyWith({ ...errorReply(403, 'RequestTimeTooSkewed'), headers: { date } });
    await requests.write();
    assert.match(String(server.requests[1]?.headers['x-amz-date']), /^20200101T/);
  });

  test("is reported at once with the provider's message if it cannot succeed", async () => {
    const more = '<Details>No &#34;put&#x22;.</Details><RequestId>R1</RequestId><Token-0>secret</Token-0>';
    replyWith(errorReply(403, 'AccessDenied', 'Denied by\n&lt;policy&gt;.', more), errorReply(507, 'StorageFull'));
    const message = /0: 403 AccessDenied: Denied by <policy>. No "put" \(request R1\); check the AWS_\* [a-z ]+$/;
    await assert.rejects(requests.write(), { name: 'BackupError', message });
    await assert.rejects(requests.write(), /507 StorageFull: Sorry$/);
    assert.ok(!target.hasUnansweredWrites);
  });

  test("names the bucket's region if the configured one is wrong", async () => {
    replyWith(
      { ...errorReply(301, 'PermanentRedirect'), headers: { 'x-amz-bucket-region': 'eu-west-1' } },
      errorReply(400, 'AuthorizationHeaderMalformed', 'Wrong region', '<Region>eu-north-1</Region>'),
      { ...errorReply(403, 'AccessDenied'), headers: { 'x-amz-bucket-region': 'us-east-1' } },
    );
    await assert.rejects(listed(), /set AWS_REGION=eu-west-1$/);
    await assert.rejects(listed(), /set AWS_REGION=eu-north-1$/);
    await assert.rejects(listed(), /permissions/);
  });
});

describe('the address of an S3 bucket', () => {
  beforeEach(setUp);
  const hosts = (): unknown[] => server.requests.map(({ headers }) => headers.host?.split(':')[0]);

  test('is rejected if the bucket or a folder is "." or ".."', async () => {
    for (const location of ['s3://..', 's3://./bucket', 's3://../bucket/torc', 's3://bucket/..']) {
      await assert.rejects(open(location), /invalid S3 location/, location);
    }
  });

  test('has the bucket in its path, until the provider refuses that', async () => {
    await reopen({ ...STATIC_KEYS, AWS_ENDPOINT_URL_S3: byName });
    await requests.read();
    replyWith(errorReply(403, 'SecondLevelDomainForbidden'));
    await requests.write();
    assert.deepEqual(await requests.read(), new TextEncoder().encode('new'));
    assert.deepEqual(hosts(), ['localhost', 'localhost', 'bucket.localhost', 'bucket.localhost']);
  });

  test("begins with the endpoint's path", async () => {
    server.intercept = () => ({ status: 200, body: '' });
    for (const style of ['path', 'virtual']) {
      const variables = { ...STATIC_KEYS, AWS_ENDPOINT_URL_S3: `${byName}/storage/v1/` };
      await reopen(variables, `[default]\ns3 =\n  addressing_style = ${style}\n`);
      await requests.write();
    }
    const urls = server.requests.map(({ url }) => url);
    assert.deepEqual(urls, ['/storage/v1/bucket/torc/folder/0', '/storage/v1/torc/folder/0']);
  });

  test('has the style that the profile or the flag chooses', async () => {
    const variables = { ...STATIC_KEYS, AWS_PROFILE: 'default', AWS_ENDPOINT_URL_S3: byName };
    await reopen(variables, '[default]\ns3 =\n  addressing_style = virtual\n');
    await requests.read();
    target = await S3Target.open('s3://bucket/torc', { addressing: 'path', note: assert.fail });
    replyWith(errorReply(400, 'PathStyleRequestNotAllowed'));
    await assert.rejects(requests.read(), /use --s3-addressing virtual/);
    assert.deepEqual(hosts(), ['bucket.localhost', 'localhost']);
  });

  test('is verified with the authorities in AWS_CA_BUNDLE, for STS too', async () => {
    using authority = await TestCertificateAuthority.make();
    using secure = new MockS3((await authority.node('s3')).pem);
    const url = await secure.listen();
    const folder = isolateAws(url, STATIC_KEYS);
    await assert.rejects(listed(await open()), /certificate.*set AWS_CA_BUNDLE/);
    const tokenFile = join(folder, 'token');
    writeFileSync(tokenFile, 'jwt');
    isolateAws(url, { AWS_CA_BUNDLE: authority.caFile, AWS_ROLE_ARN: 'role', AWS_WEB_IDENTITY_TOKEN_FILE: tokenFile });
    assert.deepEqual(await listed(await open()), []);
    await assert.rejects(reopen({ AWS_CA_BUNDLE: join(folder, 'absent') }), /cannot read the AWS_CA_BUNDLE .*ENOENT/);
    await assert.rejects(reopen({ AWS_CA_BUNDLE: tokenFile }), /has no certificate/);
  });
});

describe('S3 credentials', () => {
  beforeEach(setUp);
  const NO_CONTAINER = { AWS_CONTAINER_CREDENTIALS_FULL_URI: undefined };
  const PROFILES = '[profile base]\naws_access_key_id = base\naws_secret_access_key = secret\nregion = eu-west-2\n';

  /** Makes a request, and returns the key, the region and the session token with which it was signed. */
  async function signature(): Promise<string> {
    await requests.read();
    const { headers = {} } = server.requests.findLast(({ operation }) => operation === 'GET') ?? {};
    const [, id, region] = /Credential=(.*?)\/\d+\/(.*?)\//.exec(headers.authorization ?? '') ?? [];
    return [id, region, headers['x-amz-security-token']].join(' ').trim();
  }

  function webIdentity(): AwsVariables {
    const file = join(isolateAws(endpoint), 'token');
    writeFileSync(file, 'jwt');
    return { AWS_ROLE_ARN: 'arn:aws:iam::1:role/backup', AWS_WEB_IDENTITY_TOKEN_FILE: file };
  }

  test('come from the environment before the profile, and may have a session token', async () => {
    const variables = { ...STATIC_KEYS, AWS_PROFILE: 'base', AWS_REGION: '', AWS_DEFAULT_REGION: 'auto' };
    await reopen({ ...variables, AWS_SESSION_TOKEN: 'token\n' }, PROFILES);
    assert.equal(await signature(), 'id auto token');
  });

  test("in the environment are combined with the default profile's other settings", async () => {
    await reopen(STATIC_KEYS, PROFILES.replace('profile base', 'default'));
    assert.equal(await signature(), 'id eu-west-2');
  });

  test("sign for any region of another store, whatever the profile says about Amazon's endpoints", async () => {
    await reopen({ ...STATIC_KEYS, AWS_REGION: 'rack_1' }, '[default]\nuse_dualstack_endpoint = true\n');
    assert.equal(await signature(), 'id rack_1');
  });

  test('come from a profile, with its region', async () => {
    for (const name of ['AWS_PROFILE', 'AWS_DEFAULT_PROFILE']) {
      await reopen({ [name]: 'base' }, PROFILES);
      assert.equal(await signature(), 'base eu-west-2');
    }
  });

  const roles: Record<string, () => Promise<void>> = {
    "a profile's role": () => reopen({}, `${PROFILES}[default]\nrole_arn = role\nsource_profile = base\n`),
    'a web identity': () => reopen(webIdentity()),
    'the container': () => reopen({}),
    'the instance': () => reopen({ ...NO_CONTAINER, AWS_EC2_METADATA_DISABLED: 'false' }),
  };
  for (const [source, configure] of Object.entries(roles)) {
    test(`come from ${source}, although its service is unavailable at first`, async () => {
      await configure();
      replyWith(...[503, 503, 429, 500, 503].map((status) => ({ status, body: 'Try again later' })));
      assert.equal(await signature(), 'id-1 us-east-1 token-1');
    });

    test(`come from ${source}, and are renewed before they expire`, async () => {
      await configure();
      server.credentialLifetimeMs = 30_000;
      assert.match(await signature(), /^id-(\d) us-east-1 token-\1$/);
      server.credentialLifetimeMs = 3_600_000;
      const first = server.requests.at(-1)?.headers['x-amz-security-token'];
      const renewed = await until('the renewal', 10_000, async () => {
        const next = await signature();
        return next.endsWith(String(first)) ? undefined : next;
      });
      assert.equal(await signature(), renewed);
      assert.equal(
        server.requests.some(({ url }) => url.startsWith('/container')),
        source === 'the container',
      );
    });
  }

  test('are renewed if the store says that they have expired, although STS fails for a while', async () => {
    await reopen(webIdentity());
    assert.equal(await signature(), 'id-1 us-east-1 token-1');
    replyWith(errorReply(400, 'ExpiredToken'), errorReply(400, 'InvalidIdentityToken'));
    assert.equal(await signature(), 'id-2 us-east-1 token-2');
  });

  test('are read again from a file that another program renews, and otherwise fail when they expire', async () => {
    const file = join(isolateAws(endpoint), 'credentials');
    const write = (token: string): void =>
      writeFileSync(file, `[default]\naws_access_key_id=id\naws_secret_access_key=s\naws_session_token=${token}\n`);
    write('old');
    target = await open();
    assert.equal(await signature(), 'id us-east-1 old');
    write('new');
    replyWith(errorReply(400, 'ExpiredToken'));
    assert.equal(await signature(), 'id us-east-1 new');
    replyWith(errorReply(400, 'ExpiredToken'));
    await assert.rejects(requests.read(), /the session token has expired/);
  });

  test('are explained if they are missing, incomplete or refused', async () => {
    await reopen(NO_CONTAINER);
    await assert.rejects(listed(), { name: 'InvalidArgumentError', message: /^S3 needs credentials: .* a role$/ });
    await reopen({ ...NO_CONTAINER, AWS_PROFILE: 'base' }, '[profile base]\nregion = eu-west-2\n');
    await assert.rejects(listed(), /a role \(Could not resolve credentials using profile: \[base\]/);
    await assert.rejects(reopen({ AWS_ACCESS_KEY_ID: 'id' }), /set both/);
    await assert.rejects(reopen({ AWS_PROFILE: 'typo' }), /no AWS profile "typo"/);
    await reopen(webIdentity());
    replyWith({
      status: 403,
      body: '<ErrorResponse><Error><Code>AccessDenied</Code><Message>No</Message></Error></ErrorResponse>',
    });
    await assert.rejects(listed(), /cannot get AWS credentials: 403 AccessDenied: No$/);
  });
});
