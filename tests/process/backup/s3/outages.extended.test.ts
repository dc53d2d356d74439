/** Runs `torc backup` against a store that hangs, or that locks its objects. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { isolateAws } from '@torc/testkit/aws-environment';
import { errorReply, MockS3, neverReply, STATIC_KEYS } from '@torc/testkit/mock-s3';
import { TorcCliProcess, TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { until } from '@torc/testkit/until';
import { BackupArchive } from '@torc/cli/backup/archive';
import { BackupCreator } from '@torc/cli/backup/create';
import type { Manifest } from '@torc/cli/backup/manifest';
import { NodeConnections } from '@torc/cli/backup/node-connections';
import { BackupRestorer } from '@torc/cli/backup/restore';
import { stateOfBackup } from '@torc/cli/backup/stored-state';
import { S3Target } from '@torc/cli/backup/s3/s3-target';
import { arrayOf, sendCommands } from '@torc/testkit/clients/store-contents';
import { hashLargeList, writeLargeList } from './large-list.ts';

const place = new TorcShellSandbox();
const server = new MockS3();
const endpoint = await server.listen();
const source = await place.node();
await writeLargeList(source);
// Add enough keys after the list to fill one more backup part.
await sendCommands(source, ['SELECT', '3'], ...arrayOf(10, (index) => ['SET', `key${index}`, 'x'.repeat(500_000)]));

beforeEach(() => {
  server.reset();
  isolateAws(endpoint, STATIC_KEYS);
});
after(() => {
  server[Symbol.dispose]();
  return place.remove();
});

async function openArchive(): Promise<BackupArchive> {
  return new BackupArchive(await S3Target.open('s3://bucket', { note: assert.fail }));
}

function createBackup(archive: BackupArchive, link: NodeConnections): Promise<Manifest> {
  return new BackupCreator(link, archive, { note: assert.fail }).run().finally(() => link.close());
}

/**
 * Connects with a short keep-alive interval, and delays S3 requests for `file` until the node has run 60 more commands.
 */
function stallAt(file: string, port: number, command: string): NodeConnections {
  const callCount = async (): Promise<number> => {
    const [info] = await sendCommands(port, ['INFO', 'commandstats']);
    const pattern = new RegExp(`backup\\|${command}:calls=(\\d+).*failed_calls=0`);
    return Number(pattern.exec((info as Buffer).toString())?.[1]);
  };
  server.intercept = async ({ key }, serve) => {
    if (!key.endsWith(file)) return serve();
    // The command blocks after at most two more parts, so only keep-alives can raise the count this far.
    const wanted = (await callCount()) + 60;
    await until('keep-alives', 20_000, async () => (await callCount()) >= wanted);
    return serve();
  };
  return new NodeConnections({ host: '127.0.0.1', port, credentials: {} }, { keepAliveIntervalMs: 10 });
}

test('a backup and a restore send keep-alives to the node while the store stalls', async () => {
  const archive = await openArchive();
  const manifest = await createBackup(archive, stallAt('000001.data', source, 'digests'));
  const target = await place.node();
  const writing = stallAt('000002.data', target, 'restore');
  const [stall, lastPart] = [server.intercept, manifest.shares[0]?.layers[0]?.at(-1)?.name];
  let listCount: unknown;
  server.intercept = async (request, serve) => {
    if (request.key === lastPart) [, listCount] = await sendCommands(target, ['SELECT', '2'], ['EXISTS', 'list']);
    return stall(request, serve);
  };
  const options = { databases: [2], existing: 'refuse', keepsLayouts: false } as const;
  await new BackupRestorer(writing, stateOfBackup(archive, manifest), options)
    .write(() => {})
    .finally(() => writing.close());
  assert.equal(await hashLargeList(target), await hashLargeList(source));
  assert.equal(Number(listCount), 1, 'the list must be finished before the keys of other databases are skipped');
});

test('Ctrl-C ends a backup whose upload hangs, and leaves it unfinished because the upload may still arrive', async () => {
  server.intercept = ({ key }, serve) => (key.endsWith('.data') ? neverReply() : serve());
  const torc = new TorcCliProcess(place.folder, ['backup', 'create', 's3://bucket', '--port', String(source)]);
  const { key, body } = await until('an upload', 60_000, () =>
    server.requests.find((one) => one.key.endsWith('.data')),
  );
  torc.child.kill('SIGINT');
  await torc.ended;
  assert.equal(torc.child.signalCode, 'SIGINT');
  assert.match(torc.output, /prune will clean up\n.*stopped by a signal/);
  assert.doesNotMatch(torc.output, /silent/, 'the command must not wait for the timeout');
  server.objects.set(key, body);
  assert.equal((await (await openArchive()).folders())[0]?.state, 'unfinished');
});

test('in a bucket that refuses to delete locked objects, create succeeds and prune keeps them', async () => {
  server.intercept = ({ operation }, serve) =>
    operation === 'DELETE' ? errorReply(403, 'RetentionPolicyNotMet') : serve();
  const connect = (): NodeConnections => new NodeConnections({ host: '127.0.0.1', port: source, credentials: {} });
  await createBackup(await openArchive(), connect());
  await createBackup(await openArchive(), connect());
  const { code, err } = await place.sh('torc backup prune s3://bucket --keep 1', source);
  assert.equal(code, 0, err);
  assert.deepEqual(err.match(/^torc: .*/gm), ['torc: kept 1 backup that the bucket has locked: prune again later']);
});

test('TORC_S3_ADDRESSING chooses the address style, and missing credentials are a usage error', async () => {
  const byName = { AWS_ENDPOINT_URL_S3: endpoint.replace('127.0.0.1', 'localhost'), TORC_S3_ADDRESSING: 'virtual' };
  assert.equal((await place.sh('torc backup list s3://bucket', 1, byName)).code, 0);
  assert.match(server.requests[0]?.headers.host ?? '', /^bucket\.localhost:/);
  isolateAws(endpoint, { AWS_CONTAINER_CREDENTIALS_FULL_URI: undefined });
  const { code, err } = await place.sh('torc backup list s3://bucket');
  assert.deepEqual([code, /S3 needs credentials/.test(err)], [2, true]);
});

test('only a command with an S3 location loads the AWS SDK', async () => {
  const hook = `require('node:module').registerHooks({
    resolve(name, context, next) {
      if (name.endsWith("/aws-sdk.js")) process.exit(77);
      return next(name, context);
    },
  });`;
  writeFileSync(join(place.folder, 'hook.cjs'), hook);
  // The general help loads every command.
  const line = 'for line in --help "backup list s3://bucket"; do torc $line >&2; echo $?; done';
  assert.equal((await place.sh(line, 1, { NODE_OPTIONS: '--require ./hook.cjs' })).text, '0\n77\n');
});
