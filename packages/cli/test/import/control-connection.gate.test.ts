/** Tests the questions that `--follow` asks its source, against a server with fixed replies. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test, type TestContext } from 'node:test';
import { ReplyDecoder } from '@torc/wire/resp/reply-decoder';
import { DatabaseMap } from '../../src/import/database-map.ts';
import type { FollowTarget } from '../../src/import/follow/change-feed.ts';
import { ExpiringKeys } from '../../src/import/follow/expiring-keys.ts';
import { SourceChangeApplier } from '../../src/import/follow/source-change-applier.ts';
import { SourceControlConnection } from '../../src/import/follow/source-control-connection.ts';
import { ImportTally } from '../../src/import/tally.ts';

const PONG = '+PONG';
const BUSY = '-BUSY Redis is busy running a script.';
const ONE_KEY = '*1\r\n$3\r\nkey';

/** Connects to a server that answers each command by removing the first of `replies`. */
async function connectTo(context: TestContext, replies: string[]): Promise<SourceControlConnection> {
  const server = createServer((socket) => {
    const decoder = new ReplyDecoder();
    socket.on('error', () => {});
    socket.on('data', (bytes: Buffer) => {
      decoder.push(bytes);
      while (decoder.next() !== undefined) socket.write(`${replies.shift() ?? '-ERR unexpected command'}\r\n`);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const source = new SourceControlConnection({ host: '127.0.0.1', port, credentials: {} });
  context.after(() => {
    source.close();
    server.close();
  });
  return source;
}

/** Passes a command that only the source knows to an applier. Any reported problem fails the test. */
async function acceptUnknownCommand(source: SourceControlConnection, argumentCount: number): Promise<void> {
  const to: Partial<FollowTarget> = {
    map: new DatabaseMap(new Map(), undefined),
    tally: new ImportTally(assert.fail),
  };
  const args = [Buffer.from('BF.MADD'), ...new Array<Buffer>(argumentCount).fill(Buffer.from('key'))];
  await new SourceChangeApplier(to as FollowTarget, source, new ExpiringKeys(), { rdbVersion: 10, db: 0 }).accept(
    args,
    1,
  );
}

test('a request is repeated if the source is loading its data, or is busy with a script', async (context) => {
  const source = await connectTo(context, ['-LOADING Redis is loading the dataset', PONG, BUSY, PONG, '+answer']);
  assert.equal(await source.run((connection) => connection.ask('INFO')), 'answer');
});

test('a request that the source Redis rejects with NOPERM is not retried', async (context) => {
  const source = await connectTo(context, [PONG, '-NOPERM no']);
  await assert.rejects(
    source.run((connection) => connection.ask('INFO')),
    /refused INFO: NOPERM no/,
  );
});

test('looking up the keys of an unknown command is retried if the source replies BUSY', async (context) => {
  const replies = [PONG, BUSY, PONG, ONE_KEY];
  await acceptUnknownCommand(await connectTo(context, replies), 1);
  assert.deepEqual(replies, []);
});

test('looking up the keys of a command with 150,000 arguments does not overflow the stack', async (context) => {
  const replies = [PONG, ONE_KEY];
  await acceptUnknownCommand(await connectTo(context, replies), 150_000);
  assert.deepEqual(replies, []);
});
