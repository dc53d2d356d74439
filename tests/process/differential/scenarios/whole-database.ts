/** Compares KEYS, SCAN, RANDOMKEY, DBSIZE and FLUSHDB inside transactions and scripts. */
import type { CommandToSend } from '../../../support/differential/pair.ts';
import { ReplyComparer, type Scenario } from '../scenario.ts';

const SORTED_KEYS = "local keys = redis.call('KEYS', ARGV[1]) table.sort(keys) return keys";

/** Deletes the keys that match a pattern, as cache libraries do, and returns how many keys were deleted and remain. */
const CLEAR_PREFIX = `
  local cursor, deleted = '0', 0
  repeat
    local page = redis.call('SCAN', cursor, 'MATCH', ARGV[1], 'COUNT', ARGV[2])
    cursor = page[1]
    if #page[2] > 0 then deleted = deleted + redis.call('DEL', unpack(page[2])) end
  until cursor == '0'
  return {deleted, redis.call('DBSIZE')}`;

const FILL = "for i = 1, ARGV[2] do redis.call('SET', ARGV[1] .. i, i) end return redis.call('DBSIZE')";

const evalOf = (source: string, ...args: string[]): CommandToSend => ['EVAL', source, '0', ...args];

const QUEUES: readonly (readonly CommandToSend[])[] = [
  [['DBSIZE'], ['KEYS', '*'], ['RANDOMKEY'], ['SCAN', '0']],
  [['RPUSH', 'list', 'a'], ['DBSIZE'], ['KEYS', 'l*'], ['RANDOMKEY'], ['SCAN', '0', 'TYPE', 'list']],
  [['RENAME', 'list', 'other'], ['KEYS', '*'], ['LPOP', 'other'], ['DBSIZE'], ['RANDOMKEY']],
  [['SET', 'a', '1'], ['SELECT', '2'], ['SET', 'b', '1'], ['FLUSHDB'], ['DBSIZE'], ['SELECT', '0'], ['KEYS', '*']],
  [['SCAN', 'x'], ['SCAN', '0', 'COUNT', '0'], ['FLUSHDB', 'NOW'], ['DBSIZE']],
  [evalOf(FILL, 'cache:', '3000'), evalOf(FILL, '{tag}:', '500'), evalOf(SORTED_KEYS, 'cache:1?')],
  [evalOf(FILL, 'cache:new:', '20'), evalOf(CLEAR_PREFIX, 'cache:*', '100'), evalOf(SORTED_KEYS, '[ac]*')],
  [evalOf(FILL, '{tag}:0', '50'), evalOf(CLEAR_PREFIX, '{tag}:1*', '10'), evalOf(CLEAR_PREFIX, '{tag}:0*', '1')],
  [['HSET', 'h', 'f', 'v'], ['FLUSHDB', 'ASYNC'], ['EXISTS', 'a', 'h'], ['SET', 'a', '2'], ['DBSIZE'], ['KEYS', '*']],
];

export const WHOLE_DATABASE_SCENARIO: Scenario = {
  name: 'commands on all keys, inside transactions and scripts',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    await judge.same('FLUSHALL');
    for (const queue of QUEUES) {
      for (const command of [['MULTI'], ...queue, ['EXEC'], ['DBSIZE']]) await judge.same(...command);
    }
    await judge.same(...evalOf("redis.call('FLUSHDB') redis.call('SET', 'b', 1) return redis.call('RANDOMKEY')"));
    await judge.same('EVAL_RO', SORTED_KEYS, '0', '*');
    await judge.same('FLUSHALL');
  },
};
