/** On real clocks and worker threads, the slow log and the statistics show the time of long commands. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fetchInfoFields, infoNumber } from '@torc/testkit/clients/info';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

test('a standalone node times all of a command', async (t) => {
  await using torc = await TorcProcess.start('--enable-debug-command', '--slowlog-log-slower-than', '2000');
  using client = await RawRespClient.connect(torc.port);
  for (let first = 0; first < 40_000; first += 10_000) {
    const numbers = Array.from({ length: 10_000 }, (_, at) => String(first + at));
    await client.command('SADD', 'set', ...numbers);
    await client.command('MSET', ...numbers.flatMap((number) => [number, 'v']));
  }
  const script = ['EVAL', 'for i = 1, 2e7 do end', '0'];
  const cases: [string, string[][]][] = [
    ['EVAL', [script]],
    ['SORT', [['SORT', 'set', 'LIMIT', '0', '1']]],
    ['SUNIONSTORE', [['SUNIONSTORE', 'copy', 'set']]],
    ['KEYS', [['KEYS', '*x']]],
    ['SCAN', [['SCAN', '0', 'MATCH', '*x', 'COUNT', '40000']]],
    ['DEBUG', [['DEBUG', 'SLEEP', '0.02']]],
    ['EVAL', [['MULTI'], script, ['EXEC']]],
  ];
  for (const [name, commands] of cases) {
    await t.test(commands.map(([first]) => first).join(' '), async () => {
      await client.command('CONFIG', 'RESETSTAT');
      await client.command('SLOWLOG', 'RESET');
      for (const command of commands) await client.command(...command);
      const log = (await client.command('SLOWLOG', 'GET')) as [number, number, number, Buffer[]][];
      assert.ok(log.some(([, , , args]) => replyToText(args[0] ?? null) === name));
      const stats = await fetchInfoFields(client, 'commandstats');
      for (const one of [name, commands.at(-1)?.[0] ?? name]) {
        assert.ok(Number(/usec=(\d+)/.exec(stats.get(`cmdstat_${one.toLowerCase()}`) ?? '')?.[1]) >= 2000, one);
      }
    });
  }

  await t.test('aof_current_size survives a restart', async () => {
    await client.command('SET', 'last', 'x'.repeat(10_000));
    await torc.kill();
    await torc.restart();
    using again = await RawRespClient.connect(torc.port);
    assert.ok((await infoNumber(again, 'aof_current_size')) >= 10_000);
  });
});
