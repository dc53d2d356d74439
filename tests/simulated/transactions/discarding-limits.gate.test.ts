/** A limit that Redis lacks discards the whole transaction or script, whichever node receives it. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { describe, test } from 'node:test';
import { type Layout, LAYOUTS } from '../../support/transcripts/simulated-torc.ts';
import { type Client, multi, script, scriptOf, startClients, times, type Words } from './limited-torc.ts';

const KB = 'x'.repeat(1000);
const BEFORE = ['SET', '{t}target', 'job'];
const AFTER = ['DEL', '{t}source'];
const FAR_FUTURE = String(2n ** 60n);

const DATA: readonly Words[] = [
  ['SET', '{t}source', 'job'],
  ['SET', '{t}text', KB],
  ['SADD', '{t}set', 'a'],
  ['GEOADD', '{t}places', ...times(4, (n) => ['1', '1', `place${n}`]).flat()],
  ...times(8, () => ['RPUSH', '{t}list', KB]),
];

interface Case {
  readonly commands: readonly Words[];
  readonly error: RegExp;
  readonly layouts?: readonly Layout[];
  /** Whether a script cannot call the commands. */
  readonly isTopLevel?: boolean;
}

const command = (error: RegExp, ...words: Words): Case => ({ commands: [words], error });
const lua = (error: RegExp, source: string): Case => ({ commands: [script(source)], error, isTopLevel: true });

const CASES: Readonly<Record<string, Case>> = {
  'key length': command(/key too long/, 'SET', `{t}${KB}`, 'v'),
  'length of a new name': command(/key too long/, 'RENAME', '{t}list', `{t}${KB}`),
  'value length': command(/value too long/, 'APPEND', '{t}text', KB + KB),
  'element length': command(/value too long/, 'HSET', '{t}hash', 'f', KB.repeat(3)),
  'bit offset': command(/value too long/, 'SETBIT', '{t}bits', '100000', '1'),
  'operation ID': { ...command(/the ID must be/, 'TORC.PUT', '{t}new', 'v', 'ID', KB), isTopLevel: true },
  'one reply': command(/reply exceeds/, 'LRANGE', '{t}list', '0', '-1'),
  'reply of a pop': command(/reply exceeds/, 'LPOP', '{t}list', '8'),
  'random members': command(/reply exceeds/, 'SRANDMEMBER', '{t}set', '-100000000'),
  'all replies': { commands: times(7, () => ['GET', '{t}text']), error: /reply exceeds/ },
  'changed bytes': {
    commands: times(9, (n) => ['SETRANGE', `{t}${n}`, '1999', 'x']),
    error: /may (change|write) at most|wrote more/,
  },
  'overwritten bytes': { commands: times(15, () => ['SET', '{t}new', KB]), error: /may write at most|wrote more/ },
  'changed pages': { commands: times(20, () => ['RPUSH', '{t}new', KB]), error: /may change at most|wrote more/ },
  KEYS: { ...command(/use SCAN/, 'KEYS', '*'), layouts: ['standalone', 'unsharded'] },
  LCS: command(/memory for LCS/, 'LCS', '{t}text', '{t}text'),
  DUMP: command(/payload exceeds/, 'DUMP', '{t}list'),
  SORT: command(/SORT may use/, 'SORT', '{t}list', 'ALPHA', 'STORE', '{t}new'),
  'combined keys': command(/may combine/, 'SUNIONSTORE', '{t}new', ...times(4, () => '{t}set')),
  'members of ZUNION': command(/result exceeds/, 'ZUNION', '1', '{t}places'),
  'members of a geo search': command(/result exceeds/, 'GEORADIUS', '{t}places', '1', '1', '9', 'km', 'ASC'),
  'channel name': command(/channel name/, 'PUBLISH', KB.repeat(70), 'message'),
  'published bytes': { commands: times(3, () => ['PUBLISH', 'news', KB]), error: /may publish/ },
  'bytes published by several scripts': {
    commands: times(3, () => scriptOf([['PUBLISH', 'news', KB]])),
    error: /may publish/,
    isTopLevel: true,
  },
  'script source': lua(/may have at most/, `-- ${KB.repeat(270)}`),
  'source of SCRIPT LOAD': { ...command(/may have at most/, 'SCRIPT', 'LOAD', KB.repeat(270)), isTopLevel: true },
  'operator chain': lua(/syntax levels/, `return ${'KEYS or '.repeat(1000)}1`),
  'script memory': lua(/bytes of memory/, "return #string.rep('x', 1e8)"),
  'script result': lua(/levels of nested/, 'local t = {} t[1] = t return t'),
  coroutines: lua(/coroutines are not supported/, 'pcall(coroutine.wrap, type)'),
  'MIGRATE in a script': lua(/Unknown Redis command/, "redis.pcall('MIGRATE')"),
  'SLOWLOG in a script': lua(/not allowed from script/, "redis.pcall('SLOWLOG', 'LEN')"),
  'impossible level': {
    ...command(/LEVEL/, 'TORC.PUT', '{t}new', 'v', 'LEVEL', 'three'),
    isTopLevel: true,
    layouts: ['standalone'],
  },
  'FLUSHALL in a script': lua(/cannot run 'flushall'/, "redis.pcall('FLUSHALL')"),
  'a key in another slot': {
    ...lua(/key too long/, `redis.call('SET', 'other', 1) redis.pcall('SET', '${KB}', 1)`),
    layouts: ['sharded'],
  },
  'DBSIZE of another database': {
    ...lua(/cannot run 'dbsize'/, "redis.call('SELECT', 1) redis.call('SET', 'other', 1) redis.pcall('DBSIZE')"),
    layouts: ['unsharded'],
  },
};

