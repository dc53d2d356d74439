/**
 * Compares CLIENT TRACKING … REDIRECT with Redis 8.8. Transcripts cannot, because they cannot pass a connection's id.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { formatReplyAsOneLine } from '@torc/testkit/clients/reply-tree';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { findRedisServerOfVersion, RedisProcess } from '@torc/testkit/processes/redis-process';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { RespConnection } from '../../support/differential/pair.ts';

const REDIS = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');

/** Returns what the connections have received, with the id of the target replaced. */
async function redirectedMessages(port: number, targetProtocol: 2 | 3): Promise<string[]> {
  const open = (): Promise<RespConnection> => RespConnection.open(port);
  const [reader, target, writer] = [await open(), await open(), await open()];
  await Promise.all([
    reader.send([['HELLO', String(targetProtocol)]]),
    target.send([['HELLO', String(targetProtocol)]]),
  ]);
  const id = (await target.send([['CLIENT', 'ID']]))[0]?.text ?? '';
  const received: string[] = [];
  const step = async (connection: RespConnection, line: string, count = 1): Promise<void> => {
    const replies = await connection.send(line === '' ? [] : [line.split(' ')], count);
    received.push(...replies.map((reply) => formatReplyAsOneLine(reply).replace(`:"${id}"`, ':target')));
  };
  if (targetProtocol === 2) await step(target, 'SUBSCRIBE __redis__:invalidate');
  await step(reader, `CLIENT TRACKING ON REDIRECT ${id} REDIRECT ${id}`);
  await step(reader, `CLIENT TRACKING ON REDIRECT ${id}`);
  await step(reader, 'CLIENT GETREDIR');
  await step(reader, 'GET a');
  await step(writer, 'SET a x');
  await step(target, '');
  await step(writer, 'FLUSHALL');
  await step(target, '');
  await step(reader, 'GET a');
  await writer.send([['CLIENT', 'KILL', 'ID', id]]);
  await target.ended();
  await step(writer, 'PING');
  await step(writer, 'SET a y');
  await step(reader, 'CLIENT TRACKINGINFO', targetProtocol === 3 ? 2 : 1);
  const [info] = await reader.send([['CLIENT', 'INFO']]);
  received.push(/flags=\w+/.exec(info?.text ?? '')?.[0] ?? '');
  await step(writer, 'FLUSHALL');
  for (const { socket } of [reader, writer]) socket.destroy();
  return received;
}

/** The ways in which a target ends. Each returns the commands that the writer sends together with its write. */
const ENDINGS: Readonly<Record<string, (target: RespConnection, id: string) => Promise<string[][]>>> = {
  QUIT: (target) => endWith(target, 'QUIT\r\n'),
  'a protocol error': (target) => endWith(target, '*1\r\n$x\r\n'),
  'CLIENT KILL': (_, id) => Promise.resolve([['CLIENT', 'KILL', 'ID', id]]),
  'a half close': ({ socket }) => once(socket.end(), 'end').then(() => []),
  RESET: (target) => target.send([['RESET']]).then(() => []),
};

/** Makes the server close its side of the connection, and keeps the client's side open. */
async function endWith({ socket }: RespConnection, input: string): Promise<string[][]> {
  socket.allowHalfOpen = true;
  socket.write(input);
  await once(socket, 'end');
  return [];
}

/** Returns what the reader receives after its target has ended and its key has changed. */
async function noticesAfter(
  port: number,
  ending: string,
  protocol: string,
  mode: readonly string[],
): Promise<string[]> {
  const open = (): Promise<RespConnection> => RespConnection.open(port);
  const [reader, target, writer] = [await open(), await open(), await open()];
  const id = (await target.send([['CLIENT', 'ID']]))[0]?.text ?? '';
  await target.send([protocol === '3' ? ['HELLO', '3'] : ['SUBSCRIBE', '__redis__:invalidate']]);
  await reader.send([
    ['HELLO', protocol],
    ['CLIENT', 'TRACKING', 'ON', 'REDIRECT', id, ...mode],
    ['GET', 'a'],
  ]);
  await writer.send([...((await ENDINGS[ending]?.(target, id)) ?? []), ['SET', 'a', 'x']]);
  const replies = await writer.send([['CLIENT', 'TRACKING', 'ON', 'REDIRECT', id]]);
  replies.push(...(await reader.send([['CLIENT', 'TRACKINGINFO'], ['PING']])));
  for (const { socket } of [reader, target, writer]) socket.destroy();
  return replies.map((reply) => formatReplyAsOneLine(reply).replace(`:"${id}"`, ':target'));
}

test('redirected invalidations are those of Redis', { skip: skipUnlessTorc || REDIS.missing }, async (t) => {
  await using torc = await TorcProcess.start();
  await using redis = await RedisProcess.startProgram(REDIS.program);
  for (const protocol of [2, 3] as const) {
    assert.deepEqual(await redirectedMessages(torc.port, protocol), await redirectedMessages(redis.port, protocol));
  }
  for (const ending of Object.keys(ENDINGS)) {
    await t.test(`after the target has ended with ${ending}`, async () => {
      for (const [protocol, ...mode] of [['3'], ['2'], ['3', 'BCAST'], ['2', 'BCAST']] as const) {
        const at = ({ port }: { port: number }): Promise<string[]> => noticesAfter(port, ending, protocol, mode);
        assert.deepEqual(await at(torc), await at(redis));
      }
    });
  }
});
