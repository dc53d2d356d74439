/** Runs the S3 target against a server that sends incomplete listings, and errors with status 200. */
import assert from 'node:assert/strict';
import { after, beforeEach, describe, test } from 'node:test';
import { S3Target } from '../../src/backup/s3-target.ts';
import { errorDocument, MockS3, type S3Reply } from './mock-s3.ts';

const NAMES = Array.from({ length: 10 }, (_, index) => `folder/${index}`);
const RETRY_AT_ONCE = { pausesMs: [0, 0] };

const server = new MockS3();
const environment = await server.listen();
const target = new S3Target('s3://bucket/torc', environment, RETRY_AT_ONCE);
const listed = async (from = target): Promise<string[]> => (await from.list(/./)).map(({ name }) => name);

after(() => server.close());
beforeEach(() => {
  server.intercept = (_, serve) => serve();
  server.objects.clear();
  for (const name of NAMES) server.objects.set(`torc/${name}`, Buffer.from(name));
});

test('an S3 location is rejected if its bucket or a folder is "." or ".."', () => {
  for (const location of ['s3://..', 's3://./bucket', 's3://../bucket/torc', 's3://bucket/..']) {
    assert.throws(() => new S3Target(location, environment), /invalid S3 location/, location);
  }
});

describe('an S3 listing', () => {
  test('returns the objects of all pages', async () => {
    assert.deepEqual(await listed(), NAMES);
    assert.deepEqual(await listed(new S3Target('s3://bucket/empty', environment)), []);
  });

  test('returns the objects under a prefix with characters that XML escapes', async () => {
    server.objects.set("ann's/folder/file", Buffer.from('x'));
    assert.deepEqual(await listed(new S3Target("s3://bucket/ann's", environment)), ['folder/file']);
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
    test(`fails if a page of results ${fault}`, async () => {
      for (const spoiled of [null, '4']) {
        server.intercept = ({ token }, serve) =>
          token === spoiled ? { status: 200, body: spoil(serve().body as string) } : serve();
        await assert.rejects(listed(), { name: 'BackupError', message: /^cannot list s3:\/\/bucket\/torc\// });
      }
    });
  }

  test('fails if a continuation token repeats', async () => {
    server.intercept = (_, serve) => ({ status: 200, body: (serve().body as string).replace('Token>8<', 'Token>0<') });
    await assert.rejects(listed(), /repeats a page/);
  });

  test('is retried after a transient error', async () => {
    const replies: S3Reply[] = [{ status: 200, body: errorDocument('SlowDown') }];
    server.intercept = ({ token }, serve) => (token === '4' ? replies.pop() : undefined) ?? serve();
    assert.deepEqual(await listed(), NAMES);
  });
});

describe('an S3 request for an object', () => {
  const requests = {
    read: () => target.get('folder/0'),
    write: () => target.put('folder/0', [Buffer.from('new')]),
    delete: () => target.delete('folder/0'),
  };
  for (const [verb, request] of Object.entries(requests)) {
    test(`fails to ${verb} if an error comes with status 200`, async () => {
      server.intercept = () => ({ status: 200, body: `  \n${errorDocument('InternalError')}` });
      await assert.rejects(request(), new RegExp(`cannot ${verb} .*InternalError`));
    });
  }

  test('fails to write if the reply is a web page or a redirect', async () => {
    server.intercept = () => ({ status: 200, body: '<!DOCTYPE html><html><body>Please log in</body></html>' });
    await assert.rejects(requests.write(), /cannot write/);
    const redirection = { status: 303, body: '', headers: { location: '/bucket/torc/folder/1' } };
    server.intercept = ({ operation }, serve) => (operation === 'PUT' ? redirection : serve());
    await assert.rejects(requests.write(), /cannot write .*303/);
  });

  test('returns undefined for a missing key, but fails for a missing bucket', async () => {
    assert.equal(await target.get('folder/absent'), undefined);
    server.intercept = () => ({ status: 404, body: errorDocument('NoSuchBucket') });
    await assert.rejects(requests.read(), /NoSuchBucket/);
    await assert.rejects(listed(), /bucket of s3:\/\/bucket\/torc does not exist/);
  });

  test('does not mistake an object that contains the text of an S3 error for an error reply', async () => {
    const bytes = Buffer.from(`torc backup 1\n${errorDocument('SlowDown')}`);
    await target.put('folder/0', [bytes]);
    assert.deepEqual(await requests.read(), new Uint8Array(bytes));
  });
});
