/** Runs `torc import` on the append-only files of real servers, and on files that are written command by command. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, beforeEach, describe, test } from 'node:test';
import {
  FAR_FUTURE_MS,
  sendCommandOrFail,
  writeEveryType,
  writeHashesWithFieldExpiries,
} from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { findRedisServerOfVersion, RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { type ShellResult, TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { until } from '@torc/testkit/until';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { sendRewrittenWrites } from './rewritten-writes.ts';
import { assertSameDatabase, SourceWrites } from './source-writes.ts';

const LIBRARY = "#!lua name=lib\nredis.register_function('answer', function() return 42 end)";
const REDIS_7 = { name: 'redis-server 7.0', program: 'redis-server', missing: redisServerMissing };
/** `path` is relative to the server's data directory. */
const SERVERS = [
  { ...findRedisServerOfVersion('redis-server', '6.2', 'TORC_REDIS_6'), preamble: 'yes', path: 'appendonly.aof' },
  { ...REDIS_7, preamble: 'no', path: 'appendonlydir/appendonly.aof.manifest' },
  { ...findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8'), preamble: 'yes', path: '.' },
  { ...findRedisServerOfVersion('valkey-server', '9.1', 'TORC_VALKEY_9'), preamble: 'no', path: 'appendonlydir' },
];

/** Commands are separated by semicolons, and their words by spaces. */
function logOf(...lines: readonly string[]): Buffer {
  const commands = lines.flatMap((line) => line.split('; '));
  return Buffer.concat(commands.map((command) => encodeRespCommand(command.split(' '))));
}

describe('torc import of append-only files', { timeout: 480_000 }, () => {
  const place = new TorcShellSandbox();
  const temporary = join(place.folder, 'tmp');
  let port = 0;
  let target: RawRespClient;
  const sh = (line: string): Promise<ShellResult> => place.sh(line, port, { TMPDIR: temporary });
  const save = (name: string, content: string | Buffer): void => writeFileSync(join(place.folder, name), content);
  /** Joins the items of an array with commas. */
  const ask = async (command: string): Promise<string> => {
    const reply = await sendCommandOrFail(target, ...command.split(' '));
    const items = (Array.isArray(reply) ? reply : [reply]) as (Buffer | string | number)[];
    return items.join();
  };
  const keysIn = async (db: number): Promise<string[]> => {
    await ask(`SELECT ${db}`);
    return ((await sendCommandOrFail(target, 'KEYS', '*')) as Buffer[]).map(String).sort();
  };

  before(async () => {
    mkdirSync(temporary);
    port = await place.node();
    target = await RawRespClient.connect(port);
  });
  beforeEach(async () => {
    for (const command of ['FLUSHALL', 'FUNCTION FLUSH', 'SELECT 0']) await ask(command);
  });
  after(async () => {
    target[Symbol.dispose]();
    await place.remove();
  });

  for (const { name, program, missing, preamble, path } of SERVERS) {
    const base = preamble === 'yes' ? 'an RDB base' : 'a base of commands';
    test(`the files of ${name}, with ${base}, give the data of that server`, { skip: missing }, async () => {
      const isRedis6 = name.endsWith('6.2');
      const flags = [
        '--appendonly',
        'yes',
        '--aof-use-rdb-preamble',
        preamble,
        ...(isRedis6 ? [] : ['--aof-timestamp-enabled', 'yes']),
      ];
      await using redis = await RedisProcess.startProgram(program, ...flags);
      using source = await RawRespClient.connect(redis.port);
      await writeEveryType(source);
      if (!isRedis6 && name !== REDIS_7.name) await writeHashesWithFieldExpiries(source);
      if (!isRedis6) await sendCommandOrFail(source, 'FUNCTION', 'LOAD', LIBRARY);
      await sendRewrittenWrites(source, 'base');
      await sendCommandOrFail(source, 'BGREWRITEAOF');
      await until('the file is rewritten', 60_000, async () => {
        const info = replyToText(await sendCommandOrFail(source, 'INFO', 'persistence'));
        return /aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0/.test(info);
      });
      await sendRewrittenWrites(source, 'logged');
      if (!isRedis6) {
        const libraries = (await sendCommandOrFail(source, 'FUNCTION', 'DUMP')) as Buffer;
        await sendCommandOrFail(source, 'FUNCTION', 'FLUSH', 'ASYNC');
        await sendCommandOrFail(source, 'FUNCTION', 'RESTORE', libraries, 'REPLACE');
      }
      const writes = new SourceWrites(5);
      await writes.send(source, 1000);
      await sendCommandOrFail(source, 'SWAPDB', 0, 1);
      await writes.send(source, 500);
      const { code, err } = await sh(`torc import ${join(redis.folder, path)} --verify`);
      assert.equal(code, 0, err);
      for (const db of [0, 1]) await assertSameDatabase(redis.port, port, db);
      if (!isRedis6) assert.equal(await ask('FCALL answer 0'), '42');
      assert.deepEqual(readdirSync(temporary), []);
    });
  }

  test('a key lives until a command deletes it, and durations count from the import', async () => {
    const past = Date.now() - 60_000;
    save(
      'keys.aof',
      Buffer.concat([
        logOf(
          `SET kept 1 PXAT ${past}; INCR kept; PERSIST kept`,
          `SET expired 1 PXAT ${past}; INCR expired`,
          `RPUSH queue old; PEXPIREAT queue ${past}; LPUSH queue new; RPOPLPUSH queue work`,
          `HSET hash a 1 b 2; HPEXPIREAT hash ${past} FIELDS 2 a b; HINCRBY hash a 1; HPERSIST hash FIELDS 1 a`,
          'SETEX first 1000 x; SET second x PX 1000000; SADD third x; EXPIRE third 1000',
        ),
        encodeRespCommand(['EVAL', "redis.call('SETEX', KEYS[1], 1000, 'x')", '1', 'scripted']),
      ]),
    );
    const { code, text, err } = await sh('gzip < keys.aof | torc import -');
    assert.equal(code, 0, err);
    assert.match(text, /2 keys had expired/);
    assert.deepEqual(await keysIn(0), ['first', 'hash', 'kept', 'scripted', 'second', 'third', 'work']);
    assert.deepEqual([await ask('GET kept'), await ask('LPOP work'), await ask('HGETALL hash')], ['2', 'old', 'a,2']);
    for (const key of ['first', 'second', 'third', 'scripted']) {
      const seconds = Number(await ask(`TTL ${key}`));
      assert.ok(seconds > 800 && seconds <= 1001, `${key} expires in ${seconds} s`);
    }
  });

  test("flushes, deletions and moves affect only the file's own keys, and --map applies to the result", async () => {
    await ask('MSET own 1 deleted 2');
    save(
      'keys.aof',
      logOf(
        'SET own 5; SELECT 1; SET flushed 1; FLUSHALL; SET deleted 1; DEL deleted',
        `SET moved 1; MOVE moved 40; SET copied 1 PXAT ${FAR_FUTURE_MS}; SWAPDB 40 0; COPY copied copy DB 0`,
        'SELECT 2; SET flushed 1; FLUSHDB',
      ),
    );
    const { code, err } = await sh('torc import keys.aof --replace --map 1:5');
    assert.equal(code, 0, err);
    assert.equal(await ask('MGET own deleted'), '1,2');
    const keys = [await keysIn(0), await keysIn(1), await keysIn(2), await keysIn(5)];
    assert.deepEqual(keys, [['copy', 'deleted', 'moved', 'own'], [], [], ['copied']]);
  });

  test("a cluster node's file gives the keys of the slots that it has received, but not of those it has lost", async () => {
    // Redis 8.8 and Valkey 9.1 log these forms. The keys a, b and c are in the slots 15495, 3300 and 7365.
    save(
      'keys.aof',
      logOf(
        'MSET a 1 b 1 c 1; RPUSH {b}list 1; TRIMSLOTS RANGES 2 0 9 3000 3300; CLUSTER FLUSHSLOT 7365',
        'CLUSTER SYNCSLOTS ESTABLISH SOURCE node NAME job SLOTSRANGE 3299 3301; SET {b}new 1',
        'CLUSTER SYNCSLOTS FINISH STATE SUCCESS NAME job MESSAGE ',
        `RESTORE {b}restored 0 \x00\x01x\x0e\x00${'\x00'.repeat(8)} ABSTTL`,
      ),
    );
    const { code, err } = await sh('torc import keys.aof');
    assert.deepEqual([code, await keysIn(0)], [0, ['a', '{b}new', '{b}restored']], err);
  });

  test('an incomplete end, and the keys of commands that Torc lacks, are named and left out', async () => {
    const log = logOf(
      'SET a 1; MULTI; INCR a; EXEC',
      'BF.ADD doc x; RENAME doc renamed; BF.ADD gone x; DEL gone; BF.ADD replaced x; SET replaced x',
      'SADD set x; SADDEX set 5 y; SUNIONSTORE derived set',
      'XADD stream MAXLEN = 5 IDMP producer first 1-0 a b',
      'MULTI; INCR a; INCR a',
    );
    save('keys.aof', log.subarray(0, -3));
    const { code, err } = await sh('torc import keys.aof');
    assert.deepEqual([code, await keysIn(0), await ask('GET a')], [1, ['a', 'replaced', 'stream'], '2']);
    assert.deepEqual(err.match(/(?<=key ")\w+(?=": skipped)/g)?.sort(), ['derived', 'renamed', 'set']);
    assert.match(err, /"renamed": skipped: it has changes by BF.ADD, which Torc lacks/);
    assert.match(err, /^left out the IDs by which XADD IDMP detects duplicates/m);
    assert.match(err, /^left out an incomplete transaction \(1 command\) at the end/m);
  });

  test('nothing is written if a file before the last one is truncated', async () => {
    save('a.1.base.aof', logOf('SET a 1; SET b 2').subarray(0, -1));
    save('a.1.incr.aof', logOf('SET c 3'));
    save('a.manifest', 'file a.1.base.aof seq 1 type b\nfile a.1.incr.aof seq 1 type i\n');
    const { code, err } = await sh('torc import a.manifest');
    assert.deepEqual([code, await keysIn(0), readdirSync(temporary)], [1, [], []]);
    assert.match(err, /^torc: a.1.base.aof: the file is truncated, although later files continue it/m);
  });
});