async function startWithData(layout: Layout, runsLong = false): Promise<[Client, ...Client[]]> {
  const clients = (await startClients(layout, { runsLong })) as [Client, ...Client[]];
  assert.equal(await clients[0].ask(...DATA), ':"8"');
  return clients;
}

async function assertDiscarded(client: Client, request: readonly Words[], error: RegExp): Promise<void> {
  await client.reply(['DEL', '{t}target', '{t}new', '{t}0'], ['SET', '{t}source', 'job']);
  const reply = await client.ask(...request);
  assert.match(reply, request.length > 1 ? /^-"EXECABORT / : /^-/);
  assert.match(reply, error);
  assert.equal(await client.ask(['EXISTS', '{t}target', '{t}new', '{t}0']), ':"0"');
  assert.equal(await client.ask(['GET', '{t}source']), '$"job"');
  assert.equal(await client.ask(['LLEN', '{t}list']), ':"8"');
}

for (const layout of LAYOUTS) {
  for (const runsLong of [false, true]) {
    describe(`${layout}, ${runsLong ? 'in slices' : 'in one turn'}`, () => {
      // The script makes the whole transaction run long.
      const first = runsLong ? scriptOf([BEFORE]) : BEFORE;

      test('each limit discards the whole transaction or script', async (t) => {
        const clients = await startWithData(layout, runsLong);
        for (const [name, { commands, error, layouts = LAYOUTS, isTopLevel }] of Object.entries(CASES)) {
          if (!layouts.includes(layout)) continue;
          await t.test(name, async () => {
            for (const client of clients) {
              await assertDiscarded(client, multi(first, ...commands, AFTER), error);
              if (isTopLevel === true) continue;
              await assertDiscarded(client, [scriptOf([BEFORE, ...commands, AFTER])], error);
              await assertDiscarded(client, multi(first, scriptOf(commands, 'call'), AFTER), error);
            }
          });
        }
      });

      test('above maxmemory, a script that adds data discards its transaction in any position', async () => {
        const clients = await startWithData(layout, runsLong);
        assert.equal(await clients[0].ask(['CONFIG', 'SET', 'maxmemory', '1kb']), '+"OK"');
        for (const client of clients) {
          await assertDiscarded(client, multi(scriptOf([BEFORE]), AFTER), /OOM/);
          await assertDiscarded(client, multi(AFTER, scriptOf([BEFORE])), /OOM/);
        }
        const errors = await clients[0].ask(['CONFIG', 'RESETSTAT'], ...multi(BEFORE), ['INFO', 'errorstats']);
        assert.match(errors, /errorstat_OOM:count=1/);
        const allowed = script("#!lua flags=allow-oom\nreturn redis.call('INCR', KEYS[1])");
        assert.equal(await clients[0].ask(...multi(allowed, scriptOf([AFTER, BEFORE]))), '*[:"1" *[:"1" +"OK"]]');
      });

      test('an error that Redis has too fails only its command', async () => {
        const [client] = await startWithData(layout, runsLong);
        const failing = [
          ['INCR', '{t}list'],
          ['EXPIRE', '{t}text', FAR_FUTURE],
          ['HPEXPIREAT', '{t}hash', FAR_FUTURE, 'FIELDS', '1', 'f'],
          ['EVALSHA', '0'.repeat(40), '1', '{t}'],
          script('not Lua'),
          script("error('failed')"),
        ];
        const { parts } = await client.reply(...multi(first, ...failing, AFTER));
        assert.equal(
          parts
            .slice(1)
            .map(({ kind }) => kind)
            .join(''),
          '------:',
        );
        assert.equal(await client.ask(['MGET', '{t}target', '{t}source']), '*[$"job" $null]');
      });

      test('commands that report statistics do not apply the earlier writes', async () => {
        const [client] = await startWithData(layout, runsLong);
        for (const report of [
          ['INFO', 'keyspace'],
          ['MEMORY', 'STATS'],
          ['TORC.EXPLAIN', '{t}target'],
        ]) {
          await assertDiscarded(client, multi(first, report, ['LRANGE', '{t}list', '0', '-1']), /reply exceeds/);
        }
        assert.match(await client.ask(scriptOf([BEFORE, ['INFO', 'keyspace']])), /db0:keys=6,/);
      });
    });
  }

  test(`${layout}: a transaction can run a script that it loads`, async () => {
    const [client] = await startWithData(layout);
    const sha = createHash('sha1').update('return 7').digest('hex');
    const reply = await client.ask(...multi(['SCRIPT', 'LOAD', 'return 7'], ['EVALSHA', sha, '1', '{t}']));
    assert.equal(reply, `*[$"${sha}" :"7"]`);
  });

  test(`${layout}: a transaction does not run after WATCH has exceeded its limit`, async () => {
    const [client] = await startWithData(layout);
    assert.match(await client.ask(['WATCH', ...times(65_537, (n) => `{t}${n}`)]), /too many watched keys/);
    await assertDiscarded(client, multi(BEFORE, AFTER), /previous errors/);
    assert.equal(await client.ask(...multi(AFTER)), '*[:"1"]');
  });
}

test('a transaction across slots sends nothing if one of its values is too long', async () => {
  const [client] = await startWithData('sharded');
  const value = KB.repeat(3);
  for (const key of ['a', 'b', 'c', 'd']) {
    for (const write of [
      ['SET', key],
      ['SETEX', key, '9'],
      ['MSET', key],
      ['MSETEX', '1', key],
    ]) {
      await assertDiscarded(client, multi(BEFORE, [...write, value], AFTER), /value too long/);
    }
  }
});

test('a split transaction that moves a value keeps its source if the target is rejected', async () => {
  const [client] = await startWithData('sharded');
  await client.reply(['TORC.LEVEL', 'WRITE', 'sloppy']);
  const targets = ['a', 'b', 'c', 'd'];
  const assertRejected = async (write: Words, error: RegExp): Promise<void> => {
    const { parts } = await client.reply(...multi(AFTER, write));
    assert.deepEqual(
      parts.map(({ text = '' }) => error.test(text)),
      [true, true],
    );
    assert.equal(await client.ask(['GET', '{t}source']), '$"job"');
  };
  // BLPOP lets three seconds pass, in which the leaders count their data and exchange the sizes.
  await client.reply(['CONFIG', 'SET', 'maxmemory', '1kb'], ['BLPOP', '{t}missing', '3']);
  for (const key of targets) await assertRejected(['SET', key, 'job'], /^OOM/);
  await client.reply(['CONFIG', 'SET', 'maxmemory', '0']);
  assert.equal(await client.ask(...multi(AFTER, ['SET', 'b', 'job'])), '*[:"1" +"OK"]');
});

test('a FLUSHDB that deletes too many keys discards its transaction', async () => {
  const [client] = await startWithData('standalone');
  await client.reply(...times(400, (n) => ['SET', `key${n}`, 'v']));
  await assertDiscarded(client, multi(['FLUSHDB'], BEFORE), /FLUSHDB may write/);
});
