/** Writes keys of every type, and reads all keys back with ordinary commands, so that two stores can be compared. */
import assert from 'node:assert/strict';
import { RawRespClient } from './raw-client.ts';
import { ErrorReply, type Reply, replyToText } from './reply-reader.ts';

/** 2100-01-01. */
const FAR_MS = '4102444800000';

export type CommandArguments = readonly (string | Buffer)[];

/** Runs commands in one pipeline, and asserts that none fails. */
export async function sendCommands(port: number, ...commands: readonly CommandArguments[]): Promise<Reply[]> {
  using client = await RawRespClient.connect(port);
  const replies = await Promise.all(commands.map((words) => client.command(...words)));
  for (const reply of replies) assert.ok(!(reply instanceof ErrorReply), replyToText(reply).slice(0, 300));
  return replies;
}

export function arrayOf<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

/** Commands for every type. From a `size` of about 200 on, the large collections have pages. */
export function commandsForEveryType(size: number): CommandArguments[] {
  const padded = (index: number): string => String(index).padEnd(40, '.');
  return [
    ...arrayOf(size, (index) => ['SET', `string:${index}`, padded(index)]),
    ['SET', Buffer.from([0, 255, 13, 10]), Buffer.from([254, 0])],
    ['SET', '', ''],
    ['SET', 'expiring', 'x', 'PXAT', FAR_MS],
    ['HSET', 'small', 'a', '1', 'b', '2'],
    ['HSET', 'hash', 'long', 'x'.repeat(3000), ...arrayOf(size, (index) => [`f${index}`, padded(index)]).flat()],
    ['HPEXPIREAT', 'hash', FAR_MS, 'FIELDS', '1', 'f1'],
    ['RPUSH', 'list', ...arrayOf(3 * size, padded)],
    ['LTRIM', 'list', String(size), '-1'],
    ['SADD', '{set}old', ...arrayOf(size, padded)],
    ['RENAME', '{set}old', '{set}new'],
    ['ZADD', 'zset', ...arrayOf(size, (index) => [String(index / 4), padded(index)]).flat()],
    ['PEXPIREAT', 'zset', FAR_MS],
    ['JSON.SET', 'json:small', '$', '{"a":1.0}'],
    ['JSON.SET', 'json', '$', JSON.stringify(arrayOf(size, padded))],
    ...arrayOf(size / 4, (index) => ['XADD', 'stream', `${index + 1}-0`, 'field', padded(index)]),
    ['XGROUP', 'CREATE', 'stream', 'group', '0'],
    ['XREADGROUP', 'GROUP', 'group', 'consumer', 'COUNT', '3', 'STREAMS', 'stream', '>'],
  ];
}

/** Returns the type, expiry and value of every key, by `database key`. */
export async function readAllKeys(port: number, databases: readonly number[] = [0, 1]): Promise<Map<string, string>> {
  const contents = new Map<string, string>();
  using client = await RawRespClient.connect(port);
  for (const db of databases) {
    await client.command('SELECT', String(db));
    const describe = async (key: Buffer): Promise<void> => {
      const type = replyToText(await client.command('TYPE', key));
      const replies = await Promise.all(
        [['PEXPIRETIME', key], ...readsOf(type, key)].map((one) => client.command(...one)),
      );
      for (const reply of replies) assert.ok(!(reply instanceof ErrorReply), replyToText(reply));
      contents.set(`${db} ${replyToText(key)}`, `${type} ${replyToText(replies)}`);
    };
    await Promise.all(((await client.command('KEYS', '*')) as Buffer[]).map(describe));
  }
  return contents;
}

/** Like `assert.deepEqual`, but it names the keys that differ instead of printing megabytes. */
export function assertSameContents(actual: ReadonlyMap<string, string>, expected: ReadonlyMap<string, string>): void {
  const keys = new Set([...actual.keys(), ...expected.keys()]);
  assert.deepEqual([...keys].filter((key) => actual.get(key) !== expected.get(key)).slice(0, 10), []);
}

function readsOf(type: string, key: Buffer): CommandArguments[] {
  const reads: Record<string, CommandArguments[]> = {
    string: [['GET', key]],
    hash: [
      ['HGETALL', key],
      ['HPEXPIRETIME', key, 'FIELDS', '1', 'f1'],
    ],
    list: [['LRANGE', key, '0', '-1']],
    set: [['SMEMBERS', key]],
    zset: [['ZRANGE', key, '0', '-1', 'WITHSCORES']],
    'ReJSON-RL': [['JSON.GET', key]],
    stream: [
      ['XRANGE', key, '-', '+'],
      ['XINFO', 'GROUPS', key],
      ['XPENDING', key, 'group'],
    ],
  };
  return reads[type] ?? assert.fail(`unknown type ${type}`);
}
