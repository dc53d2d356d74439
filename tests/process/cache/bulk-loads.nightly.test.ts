/** Imports and restores into a node and a ring whose budgets are too small, and then follows the printed advice. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { sendCommandOrFail } from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { arrayOf, sendCommands } from '@torc/testkit/clients/store-contents';
import { SOURCE_FLAGS } from '../import/follow-under-writes.ts';

/** The sets take less than 1 MiB in Redis, and about 2 MiB in Torc. */
const SET_COUNT = 2000;
const SETS = arrayOf(SET_COUNT, (index) => ['SADD', `set:${index}`, ...arrayOf(100, String)]);
const EVICTED = /has evicted [\d,]+ keys; the data need a budget of about 3mb/;

/** Runs commands in database 1, which all loads use, and returns the last reply. */
async function run(port: number, ...commands: readonly string[]): Promise<string> {
  using client = await RawRespClient.connect(port);
  let reply = await sendCommandOrFail(client, 'SELECT', 1);
  for (const command of commands) reply = await sendCommandOrFail(client, ...command.split(' '));
  return typeof reply === 'number' ? String(reply) : replyToText(reply);
}

function reset(port: number, size: string, policy: string): Promise<string> {
  return run(port, 'FLUSHALL', 'TORC.DB UNCACHE 1', `CONFIG SET maxmemory ${size} maxmemory-policy ${policy}`);
}

describe('bulk loads into a budget', { timeout: 480_000, skip: redisServerMissing }, () => {
  const place = new TorcShellSandbox();
  let redis: RedisProcess;
  let port = 0;
  let importLine = '';
  /** Returns the standard error. */
  const exitsWith = async (code: number, line: string, to = port): Promise<string> => {
    const result = await place.sh(line, to);
    assert.equal(result.code, code, result.text + result.err);
    return result.err;
  };
  const saveLines = (name: string, records: readonly object[]): void =>
    writeFileSync(join(place.folder, name), records.map((one) => `${JSON.stringify({ db: 1, ...one })}\n`).join(''));

  before(async () => {
    redis = await RedisProcess.start(...SOURCE_FLAGS);
    port = await place.node();
    for (const to of [redis.port, port]) await sendCommands(to, ['SELECT', '1'], ...SETS);
    await run(redis.port, 'SAVE');
    await exitsWith(0, 'torc backup create backups');
    importLine = `torc import ${join(redis.folder, 'dump.rdb')}`;
  });
  after(() => Promise.all([redis[Symbol.asyncDispose](), place.remove()]));

  test('an import whose keys are evicted fails, as does its dry run, and names a budget that holds them', async () => {
    await reset(port, '1mb', 'allkeys-lru');
    assert.match(await exitsWith(1, `${importLine} --dry-run`), /would not fit; .* CONFIG SET maxmemory 3mb/);
    const err = await exitsWith(1, importLine);
    assert.match(err, EVICTED);
    assert.match(err, /to import again, empty its databases/);
    const missing = SET_COUNT - Number(await run(port, 'DBSIZE'));
    assert.ok(err.includes(`evicted ${missing.toLocaleString('en')} keys`), err);
    await run(port, 'CONFIG SET maxmemory 3mb', 'FLUSHALL');
    assert.doesNotMatch(await exitsWith(0, `${importLine} --verify`), /note:/);
  });

  test('an import into a full cache succeeds if only older keys are evicted', async () => {
    await reset(port, '1mb', 'volatile-lru');
    const value = 'x'.repeat(1000);
    await sendCommands(port, ['SELECT', '1'], ...arrayOf(950, (index) => ['SETEX', `old:${index}`, '9999', value]));
    saveLines(
      'new.jsonl',
      arrayOf(200, (index) => ({ key: `new:${index}`, value })),
    );
    assert.match(await exitsWith(0, 'torc import new.jsonl --replace --verify'), /evicted \d+ other keys/);
  });

  test('after OOM, an import from a pipe measures the rest of its input', async () => {
    await reset(port, '1mb', 'noeviction');
    const items = arrayOf(300, (index) => String(index).padEnd(100, '-'));
    saveLines(
      'large.jsonl',
      arrayOf(300, (index) => ({ key: `list:${index}`, type: 'list', value: items })),
    );
    const err = await exitsWith(1, 'cat large.jsonl | torc import -');
    assert.match(err, /rejects writes with OOM.* CONFIG SET maxmemory 14mb/);
  });

  test('--follow ends when later changes cause evictions', async () => {
    await reset(port, '1mb', 'allkeys-random');
    await using source = await RedisProcess.start(...SOURCE_FLAGS);
    const args = ['import', `redis://127.0.0.1:${source.port}`, '--follow', '--port', String(port)];
    const importer = await place.start(/the snapshot is loaded/, ...args);
    await sendCommands(source.port, ...SETS);
    await importer.waitForOutput(/^torc: the target has evicted .* CONFIG SET maxmemory [23]mb/m);
    assert.equal(await importer.ended, 1);
  });

  test("a restore obeys its database's own budget, and can be resumed in a larger one", async () => {
    await reset(port, '1', 'noeviction');
    await sendCommands(port, ['SET', 'fills maxmemory', '']);
    await run(port, 'TORC.DB CACHE 1 1mb noeviction');
    const restoreLine = 'torc backup restore backups --resume';
    const err = await exitsWith(1, restoreLine);
    assert.match(err, /rejects writes with OOM.* torc db cache 1 --max 3mb --policy noeviction\n/);
    await run(port, 'TORC.DB CACHE 1 3mb noeviction');
    await exitsWith(0, restoreLine);
    assert.equal(await run(port, 'DBSIZE'), String(SET_COUNT));
  });

  test('on a ring, an import and a restore count the evictions of all leaders', async () => {
    await using nodes = await TorcRing.start({ layout: 'sharded', flags: ['--partitions', '8'] });
    const ring = nodes.node(1).port;
    for (const line of [`torc import redis://127.0.0.1:${redis.port}`, 'torc backup restore backups --replace']) {
      await run(ring, 'FLUSHALL', 'TORC.DB CACHE 1 1900kb allkeys-lfu');
      assert.match(await exitsWith(1, line, ring), EVICTED);
    }
    await run(ring, 'TORC.DB CACHE 1 3mb allkeys-lfu');
    assert.doesNotMatch(await exitsWith(0, 'torc backup restore backups --resume', ring), /note:/);
    await exitsWith(0, `${importLine} --verify --dry-run`, ring);
  });
});
