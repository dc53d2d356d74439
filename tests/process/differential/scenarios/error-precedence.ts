/** Compares the errors for commands with two mistakes. Torc must report the same mistake as Redis. */
import { ReplyComparer, type Scenario } from '../scenario.ts';

export const ERROR_PRECEDENCE_SCENARIO: Scenario = {
  name: 'a command with two mistakes reports the same one',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    // A standalone Torc node must answer like a Redis with cluster mode disabled.
    if (context.layout === undefined) {
      await judge.same('CLUSTER', 'INFO');
      judge.is((await judge.both('HELLO')).torc, /"mode" \$"standalone"/, 'HELLO');
    }
    for (const db of ['2147483647', '2147483648', '-2147483648', '-2147483649', '99999999999999999999', '01', 'x']) {
      await judge.same('SELECT', db);
      await judge.same('MOVE', 'nothing', db);
      await judge.same('COPY', 'nothing', 'other', 'DB', db);
    }
    await judge.same('SET', 'text', 'xyz');
    await judge.same('SET', 'number', '9223372036854775807', 'EX', '5000');
    for (const key of ['text', 'number', 'nothing']) {
      for (const command of [
        ['BITCOUNT', key, '-1', '-5', 'FOO'],
        ['BITCOUNT', key, '1', 'x', 'FOO'],
        ['BITCOUNT', key, 'x'],
        ['BITCOUNT', key, 'x', 'x', 'BIT', 'x'],
        ['BITPOS', key, '1', '1', 'x', 'FOO'],
        ['BITPOS', key, '2', 'x'],
        ['BITPOS', key, '1', 'x', '1', 'FOO'],
        ['BITPOS', key, '0'],
        ['BITPOS', key, '0', '5'],
        ['BITPOS', key, '0', '0', '-1'],
        ['SET', key, 'v', 'EX', 'x', 'FOO'],
        ['SET', key, 'v', 'EX', '0', 'NX'],
        ['SET', key, 'v', 'NX', 'XX'],
        ['SET', key, 'v', 'KEEPTTL', 'EX', '1'],
        ['SET', key, 'v', 'EX', '10', 'PX', '10'],
        ['SET', key, 'v', 'EX'],
        ['SET', key, 'v', 'NX', 'GET'],
        ['GETEX', key, 'EX', '0'],
        ['GETEX', key, 'PERSIST', 'EX', '10'],
        ['GETEX', key, 'KEEPTTL'],
        ['EXPIRE', key, 'x', 'FOO'],
        ['EXPIRE', key, '9223372036854775807', 'NX', 'XX'],
        ['EXPIRE', key, '9223372036854775807'],
        ['EXPIRE', key, '1000', 'GT', 'LT'],
        ['EXPIRE', key, '1000', 'NX', 'GT'],
        ['INCRBY', key, 'x'],
        ['DECRBY', key, '-9223372036854775808'],
        ['INCRBYFLOAT', key, 'x'],
        ['INCRBYFLOAT', key, 'inf'],
        ['SETRANGE', key, '-1', ''],
        ['SETRANGE', key, '536870912', 'x'],
        ['SETRANGE', key, 'x', ''],
        ['GETRANGE', key, 'x', '1'],
        ['SETBIT', key, '-1', '2'],
        ['SETBIT', key, '4294967296', '1'],
        ['SETBIT', key, '1', '2'],
        ['GETBIT', key, 'x'],
        ['BITFIELD', key, 'GET', 'u64', '0'],
        ['BITFIELD', key, 'SET', 'u8', '0', 'x'],
        ['BITFIELD', key, 'OVERFLOW', 'FOO', 'GET', 'u8', '0'],
        ['BITFIELD', key, 'GET', 'u8'],
        ['BITFIELD_RO', key, 'SET', 'u8', '0', '1'],
        ['BITOP', 'FOO', key, key],
        ['BITOP', 'NOT', key, key, key],
        ['LCS', key, key, 'LEN', 'IDX'],
        ['LCS', key, key, 'MINMATCHLEN', 'x'],
        ['COPY', key, key],
        ['COPY', key, 'other', 'DB', 'x', 'FOO'],
        ['COPY', key, 'other', 'DB', '16'],
        ['MOVE', key, 'x'],
        ['MOVE', key, '16'],
        ['MOVE', key, '0'],
        ['RENAME', key, key],
        ['RENAMENX', key, key],
        ['MSET', key],
        ['MSET', key, '1', key],
        ['MSETNX', key, '1', key],
        ['OBJECT', 'FREQ', key],
        ['OBJECT', 'NOPE', key],
        ['MEMORY', 'USAGE', key, 'SAMPLES', 'x'],
        ['MEMORY', 'USAGE', key, 'FOO', '1'],
      ]) {
        await judge.same(...command);
      }
    }
    await judge.same('DEL', 'text', 'number', 'nothing', 'other');
  },
};
