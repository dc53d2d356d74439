/**
 * Runs the examples of the command reference against Torc. Those not specific to Torc also run against redis-server.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { RespConnection } from '../../support/differential/pair.ts';
import { findRedisServerOfVersion, RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { isTestingRedis } from '@torc/testkit/processes/launch';
import { redisCli, redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { EXAMPLES, expectedOutput, type CommandExample } from './command-examples.ts';

const REDIS_8 = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');

test('every command has an example that uses it, and every example belongs to a command', () => {
  const rows = COMMANDS.rows.flatMap((row) => row.subcommands ?? [row]).map(({ name }) => name);
  assert.deepEqual(EXAMPLES.map(({ command }) => command).sort(), rows.sort());
  for (const { command, exchanges } of EXAMPLES) {
    const words = `${command.replace('|', ' ').toUpperCase()} `;
    assert.ok(
      exchanges.some(({ request }) => `${request} `.startsWith(words)),
      `${command} is not in its own example`,
    );
  }
});

/**
 * Matches the duration that redis-cli prints after a reply that took 0.5 s or more. On a busy machine, any reply can.
 */
const TIME_TAKEN = /^\(\d+\.\d+s\)\n?/gm;

/**
 * redis-cli never exits after it has subscribed, so this reads the confirmation itself, and formats it the same way.
 */
async function confirmationOf(port: number, request: string): Promise<string> {
  const line = await RespConnection.open(port);
  const [reply] = await line.send([request.split(' ')]);
  line.socket.destroy();
  const parts = reply?.parts.map(({ kind, text }) => (kind === ':' ? `(integer) ${text}` : `"${text}"`)) ?? [];
  return parts.map((part, at) => `${at + 1}) ${part}`).join('\n');
}

/** Uses a plain connection, because starting redis-cli is most of an example's cost. */
async function flush(port: number): Promise<void> {
  const line = await RespConnection.open(port);
  const [reply] = await line.send([['FLUSHALL']]);
  line.socket.destroy();
  assert.equal(reply?.text, 'OK');
}

async function assertTrue(port: number, example: CommandExample): Promise<void> {
  if (/^[ps]?subscribe$/.test(example.command)) {
    return assert.match(await confirmationOf(port, example.exchanges[0]?.request ?? ''), expectedOutput(example));
  }
  await flush(port);
  const input = example.exchanges.map(({ request }) => `${request}\n`).join('');
  const { stdout } = await redisCli(port, ['--no-raw'], input);
  const answers = stdout.toString('utf8').replaceAll('\r', '').replace(TIME_TAKEN, '').trim();
  assert.match(answers, expectedOutput(example), example.command);
}

describe('the documented command examples', {
  skip: redisCliMissing || (isTestingRedis && 'both are asked here'),
}, () => {
  let torc: TorcProcess;
  let ring: TorcRing;
  before(async () => {
    [torc, ring] = await Promise.all([TorcProcess.start('--enable-debug-command'), TorcRing.start({ nodes: 1 })]);
  });
  after(() => Promise.all([torc.remove(), ring[Symbol.asyncDispose]()]));

  test('match the replies of Torc', async () => {
    for (const example of EXAMPLES) await assertTrue(example.where === 'ring' ? ring.node(1).port : torc.port, example);
  });

  test('match the replies of Redis 7.0', { skip: redisServerMissing }, async () => {
    await using redis = await RedisProcess.start('--enable-debug-command', 'yes');
    for (const example of EXAMPLES) if (example.where === 'anywhere') await assertTrue(redis.port, example);
  });

  test('match the replies of Redis 8.8 for the commands that 7.0 lacks', { skip: REDIS_8.missing }, async () => {
    await using redis = await RedisProcess.startProgram(REDIS_8.program);
    for (const example of EXAMPLES) if (example.where === 'newer') await assertTrue(redis.port, example);
  });
});
