/** `torc start` as a replacement for redis-server: as a daemon, on Redis's directory, and with its TLS directives. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { after, test } from 'node:test';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { redisCliOutput } from '@torc/testkit/clients/redis-cli';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { findRedisServerOfVersion, RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { until } from '@torc/testkit/until';

const place = new TorcShellSandbox();
after(() => place.remove());

const at = (name: string): string => join(place.folder, name);
const READY = /^torc ready/m;
const REDIS_6 = findRedisServerOfVersion('redis-server', '6.2', 'TORC_REDIS_6');

test('a daemon keeps its pid file and its log, through SIGHUP, a failed second start and a rotation', async (context) => {
  const port = await freePortRange(1);
  const conf = `port ${port}\nbind 127.0.0.1\ndaemonize yes\ndir daemon\npidfile ../torc.pid\nlogfile ../torc.log\n`;
  writeFileSync(at('daemon.conf'), conf);
  const started = await place.sh('torc start daemon.conf --slowlog-max-len 7', port);
  assert.equal(started.code, 0, started.err);
  const pid = Number(/^torc daemon pid=(\d+)$/m.exec(started.text)?.[1]);
  context.after(() => existsSync(at('torc.pid')) && process.kill(pid, 'SIGKILL'));
  process.kill(pid, 'SIGHUP');
  assert.equal(await redisCliOutput(port, 'config', 'get', 'slowlog-max-len'), 'slowlog-max-len\n7');
  assert.match(started.err, /^warning: dir \S+ does not exist/m);

  const second = await place.sh('torc start daemon.conf', port);
  assert.equal(second.code, 1);
  assert.match(second.err, /is in use by process/);
  assert.equal(readFileSync(at('torc.pid'), 'utf8'), `${pid}\n`);

  renameSync(at('torc.log'), at('torc.log.1'));
  process.kill(pid, 'SIGTERM');
  await until('the pid file is removed', 60_000, () => !existsSync(at('torc.pid')));
  assert.match(readFileSync(at('torc.log.1'), 'utf8'), /"event":"ready"/);
  assert.match(readFileSync(at('torc.log'), 'utf8'), /"event":"stopped"/);
});

test('a node does not start if it would lose its log or its configuration', async () => {
  const log = await place.sh('torc start --logfile missing/torc.log');
  assert.deepEqual([log.code, /logfile cannot be written: ENOENT/.test(log.err)], [2, true], log.err);
  const piped = await place.sh('echo daemonize yes | torc start /dev/stdin');
  assert.deepEqual([piped.code, /daemonize cannot read \/dev\/stdin again/.test(piped.err)], [2, true], piped.err);
});

test("in Redis's directory, the node names the steps that keep the data, and deletes no file of others", {
  skip: redisServerMissing,
}, async () => {
  await using redis = await RedisProcess.start();
  await redisCliOutput(redis.port, 'set', 'kept', 'yes');
  await redisCliOutput(redis.port, 'save');
  cpSync(redis.folder, at('volume'), { recursive: true });
  writeFileSync(at('volume/notes.tmp'), 'mine');
  const port = await freePortRange(1);
  const flags = ['--dir', 'volume', '--port', String(port)];
  const refused = await place.sh(`torc start ${flags.join(' ')}`);
  assert.equal(refused.code, 2);
  const [, command = ''] = /--ignore-redis-files.* run: (torc import .*)$/m.exec(refused.err) ?? [];

  const first = await place.start(READY, 'start', ...flags, '--ignore-redis-files');
  const imported = await place.sh(command);
  assert.equal(imported.code, 0, imported.err);
  await first.stop();

  const second = await place.start(READY, 'start', ...flags);
  await second.waitForOutput(/"event":"redis-files-ignored".*torc import \S+dump\.rdb/);
  assert.equal(await redisCliOutput(port, 'get', 'kept'), 'yes');
  assert.equal(readFileSync(at('volume/notes.tmp'), 'utf8'), 'mine');
});

for (const [name, program, skip] of [
  ['appendonly.aof', REDIS_6.program, REDIS_6.missing],
  ['appendonlydir', 'redis-server', redisServerMissing],
] as const) {
  test(`the suggested command imports ${name} rather than an older snapshot`, { skip }, async () => {
    await using redis = await RedisProcess.startProgram(program, '--appendonly', 'yes', '--appendfsync', 'always');
    await redisCliOutput(redis.port, 'set', 'count', '1');
    await redisCliOutput(redis.port, 'save');
    await redisCliOutput(redis.port, 'incr', 'count');
    cpSync(redis.folder, at(`with-${name}`), { recursive: true });
    const port = await freePortRange(1);
    const flags = ['--dir', `with-${name}`, '--port', String(port), '--appendonly', 'yes', '--ignore-redis-files'];
    const node = await place.start(READY, 'start', ...flags);
    const suggestion = /"command":"(torc import [^"]*)"/;
    await node.waitForOutput(suggestion);
    const imported = await place.sh(suggestion.exec(node.output)?.[1] ?? '');
    assert.equal(imported.code, 0, imported.err);
    assert.equal(await redisCliOutput(port, 'get', 'count'), '2');
    await node.stop();
  });
}

test('a password in a flag is required, and disappears from the process list', async () => {
  const flags = ['--port', '0', '--data', 'secured', '--requirepass', 'sesame', '--user', 'app', 'on', '>a b', '+ping'];
  const node = await place.start(READY, 'start', ...flags);
  const port = Number(/^torc ready resp=\S+:(\d+)/m.exec(node.output)?.[1]);
  assert.match(await redisCliOutput(port, 'ping'), /^NOAUTH/);
  assert.equal(await redisCliOutput(port, 'auth', 'sesame'), 'OK');
  assert.equal(await redisCliOutput(port, 'auth', 'app', 'a b'), 'OK');
  if (process.platform === 'linux')
    assert.equal(readFileSync(`/proc/${node.child.pid}/cmdline`, 'latin1').replaceAll('\0', ''), 'torc start');
  assert.doesNotMatch(node.output, /sesame/);
});

test('a disabled command is unknown to every user, in transactions and scripts, and on every port', async () => {
  const httpPort = await freePortRange(2);
  writeFileSync(at('disabled.conf'), 'bind 127.0.0.1\nrename-command FLUSHALL ""\nrename-command ROLE ""\n');
  const port = await place.node('disabled.conf', '--http-port', `${httpPort}`, '--sentinel-port', `${httpPort + 1}`);
  using client = await RawRespClient.connect(port);
  for (const [line, reply] of [
    ['SET kept yes', /OK/],
    ['ACL SETUSER default +@all +flushall', /OK/],
    ['flushAll', /ERR unknown command 'flushAll'/],
    ["EVAL redis.call('flushall') 0", /Unknown Redis command/],
    ['COMMAND INFO flushall', /^\[null\]$/],
    ['MULTI', /OK/],
    ['FLUSHALL', /ERR unknown command/],
    ['EXEC', /EXECABORT/],
  ] as const) {
    assert.match(JSON.stringify(await client.command(...line.split(' '))), reply);
  }
  assert.match(await redisCliOutput(httpPort + 1, 'role'), /^ERR unknown command/);
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '["FLUSHALL"]' };
  assert.match(await (await fetch(`http://127.0.0.1:${httpPort}/`, request)).text(), /unknown command/);
  assert.equal(await redisCliOutput(port, 'get', 'kept'), 'yes');
});

test('removing the last user line deletes that user', async () => {
  for (const [lines, reply] of [
    ['user app on >sesame', /^OK/],
    ['', /^WRONGPASS/],
  ] as const) {
    writeFileSync(at('users.conf'), `bind 127.0.0.1\ndir revoked\nrequirepass other\n${lines}\n`);
    const node = await place.start(READY, 'start', 'users.conf', '--port', '0');
    const port = Number(/^torc ready resp=\S+:(\d+)/m.exec(node.output)?.[1]);
    assert.match(await redisCliOutput(port, 'auth', 'app', 'sesame'), reply);
    await node.stop();
  }
});

test('the TLS directives restrict versions and ciphers, with paths relative to dir', async () => {
  mkdirSync(at('tls'));
  assert.equal((await place.sh('cd tls && torc cert init && torc cert node n1 --host localhost')).code, 0);
  const ca = readFileSync(at('tls/certs/ca.crt'));
  const common = `port 0\nbind 127.0.0.1\ndir tls\ntls-cert-file certs/n1.crt\ntls-key-file certs/n1.key
    tls-ca-cert-file certs/ca.crt\ntls-auth-clients no\ntls-replication yes`;
  const cipherAt = async (port: number, options: ConnectionOptions): Promise<string> => {
    using client = await RawRespClient.connectTls(port, { ca, servername: 'localhost', ...options });
    assert.equal(await client.command('PING'), 'PONG');
    return (client.socket as TLSSocket).getCipher().name;
  };
  for (const [lines, cipher, refused] of [
    ['tls-protocols TLSv1.3\ntls-ciphersuites', 'TLS_CHACHA20_POLY1305_SHA256', { maxVersion: 'TLSv1.2' }],
    ['tls-protocols "TLSv1.1 TLSv1.2"\ntls-ciphers', 'ECDHE-ECDSA-CHACHA20-POLY1305', { minVersion: 'TLSv1.3' }],
  ] as const) {
    const port = await freePortRange(1);
    writeFileSync(at('tls.conf'), `${common}\ntls-port ${port}\n${lines} ${cipher}\n`);
    const node = await place.start(READY, 'start', 'tls.conf');
    assert.equal(await cipherAt(port, {}), cipher);
    await assert.rejects(cipherAt(port, refused), /protocol version|ECONNRESET|disconnected/);
    await node.stop();
  }
});

test('--print-config converts a redis.conf into an equivalent TOML file', async () => {
  writeFileSync(at('convert.conf'), 'bind 127.0.0.1 -::1\nmaxclients 5\nloglevel warning\nsave 60 1\ntimeout 9\n');
  const first = await place.sh('torc start convert.conf --print-config --config-check | tee torc.toml');
  assert.match(first.text, /^max-connections = 5 +# convert\.conf, line 2$/m);
  assert.match(first.text, /^# Ignored: save\. Reason: /m);
  const second = await place.sh('torc start --config torc.toml --print-config');
  const values = (text: string): string[] => text.match(/^[\w-]+ = [^#]*[^#\s]/gm) ?? [];
  assert.deepEqual(values(second.text), values(first.text));
});
