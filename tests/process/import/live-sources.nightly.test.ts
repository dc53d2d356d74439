/** Runs `torc import` from other servers and from a cluster, and into a ring that loses a node meanwhile. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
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
import { TempSecretFiles } from '@torc/testkit/clients/acl-client';
import { TestCertificateAuthority, tlsPortOf } from '@torc/testkit/processes/certificates';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { findRedisServerOfVersion, RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { type ShellResult, TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { FEW_PARTITIONS, TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { followUnderWrites, SOURCE_FLAGS } from './follow-under-writes.ts';
import { assertSameDatabase, SourceWrites } from './source-writes.ts';

const LIMIT_MS = 120_000;
/** As `docs/using/moving-from-redis.md` lists them. */
const FOLLOWER_RIGHTS = '+psync +replconf +info +@read +@connection +@transaction +time'.split(' ');
const SERVERS = [
  findRedisServerOfVersion('redis-server', '6.2', 'TORC_REDIS_6'),
  findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8'),
  findRedisServerOfVersion('valkey-server', '9.1', 'TORC_VALKEY_9'),
];

describe('torc import', { timeout: 900_000, skip: redisServerMissing }, () => {
  const place = new TorcShellSandbox();
  let port = 0;
  let target: RawRespClient;
  before(async () => {
    port = await place.node();
    target = await RawRespClient.connect(port);
  });
  beforeEach(() => sendCommandOrFail(target, 'FLUSHALL'));
  after(async () => {
    target[Symbol.dispose]();
    await place.remove();
  });

  for (const { name, program, missing } of SERVERS) {
    test(`imports every data type from ${name}, and --follow then applies its later writes`, {
      skip: missing,
    }, async () => {
      await using redis = await RedisProcess.startProgram(program, ...SOURCE_FLAGS);
      using source = await RawRespClient.connect(redis.port);
      await writeEveryType(source);
      if (!name.endsWith('6.2')) await writeHashesWithFieldExpiries(source);
      const { code, err } = await place.sh(`torc import redis://127.0.0.1:${redis.port}`, port);
      assert.equal(code, 0, err);
      await assertSameDatabase(redis.port, port, 0);
      for (const client of [source, target]) await sendCommandOrFail(client, 'FLUSHALL');
      await followUnderWrites(place, redis.port, port);
    });
  }

  test('--follow matches the source even if keys expire in the target before their commands arrive', async () => {
    await using redis = await RedisProcess.start(...SOURCE_FLAGS, '--enable-debug-command', 'yes');
    using source = await RawRespClient.connect(redis.port);
    await sendCommandOrFail(source, 'DEBUG', 'SET-ACTIVE-EXPIRE', 0);
    const args = ['import', `redis://127.0.0.1:${redis.port}`, '--follow', '--port', String(port)];
    const importer = await place.start(/^following: the snapshot/m, ...args);
    const run = async (...lines: readonly string[]): Promise<void> => {
      for (const command of ['MULTI', ...lines.flatMap((line) => line.split('; ')), 'EXEC']) {
        await sendCommandOrFail(source, ...command.split(' '));
      }
    };
    const has = async (client: RawRespClient, key: string): Promise<boolean> =>
      (await sendCommandOrFail(client, 'EXISTS', key)) === 1;
    await run(
      'SET extended x; SET hits 1; RPUSH queue old; RPUSH a old; ZADD emptied 10 a',
      ...['extended', 'hits', 'queue', 'a', 'emptied'].map((key) => `PEXPIRE ${key} 2500`),
      'SET clock x PX 2600',
    );
    await until('the target has the expiries, or they have passed', LIMIT_MS, async () => {
      const hasExpiry = Number(await sendCommandOrFail(target, 'PTTL', 'emptied')) > 0;
      return hasExpiry || !(await has(source, 'clock'));
    });
    importer.child.kill('SIGSTOP');
    await run(
      `APPEND extended y; PEXPIREAT extended ${FAR_FUTURE_MS}; INCR hits`,
      'LPUSH queue new; RPOPLPUSH queue work',
      'LPUSH a new; LMOVE a moved RIGHT LEFT',
      'ZINCRBY emptied 1 a; ZREMRANGEBYSCORE emptied 10 20',
    );
    await until('the expiries pass', LIMIT_MS, async () => !(await has(source, 'clock')));
    importer.child.kill('SIGCONT');
    assert.equal(await importer.stop(), 0, importer.output);
    await assertSameDatabase(redis.port, port, 0);
  });

  test('--follow does not call a switch safe while a client only deletes keys', async () => {
    await using redis = await RedisProcess.start(...SOURCE_FLAGS);
    using source = await RawRespClient.connect(redis.port);
    await sendCommandOrFail(source, 'MSET', ...Array.from({ length: 5000 }, (_, at) => [at, at]).flat());
    const args = ['import', `redis://127.0.0.1:${redis.port}`, '--follow', '--port', String(port)];
    const importer = await place.start(/^safe to switch/m, ...args);
    let next = 0;
    await until('the import notices the deletions', 20_000, async () => {
      await sendCommandOrFail(source, 'DEL', next++);
      return /^no longer safe/m.test(importer.output);
    });
    assert.equal(await importer.stop(), 0, importer.output);
  });

  test('an interrupted import leaves no partial collection, and says how to import again', async () => {
    const part = { key: 'list', type: 'list', value: Array.from({ length: 1000 }, () => 'x'.repeat(100)), more: true };
    const lines = [{ key: 'whole', value: '' }, ...Array.from({ length: 80 }, () => part)];
    writeFileSync(join(place.folder, 'start.jsonl'), lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    const started = `until [ "$(redis-cli -p ${port} exists list)" = 1 ]; do sleep 0.05; done`;
    const input = '<(cat start.jsonl; until [ -e ended ]; do sleep 0.05; done)';
    const { text, err } = await place.sh(
      `torc import - < ${input} & ${started}; kill $!; wait $!; echo $?; touch ended`,
      port,
    );
    assert.equal(text, '1\n');
    assert.match(err, /^torc: interrupted while importing\ntorc: .* add --replace$/m);
    assert.deepEqual(await sendCommandOrFail(target, 'KEYS', '*'), [Buffer.from('whole')]);
  });

  test('a key with a million tiny elements is imported, verified and exported in a small heap', async () => {
    const value = Array.from({ length: 1000 }, (_, at) => String(at));
    const lineOf = (more: boolean): string => `${JSON.stringify({ key: 'huge', type: 'list', value, more })}\n`;
    writeFileSync(join(place.folder, 'huge.jsonl'), lineOf(true).repeat(999) + lineOf(false));
    const line =
      'torc import huge.jsonl --verify && torc export again.jsonl && torc import again.jsonl --verify --dry-run';
    const { code, err } = await place.sh(line, await place.node(), { NODE_OPTIONS: '--max-old-space-size=96' });
    assert.equal(code, 0, err);
  });

  test('--follow copies a TLS source into a ring with TLS and ACL users, which can then be exported', async () => {
    using authority = await TestCertificateAuthority.make();
    using secrets = new TempSecretFiles();
    const [node, client] = [await authority.node('server'), await authority.client('mover')];
    const tlsPort = await freePortRange(1);
    await using redis = await RedisProcess.start(...SOURCE_FLAGS, '--tls-port', String(tlsPort), ...node.flags);
    using source = await RawRespClient.connect(redis.port);
    await sendCommandOrFail(source, 'MSET', ...Array.from({ length: 500 }, (_, at) => [`key:${at}`, at]).flat());
    await sendCommandOrFail(source, 'ACL', 'SETUSER', 'reader', 'on', '>source-secret', '~*', ...FOLLOWER_RIGHTS);

    const users = 'user default on nopass ~* &* +@all\nuser mover on >target-secret ~* +@all -@admin\n';
    const flags = ['--aclfile', secrets.write('users.acl', users), '--tls-port', '0', ...node.flags];
    await using ring = await TorcRing.start({ flags });
    const login = ['--url', `rediss://mover@localhost:${tlsPortOf(ring.node(1))}`, '--tls-ca', authority.caFile];
    login.push('--tls-cert', client.certFile, '--tls-key', client.keyFile);
    login.push('--password-file', secrets.write('target', 'target-secret'));
    const url = `rediss://reader@localhost:${tlsPort}`;
    const password = ['--source-password-file', secrets.write('source', 'source-secret')];
    const ca = ['--source-tls-ca', authority.caFile];
    for (const [words, advice] of [
      [[url.replace('rediss', 'redis')], /use rediss:/],
      [[url], /--source-tls-ca/],
      [[url, ...ca], /--source-tls-cert/],
      [[url.replace(String(tlsPort), String(redis.port)), ...ca], /use redis:/],
    ] as const) {
      const { code, err } = await place.sh(['torc import', ...words, ...password, ...login].join(' '));
      assert.equal(code, 2, err);
      assert.match(err, advice);
    }

    const certificate = [...ca, '--source-tls-cert', client.certFile, '--source-tls-key', client.keyFile];
    const args = ['import', url, '--follow', '--verify', ...password, ...certificate, ...login];
    const importer = await place.start(/^following: the snapshot/m, ...args);
    await new SourceWrites(1).send(source, 500);
    assert.equal(await importer.stop(), 0, importer.output);
    await assertSameDatabase(redis.port, ring.node(2).port, 0);
    const back = `torc export back.jsonl ${login.join(' ')} && torc import back.jsonl --verify --dry-run ${login.join(' ')}`;
    const { code, text, err } = await place.sh(back);
    assert.equal(code, 0, err);
    assert.match(text, /^Exported (\d+) keys .*\nverified \1 keys/);
  });

  test("--follow fails if the source's replication backlog overflows during a disconnection", async () => {
    await using redis = await RedisProcess.start('--repl-diskless-sync-delay', '0', '--repl-backlog-size', '16kb');
    using source = await RawRespClient.connect(redis.port);
    const args = ['import', `redis://127.0.0.1:${redis.port}`, '--follow', '--port', String(port)];
    const importer = await place.start(/^following: the snapshot/m, ...args);
    importer.child.kill('SIGSTOP');
    await sendCommandOrFail(source, 'CLIENT', 'KILL', 'TYPE', 'replica');
    for (let count = 0; count < 100; count += 1) await sendCommandOrFail(source, 'SET', 'a', 'x'.repeat(10_000));
    importer.child.kill('SIGCONT');
    assert.equal(await importer.ended, 1);
    assert.match(importer.output, /no longer has the changes.*repl-backlog-size/);
  });

  test('reads all masters of a cluster', async () => {
    const busPort = await freePortRange(2);
    const start = (at: number): Promise<RedisProcess> =>
      RedisProcess.start(...SOURCE_FLAGS, '--cluster-enabled', 'yes', '--cluster-port', String(busPort + at));
    await using first = await start(0);
    await using second = await start(1);
    using one = await RawRespClient.connect(first.port);
    using two = await RawRespClient.connect(second.port);
    await sendCommandOrFail(one, 'CLUSTER', 'ADDSLOTSRANGE', 0, 8191);
    await sendCommandOrFail(two, 'CLUSTER', 'ADDSLOTSRANGE', 8192, 16_383);
    await sendCommandOrFail(one, 'CLUSTER', 'MEET', '127.0.0.1', second.port, busPort + 1);
    for (const client of [one, two]) {
      const isUp = async (): Promise<boolean> =>
        replyToText(await sendCommandOrFail(client, 'CLUSTER', 'INFO')).includes('state:ok');
      await until('the cluster is up', LIMIT_MS, isUp);
      const rights = '+psync +replconf +info +ping +cluster|slots +cluster|nodes'.split(' ');
      await sendCommandOrFail(client, 'ACL', 'SETUSER', 'mover', 'on', '>secret', ...rights);
      // Each master accepts its own keys, and redirects the others.
      await Promise.all(Array.from({ length: 500 }, (_, at) => client.command('SET', `key:${at}`, String(at))));
    }
    const command = `TORC_SOURCE_PASSWORD=secret torc import redis://mover@127.0.0.1:${first.port}`;
    const { code, text, err } = await place.sh(`${command} --verify`, port);
    assert.equal(code, 0, err);
    assert.match(text, /^imported 500 keys .*\nverified 500 keys/m);
    const scanned = await place.sh(`torc import redis://127.0.0.1:${first.port} --scan --verify --dry-run`, port);
    assert.match(scanned.text, /^verified 500 keys: no differences/m, scanned.err);
    assert.match((await place.sh(`${command} --follow`, port)).err, /--follow needs a single server/);
    await sendCommandOrFail(
      one,
      'CLUSTER',
      'SETSLOT',
      5,
      'MIGRATING',
      replyToText(await sendCommandOrFail(two, 'CLUSTER', 'MYID')),
    );
    assert.match((await place.sh(`${command} --replace`, port)).err, /is moving slots/);
  });

  test('a TLS cluster is checked against the name in the URL, or against --source-tls-servername', async () => {
    using authority = await TestCertificateAuthority.make();
    const { flags } = await authority.node('server', { hosts: ['localhost'] });
    const tlsPort = await freePortRange(2);
    const tls = ['--tls-port', String(tlsPort), '--tls-cluster', 'yes', '--tls-auth-clients', 'no', ...flags];
    const cluster = [
      '--cluster-enabled',
      'yes',
      '--cluster-port',
      String(tlsPort + 1),
      '--cluster-announce-ip',
      '127.0.0.1',
    ];
    await using redis = await RedisProcess.start(...SOURCE_FLAGS, ...tls, ...cluster);
    using source = await RawRespClient.connect(redis.port);
    await sendCommandOrFail(source, 'CLUSTER', 'ADDSLOTSRANGE', 0, 16_383);
    await until('the cluster is up', LIMIT_MS, async () => (await source.command('SET', 'a', '1')) === 'OK');
    const run = (host: string, more = ''): Promise<ShellResult> =>
      place.sh(`torc import rediss://${host}:${tlsPort} --source-tls-ca ${authority.caFile} --dry-run ${more}`);
    const [byName, byAddress] = [await run('localhost'), await run('127.0.0.1')];
    assert.match(byName.text, /^would import 1 key/m, byName.err);
    assert.match(byAddress.err, /does not match.*--source-tls-servername/);
    assert.match((await run('127.0.0.1', '--source-tls-servername localhost')).text, /^would import 1 key/m);
  });

  describe('into a ring whose database 0 is sharded', () => {
    let ring: TorcRing;
    before(async () => (ring = await TorcRing.start({ flags: ['--unsharded', '1-15', ...FEW_PARTITIONS] })));
    beforeEach(async () => {
      for (const node of ring.nodes) if (!node.isRunning) await node.restart();
      await waitUntilReplicasCaughtUp(ring.nodes);
      using client = await RawRespClient.connect(ring.node(1).port);
      await sendCommandOrFail(client, 'FLUSHALL');
    });
    after(() => ring[Symbol.asyncDispose]());

    test('--replace renames its temporary keys within their slots in a sharded database', async () => {
      const value = Array.from({ length: 1500 }, (_, at) => String(at));
      const lines = ['plain', '{}', 'a{b', 'a{b}c', 'a}{'].map(
        (key) => `${JSON.stringify({ key, type: 'list', value })}\n`,
      );
      writeFileSync(join(place.folder, 'lists.jsonl'), lines.join(''));
      const { code, text, err } = await place.sh('torc import lists.jsonl --replace --verify', ring.node(1).port);
      assert.equal(code, 0, err);
      assert.match(text, /^verified 5 keys/m);
    });

    test('--follow keeps the order of commands whose keys have different leaders', async () => {
      await using redis = await RedisProcess.start(...SOURCE_FLAGS);
      using source = await RawRespClient.connect(redis.port);
      const args = ['import', `redis://127.0.0.1:${redis.port}`, '--follow', '--port', String(ring.node(1).port)];
      const importer = await place.start(/^following: the snapshot is loaded/m, ...args);
      const commands = Array.from({ length: 50 }, (_, n) => [
        ['SET', `from:${n}`, '10'],
        ['RENAME', `from:${n}`, `to:${n}`],
        ['INCR', `to:${n}`],
      ]);
      await Promise.all(commands.flat().map((words) => source.command(...words)));
      assert.equal(await importer.stop(), 0, importer.output);
      await assertSameDatabase(redis.port, ring.node(1).port, 0);
    });

    test('--follow makes a ring equal to the source, although a node is killed', async () => {
      await using redis = await RedisProcess.start(...SOURCE_FLAGS);
      await followUnderWrites(place, redis.port, ring.node(1).port, async () => {
        await ring.node(2).kill();
        await ring.waitForFailover();
      });
    });

    test('writes each list and stream element exactly once, although the target node is killed midway', async () => {
      const value = Array.from({ length: 3000 }, (_, at) => String(at));
      const entries = value.map((n) => ({ id: `1-${n}`, fields: { n } }));
      const records = Array.from({ length: 60 }, (_, at) => [
        { key: `list:${at}`, type: 'list', value },
        { key: `stream:${at}`, type: 'stream', value: entries },
        ...value.slice(0, 300).map((n) => ({ key: `${at}:${n}`, value: n })),
      ]).flat();
      writeFileSync(join(place.folder, 'keys.jsonl'), records.map((record) => JSON.stringify(record)).join('\n'));
      using survivor = await RawRespClient.connect(ring.node(2).port);
      const importing = place.sh('torc import keys.jsonl --verify', ring.node(1).port);
      await until(
        'the import is under way',
        LIMIT_MS,
        async () => (await sendCommandOrFail(survivor, 'EXISTS', 'list:3')) === 1,
      );
      await ring.node(1).kill();
      const { code, text, err } = await importing;
      assert.equal(code, 0, err);
      assert.match(text, /^verified 18,120 keys/m);
    });
  });
});
