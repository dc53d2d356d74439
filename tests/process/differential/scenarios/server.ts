/** Compares the server commands for configuration, statistics, the slow log and snapshots. */
import assert from 'node:assert/strict';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { ReplyComparer, type Scenario } from '../scenario.ts';

export const SERVER_SCENARIO: Scenario = {
  name: 'server commands: configuration, statistics, snapshots',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    for (const command of [
      ['INFO'],
      ['INFO', 'server'],
      ['INFO', 'nope'],
      ['INFO', 'server', 'clients'],
      ['CONFIG', 'GET', 'nope'],
      ['CONFIG', 'GET', 'slowlog-max-len'],
      ['CONFIG', 'GET', 'databases'],
      ['CONFIG', 'GET', 'maxmemory-policy'],
      ['CONFIG', 'GET', 'SLOWLOG-LOG-SLOWER-THAN', 'slowlog-max-len'],
      ['CONFIG', 'GET'],
      ['CONFIG', 'SET', 'slowlog-max-len', '64'],
      ['CONFIG', 'SET', 'slowlog-max-len', 'x'],
      ['CONFIG', 'SET', 'slowlog-max-len'],
      ['CONFIG', 'SET', 'nope', '1'],
      ['CONFIG', 'SET', 'slowlog-max-len', '1', 'nope', '1'],
      ['CONFIG', 'SET', 'slowlog-max-len', '1', 'slowlog-max-len', '2'],
      ['CONFIG', 'SET', 'port'],
      ['CONFIG', 'SET', 'databases', '3'],
      ['CONFIG', 'RESETSTAT'],
      ['CONFIG', 'RESETSTAT', 'x'],
      ['CONFIG', 'REWRITE'],
      ['CONFIG', 'NOPE'],
      ['SLOWLOG', 'RESET'],
      ['CONFIG', 'SET', 'slowlog-log-slower-than', '0'],
      ['GET', 'x'.repeat(300)],
      ['MGET', ...Array.from({ length: 40 }, (_, n) => `k${n}`)],
      ['CONFIG', 'SET', 'slowlog-log-slower-than', '-1'],
      ['SLOWLOG', 'GET', 'x'],
      ['SLOWLOG', 'GET', '-2'],
      ['SLOWLOG', 'GET', '1', '2'],
      ['SLOWLOG', 'GET'],
      ['SLOWLOG', 'LEN'],
      ['SLOWLOG', 'NOPE'],
      ['LATENCY', 'LATEST'],
      ['LATENCY', 'HISTORY', 'command'],
      ['LATENCY', 'RESET'],
      ['LATENCY', 'DOCTOR'],
      ['LATENCY', 'HISTOGRAM', 'get'],
      ['LATENCY', 'NOPE'],
      ['MEMORY', 'DOCTOR'],
      ['MEMORY', 'STATS'],
      ['MEMORY', 'PURGE'],
      ['MEMORY', 'NOPE'],
      ['TIME'],
      ['LASTSAVE'],
      ['BGSAVE', 'x'],
      ['SAVE', 'x'],
      ['SAVE'],
      ['LASTSAVE'],
      ['WAIT', '0', '0'],
      ['WAIT', '0', '100'],
      ['WAIT', '1', '10'],
      ['WAIT', 'x', '1'],
      ['WAIT', '0', 'x'],
      ['WAIT', '0', '-1'],
      ['SCRIPT', 'NOPE'],
      ['FUNCTION', 'NOPE'],
      ['DEBUG', 'SLEEP', '0'],
      ['SHUTDOWN', 'FOO'],
      ['SHUTDOWN', 'SAVE', 'NOSAVE'],
      ['SHUTDOWN', 'ABORT', 'NOW'],
      ['SHUTDOWN', 'ABORT'],
    ])
      await judge.same(...command);
    for (const which of ['torc', 'redis'] as const) {
      const [entries] = (await judge.pair[which].send([['SLOWLOG', 'GET', '-1']])) as [ReplyTree];
      // The newest entry comes first, and both servers truncate the arguments in the same way.
      const shown = entries.parts.slice(0, 2).map(({ parts }) => formatReplyAsOneLine(parts[3] as ReplyTree));
      assert.ok(shown[0]?.endsWith('$"... (10 more arguments)"]'), shown[0]);
      assert.equal(shown[1], `*[$"GET" $"${'x'.repeat(128)}... (172 more bytes)"]`);
      await judge.pair[which].send([['CONFIG', 'SET', 'slowlog-log-slower-than', '10000', 'slowlog-max-len', '128']]);
    }
    await judge.same('SLOWLOG', 'RESET');
    for (const { name, subcommands } of COMMANDS.rows) if (subcommands !== undefined) await judge.both(name);
    await judge.same('BGSAVE');
    for (const line of ['torc', 'redis'] as const) {
      const [info] = (await judge.pair[line].send([['INFO', 'commandstats']])) as [ReplyTree];
      assert.match(
        info.text ?? '',
        /cmdstat_config\|set:calls=\d+,usec=\d+,usec_per_call=[\d.]+,rejected_calls=\d+,failed_calls=\d+\r\n/,
      );
    }
  },
};
