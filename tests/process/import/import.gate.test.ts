/** Runs `torc import` from files and from a live Redis into a standalone node. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, beforeEach, describe, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { FAR_FUTURE_MS, sendCommandOrFail, writeEveryType } from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { TorcShellSandbox, type ShellResult } from '@torc/testkit/processes/running-torc';
import { until } from '@torc/testkit/until';
import type { KeyToImport } from '@torc/cli/import/key-sink';
import { KeyWriter } from '@torc/cli/import/key-writer';
import { type ImportSummary, ImportTally } from '@torc/cli/import/tally';
import { ImportTarget } from '@torc/cli/import/target/target';
import { TargetDatabaseChecker } from '@torc/cli/import/target/target-database-checker';
import { followUnderWrites, SOURCE_FLAGS } from './follow-under-writes.ts';
import { assertSameDatabase } from './source-writes.ts';

const LIBRARY = "#!lua name=lib\nredis.register_function('answer', function() return 42 end)";

describe('torc import', { timeout: 480_000, skip: redisServerMissing }, () => {
  const place = new TorcShellSandbox();
  let redis: RedisProcess;
  let source: RawRespClient;
  let target: RawRespClient;
  let port = 0;
  const sh = (line: string): Promise<ShellResult> => place.sh(line, port);
  const save = (name: string, content: string | Buffer): void => writeFileSync(join(place.folder, name), content);
  const linesOf = (...records: readonly object[]): string => records.map((one) => `${JSON.stringify(one)}\n`).join('');
  const targetKeys = async (): Promise<string[]> =>
    ((await sendCommandOrFail(target, 'KEYS', '*')) as Buffer[]).map(String).sort();
  const dump = async (): Promise<Buffer> => {
    await sendCommandOrFail(source, 'SAVE');
    return readFileSync(join(redis.folder, 'dump.rdb'));
  };

  before(async () => {
    [redis, port] = await Promise.all([RedisProcess.start(...SOURCE_FLAGS), place.node()]);
    [source, target] = await Promise.all([RawRespClient.connect(redis.port), RawRespClient.connect(port)]);
  });
  beforeEach(async () => {
    await sendCommandOrFail(source, 'SELECT', 0);
    for (const client of [source, target]) {
      await sendCommandOrFail(client, 'FUNCTION', 'FLUSH');
      await sendCommandOrFail(client, 'FLUSHALL');
    }
  });
  after(async () => {
    for (const client of [source, target]) client[Symbol.dispose]();
    await Promise.all([redis[Symbol.asyncDispose](), place.remove()]);
  });

  test('loads every type from an RDB file, and --verify finds each kind of difference', async () => {
    await writeEveryType(source);
    await sendCommandOrFail(source, 'XGROUP', 'CREATE', 'stream:extreme', 'g', 0, 'ENTRIESREAD', 0);
    await sendCommandOrFail(source, 'FUNCTION', 'LOAD', LIBRARY);
    save('dump.rdb', await dump());
    const loaded = await sh('torc import dump.rdb --verify');
    assert.equal(loaded.code, 0, loaded.err);
    assert.match(loaded.text, /^imported (\d+) keys .*, 1 function library\nverified \1 keys/m);
    await assertSameDatabase(redis.port, port, 0);
    assert.equal(await sendCommandOrFail(target, 'FCALL', 'answer', 0), 42);

    const changes = [
      ['APPEND', 'string:0', '!'],
      ['PERSIST', 'string:1'],
      ['DEL', 'string:2'],
      ['LSET', 'list:large', 2000, 'other'],
      ['SADD', 'set:large', 'more'],
      ['ZINCRBY', 'zset:large', 1, 'element 0'],
      ['HSET', 'hash:large', 'element 7', 'other'],
      ['XACK', 'stream:large', 'workers', '71000-1'],
    ] as const;
    for (const words of [...changes, ['MSET', 'extra 1', '', 'extra 2', '']]) await sendCommandOrFail(target, ...words);
    await sendCommandOrFail(target, 'XGROUP', 'SETID', 'stream:extreme', 'g', 0, 'ENTRIESREAD', 1);
    const compared = await sh('torc import dump.rdb --verify --dry-run --json');
    const { problems } = (JSON.parse(compared.text) as { verification: ImportSummary }).verification;
    assert.equal(compared.code, 1);
    assert.deepEqual(
      new Set(problems.map(({ key }) => key)),
      new Set([...changes.map(([, key]) => key), 'stream:extreme', undefined]),
    );
    assert.equal(problems.at(-1)?.problem, 'database 0 has 1 key more than the source');
  });

  test('skips and reports keys with oversized values, and --dry-run prints the same summary', async () => {
    const large = 'x'.repeat(2 ** 24 + 1);
    await sendCommandOrFail(source, 'MSET', 'fits', 'a', 'large\x1b[31m', large);
    await sendCommandOrFail(source, 'RPUSH', 'list', ...Array.from({ length: 3000 }, (_, at) => at), large);
    save('dump.rdb', await dump());
    const dry = await sh('torc import dump.rdb --dry-run --json');
    assert.deepEqual(await targetKeys(), []);
    const real = await sh('torc import dump.rdb --json');
    assert.deepEqual([dry.code, real.code], [1, 1]);
    assert.deepEqual(JSON.parse(dry.text), { ...(JSON.parse(real.text) as object), dryRun: true });
    const { types, problemCount } = JSON.parse(real.text) as ImportSummary;
    assert.deepEqual([types, problemCount], [[{ db: 0, type: 'string', keys: 1, bytes: 5 }], 2]);
    assert.match(real.err, /^db 0, key "list": skipped: .*16,777,217 bytes.*--max-value-bytes/m);
    assert.ok(!real.err.includes('\x1b'));
    assert.deepEqual(await targetKeys(), ['fits']);
  });

  for (const replaces of [false, true]) {
    test(`reports a collection that the target evicts between two parts (--replace: ${replaces})`, async (context) => {
      const problems: string[] = [];
      const node = new ImportTarget({ host: '127.0.0.1', port, credentials: {} }, assert.fail);
      context.after(() => node.close());
      const tally = new ImportTally((line) => problems.push(line));
      const writer = new KeyWriter(node, tally, new TargetDatabaseChecker(node, undefined), replaces);
      const identity = { position: 1, db: 0, sourceDb: 0, name: Buffer.from('list'), type: 'list' } as const;
      const key: KeyToImport = { ...identity, expiresAtMs: undefined, sizeBytes: 0, state: 'reading' };
      await writer.openDatabase(0);
      await writer.begin(key);
      // The second element starts a new part, and the first is large enough to be sent at once.
      for (const size of [2 ** 20, 1]) await writer.content(key, { kind: 'elements', elements: [Buffer.alloc(size)] });
      await until('the first part is stored', 30_000, async () => (await targetKeys())[0]);
      await sendCommandOrFail(target, 'FLUSHDB');
      await writer.end(key);
      await writer.drain();
      assert.match(problems.join(), /key "list": skipped: the target evicted/);
      assert.deepEqual(await targetKeys(), []);
    });
  }

  test('fails on a truncated file, and leaves no part of the last key', async () => {
    await sendCommandOrFail(source, 'SADD', 'set', ...Array.from({ length: 20_000 }, (_, at) => `member ${at}`));
    save('cut.rdb', (await dump()).subarray(0, -1000));
    const { code, err } = await sh('torc import cut.rdb');
    assert.deepEqual([code, await targetKeys()], [1, []]);
    assert.match(err, /^torc: .*truncated/);
  });

  test('reports bytes after the end of an RDB file, except the mark that redis-cli leaves', async () => {
    await sendCommandOrFail(source, 'SET', 'a', 1);
    const rdb = await dump();
    save('twice.rdb', Buffer.concat([rdb, rdb]));
    const { code, err } = await sh('torc import twice.rdb');
    assert.equal(code, 1);
    assert.match(err, /^left out the bytes after the end of the RDB data/);
    assert.equal((await sh(`redis-cli -p ${redis.port} --rdb - | torc import - --dry-run`)).code, 0);
  });

  test('several files are one import, and none is written if one is damaged, or its databases collide', async () => {
    const fill = (prefix: string): Promise<unknown> =>
      sendCommandOrFail(source, 'MSET', ...Array.from({ length: 5000 }, (_, at) => [`${prefix}${at}`, 'new']).flat());
    await fill('a');
    save('shard1.rdb', await dump());
    await sendCommandOrFail(source, 'FLUSHALL');
    await fill('b');
    await sendCommandOrFail(source, 'SELECT', 1);
    await fill('c');
    const second = await dump();
    save('shard2.rdb', second);
    save('damaged.rdb', Buffer.concat([second.subarray(0, -8), Buffer.from('checksum')]));

    const collided = await sh('torc import shard2.rdb --map 0:1');
    assert.match(collided.err, /^torc: the source's databases 0 and 1 would both go into database 1[^\n]*\n$/);
    assert.doesNotMatch(replyToText(await sendCommandOrFail(target, 'INFO', 'keyspace')), /keys=/);
    await sendCommandOrFail(target, 'MSET', 'a0', 'old', 'b0', 'old');
    const damaged = await sh('torc import shard1.rdb damaged.rdb --replace');
    assert.match(damaged.err, /^torc: damaged.rdb: the RDB file is damaged[^\n]*\n$/);
    assert.deepEqual([collided.code, damaged.code, await targetKeys()], [1, 1, ['a0', 'b0']]);
    assert.equal(((await sendCommandOrFail(target, 'MGET', 'a0', 'b0')) as Buffer[]).join(), 'old,old');

    await sendCommandOrFail(target, 'FLUSHALL');
    const { code, text, err } = await sh('torc import shard*.rdb --verify');
    assert.equal(code, 0, err);
    assert.match(text, /^imported 15,000 keys .*\nverified 15,000 keys/m);
  });

  test('with --replace, a collection that is skipped or rejected leaves the old value, and no other key', async () => {
    const many = Array.from({ length: 3000 }, (_, at) => String(at));
    const unusual = ['{}', 'a{b', 'a{b}c', 'k'.repeat(65_536)];
    save(
      'keys.jsonl',
      linesOf(
        { key: 'skipped', type: 'list', value: many, more: true },
        { key: 'skipped', type: 'list', incomplete: true },
        {
          key: 'rejected',
          type: 'stream',
          value: [{ id: '5-0', fields: { a: 'b' } }],
          state: { lastId: '1-0', maxDeletedId: '0-0', entriesAdded: 1 },
        },
        { key: 'replaced', type: 'set', value: many },
        { key: 'twice', type: 'list', value: many },
        { key: 'twice', value: 'later' },
        ...unusual.map((key) => ({ key, type: 'list', value: ['x'], expiresAtMs: FAR_FUTURE_MS })),
      ),
    );
    for (const key of ['skipped', 'rejected', 'replaced'])
      await sendCommandOrFail(target, 'SET', key, 'old', 'EX', 9999);
    const { code, err } = await sh('torc import keys.jsonl --replace');
    assert.deepEqual([code, err.match(/(?<=key ")\w+(?=": skipped)/g)], [1, ['skipped', 'rejected']]);
    assert.deepEqual(await targetKeys(), ['skipped', 'rejected', 'replaced', 'twice', ...unusual].sort());
    const values = (await sendCommandOrFail(target, 'MGET', 'skipped', 'rejected', 'twice')) as Buffer[];
    assert.equal(values.join(), 'old,old,later');
    assert.equal(await sendCommandOrFail(target, 'SCARD', 'replaced'), 3000);
    assert.equal(await sendCommandOrFail(target, 'TTL', 'replaced'), -1);
    assert.equal(await sendCommandOrFail(target, 'PEXPIRETIME', 'a{b'), FAR_FUTURE_MS);
  });

  test('a key that a file repeats as expired is not imported at all', async () => {
    const expired = { value: '', expiresAtMs: 1 };
    save(
      'keys.jsonl',
      linesOf({ key: 'a', value: '1' }, { key: 'b', ...expired }, { key: 'a', ...expired }, { key: 'b', value: '2' }),
    );
    const { code, err } = await sh('torc import keys.jsonl --verify');
    assert.deepEqual([code, err, await targetKeys()], [0, '', ['b']]);
  });

  test('the later of two RDB files decides, even if its key has expired, and no key is deleted', async () => {
    await sendCommandOrFail(source, 'MSET', 'expired', 'old', 'changed', 'old');
    save('earlier.rdb', await dump());
    await sendCommandOrFail(source, 'SET', 'changed', 'new');
    await sendCommandOrFail(source, 'PEXPIREAT', 'expired', FAR_FUTURE_MS);
    const [later, expiry] = [await dump(), Buffer.alloc(8)];
    expiry.writeBigUInt64LE(BigInt(FAR_FUTURE_MS));
    later.writeBigUInt64LE(1n, later.indexOf(expiry));
    // A checksum of 0 is not verified.
    save('later.rdb', later.fill(0, later.length - 8));

    const line = 'torc import earlier.rdb later.rdb';
    const { code, err } = await sh(`${line} && ${line} --verify --dry-run`);
    assert.deepEqual([code, await targetKeys()], [0, ['changed']], err);
    await sendCommandOrFail(target, 'SET', 'expired', 'own');
    assert.equal((await sh(`${line} --replace`)).code, 0);
    assert.equal(((await sendCommandOrFail(target, 'MGET', 'expired', 'changed')) as Buffer[]).join(), 'own,new');

    const piped = await sh('cat later.rdb | torc import earlier.rdb - --replace');
    assert.equal(piped.code, 1);
    assert.match(piped.err, /^db 0, key "expired": it has an earlier value/m);
  });

  test('an archive is refused with the step that unpacks it, and an empty pipe is a failure', async () => {
    save('dump.rdb', await dump());
    const packed = await sh('tar -czf backup.tar.gz dump.rdb && torc import backup.tar.gz');
    assert.deepEqual(
      [packed.code, packed.err],
      [1, 'torc: the input is a tar archive: unpack it with tar -xf, and import the files in it\n'],
    );
    const empty = await sh('true | torc import -');
    assert.deepEqual(
      [empty.code, empty.err],
      [1, 'torc: the input is empty: check the command that writes to the pipe\n'],
    );
  });

  test('replaces a function library only with --replace, and keeps a key whose replacement is invalid', async () => {
    const other = LIBRARY.replace('42', '43');
    await sendCommandOrFail(target, 'FUNCTION', 'LOAD', LIBRARY);
    save('library.jsonl', linesOf({ type: 'library', value: other }));
    const refused = await sh('torc import library.jsonl --verify');
    assert.deepEqual([refused.code, await sendCommandOrFail(target, 'FCALL', 'answer', 0)], [1, 42]);
    assert.match(refused.err, /^skipped the library "#!lua name=lib".*\nthe library .* differs/);

    await sendCommandOrFail(target, 'SET', 'own', 'kept');
    save('bad.jsonl', linesOf({ type: 'library', value: other }, { key: 'own', type: 'list', value: ['a', 1] }));
    assert.match((await sh('cat bad.jsonl | torc import - --replace')).err, /^torc: line 2: an element must be/);
    assert.deepEqual(
      [
        replyToText(await sendCommandOrFail(target, 'GET', 'own')),
        await sendCommandOrFail(target, 'FCALL', 'answer', 0),
      ],
      ['kept', 43],
    );
  });

  test('reads gzipped UTF-16 JSON Lines from a pipe, and overwrites existing keys only with --replace', async () => {
    const records = [
      { key: 'h', type: 'hash', value: { a: 'ü' } },
      { key: 'expired', value: '', expiresAtMs: 1 },
    ];
    save('keys.gz', gzipSync(Buffer.from(`\uFEFF${linesOf(...records).replaceAll('\n', '\r\n')}`, 'utf16le')));
    await sendCommandOrFail(target, 'MSET', 'h', 'a string', 'own', '');
    const refused = await sh('torc import keys.gz');
    assert.deepEqual([refused.code, replyToText(await sendCommandOrFail(target, 'GET', 'h'))], [1, 'a string']);
    assert.match(refused.err, /database 0 of the target already has keys: add --replace/);
    const { code, text } = await sh('cat keys.gz | torc import - --replace');
    assert.deepEqual(
      [code, await targetKeys(), await sendCommandOrFail(target, 'HSTRLEN', 'h', 'a')],
      [0, ['h', 'own'], 2],
    );
    assert.match(text, /^imported 1 key .*, 1 key had expired$/m);
  });

  test('logs in to a live Redis, imports the databases in --only, and renumbers them by --map', async (t) => {
    for (const db of [0, 1, 2]) {
      await sendCommandOrFail(source, 'SELECT', db);
      await sendCommandOrFail(source, 'SET', `key ${db}`, db);
    }
    await sendCommandOrFail(
      source,
      'ACL',
      'SETUSER',
      'mover',
      'on',
      '>secret',
      '~*',
      '+psync',
      '+replconf',
      '+info',
      '+ping',
    );
    t.after(() => sendCommandOrFail(source, 'ACL', 'DELUSER', 'mover'));
    const command = `torc import redis://mover@127.0.0.1:${redis.port} --map 0:5,1:0 --only 0,1`;
    const denied = await sh(`TORC_SOURCE_PASSWORD=wrong ${command}`);
    assert.equal(denied.code, 2);
    assert.match(denied.err, /refused the login.*TORC_SOURCE_PASSWORD/);
    // The second database is refused before the first is written.
    await sendCommandOrFail(target, 'SET', 'own', '');
    assert.match((await sh(`TORC_SOURCE_PASSWORD=secret ${command}`)).err, /database 0 of the target already has keys/);
    await sendCommandOrFail(target, 'DEL', 'own');
    await sendCommandOrFail(target, 'TORC.DB', 'CLEARUSES', '0-15');
    const { code, text, err } = await sh(`TORC_SOURCE_PASSWORD=secret ${command}`);
    assert.equal(code, 0, err);
    assert.match(text, /^imported 2 keys/m);
    await assertSameDatabase(redis.port, port, 0, 5);
    await assertSameDatabase(redis.port, port, 1, 0);
    assert.deepEqual((await sh('torc db')).text.match(/\d+(?= +\w+ +unsharded .* unknown$)/gm), ['0', '5']);
  });

  test('succeeds with a note if its user may not mark the database as imported', async (t) => {
    await sendCommandOrFail(target, 'ACL', 'SETUSER', 'default', '-torc.db');
    t.after(() => sendCommandOrFail(target, 'ACL', 'SETUSER', 'default', '+@all'));
    await sendCommandOrFail(source, 'SET', 'a', '1');
    save('unmarked.rdb', await dump());
    const { code, err } = await sh('torc import unmarked.rdb');
    assert.equal(code, 0, err);
    assert.match(err, /database 0 could not be marked as imported.*NOPERM.*TORC\.DB MARKUNKNOWN 0/);
    assert.deepEqual(await targetKeys(), ['a']);
  });

  test('--follow makes the target equal to a source under writes, despite a dropped connection', async () => {
    await using followed = await RedisProcess.start(...SOURCE_FLAGS);
    await followUnderWrites(place, followed.port, port);
  });
});
