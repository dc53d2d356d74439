/** Compares the commands that tools rely on: ROLE, MODULE LIST, MONITOR, SWAPDB, and the counters of INFO. */
import assert from 'node:assert/strict';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { infoNumber, fetchInfoFields } from '@torc/testkit/clients/info';
import { until } from '@torc/testkit/until';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { ReplyComparer, type Scenario } from '../scenario.ts';

export const TOOL_COMMANDS_SCENARIO: Scenario = {
  name: 'tools: ROLE, MODULE, MONITOR, SWAPDB, hits and misses',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    const same = async (...lines: string[]): Promise<void> => {
      for (const line of lines) await judge.same(...line.split(' '));
    };
    await same('ROLE', 'MODULE LIST', 'MODULE HELP', 'MODULE NOPE', 'FLUSHALL');
    if (context.layout !== undefined) {
      await judge.differs(['SWAPDB', '0', '1'], /SWAPDB is not allowed in cluster mode/, /OK/);
    } else {
      await same('MSET only0 a both b', 'PEXPIREAT both 7258118400000', 'SELECT 1', 'MSET only1 c both d');
      await same('SWAPDB x 1', 'SWAPDB 0 x', 'SWAPDB 0 16', 'SWAPDB -1 0', 'SWAPDB 1 1', 'SWAPDB 2 3');
      await same('WATCH only0', 'SWAPDB 0 1', 'MULTI', 'EXEC');
      for (const db of [1, 0]) await same(`SELECT ${db}`, 'MGET only0 only1 both', 'PEXPIRETIME both', 'DBSIZE');
    }
    const ports = [context.torcPort, context.redisPort];
    for (const observe of [monitored, counted]) {
      const [torc, redis] = await Promise.all(ports.map<Promise<unknown>>(observe));
      assert.deepEqual(torc, redis);
    }
    await same('FLUSHALL', 'MONITOR');
  },
};

/** Runs some commands, and returns their MONITOR output without timestamps and addresses. */
async function monitored(port: number): Promise<string> {
  using monitor = await RawRespClient.connect(port);
  using client = await RawRespClient.connect(port);
  assert.equal(await sendCommandLine(monitor, 'MONITOR'), 'OK');
  let text = '';
  monitor.socket.removeAllListeners('data').on('data', (chunk: Buffer) => void (text += chunk.toString('latin1')));
  await client.command('SET', 'k', Buffer.from('"\\ \n\r\t\x07\b\0\xff', 'latin1'));
  for (const line of ['CONFIG GET save', 'select 3', 'AUTH a b', 'NOPE', 'GET', 'MULTI', 'get k', 'EXEC', 'ECHO end']) {
    await sendCommandLine(client, line);
  }
  await until('the last line', 60_000, () => text.includes('"end"'));
  return text.replaceAll(/^\+\d+\.\d{6} \[(\d+) 127\.0\.0\.1:\d+\]/gm, '$1');
}

/** Runs a series of commands, and returns the keyspace hit and miss counters after each. */
async function counted(port: number): Promise<string[]> {
  using client = await RawRespClient.connect(port);
  for (const line of ['FLUSHALL', 'SET {t}a 1', 'CONFIG RESETSTAT']) await sendCommandLine(client, line);
  const counts: string[] = [];
  const reads = 'GET STRLEN EXISTS TOUCH TYPE TTL BITCOUNT GETEX'
    .split(' ')
    .flatMap((name) => [`${name} {t}a`, `${name} {t}b`]);
  const others = ['MGET {t}a {t}b {t}a', 'GETRANGE {t}a 0 1', 'GETBIT {t}b 0', 'BITPOS {t}a 1', 'LCS {t}a {t}b'];
  const writes = [
    'SET {t}a 2',
    'SET {t}a 3 GET',
    'GETSET {t}a 4',
    'INCR {t}a',
    'APPEND {t}a 1',
    'EXPIRE {t}a 99',
    'GETDEL {t}a',
    'GETDEL {t}a',
    'DEL {t}a',
  ];
  for (const line of [...reads, ...others, ...writes]) {
    await sendCommandLine(client, line);
    counts.push(`${line}: ${await infoNumber(client, 'keyspace_hits')} ${await infoNumber(client, 'keyspace_misses')}`);
  }
  counts.push(String((await client.command('CONFIG', 'SET', 'save', '', 'maxmemory-policy', 'noeviction')) === 'OK'));
  return [...counts, (await fetchInfoFields(client)).get('maxmemory_policy') ?? ''];
}
