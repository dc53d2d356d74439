/** A node on a Unix socket, with real clients. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { Redis } from 'ioredis';
import { redisCliMissing } from '@torc/testkit/clients/redis-cli';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

const place = new TorcShellSandbox();
after(() => place.remove());

const READY = /^torc ready/m;
const skip = redisCliMissing;

async function cli(socket: string, command: string): Promise<string> {
  return (await place.sh(`redis-cli -s ${socket} ${command}`)).text.trim();
}

test('with --port 0, clients use only the socket, which has its permissions and is removed at the end', {
  skip,
}, async () => {
  const path = join(place.folder, 'only.sock');
  const flags = ['--data', 'only', '--port', '0', '--unixsocket', path, '--unixsocketperm', '660'];
  const node = await place.start(READY, 'start', ...flags);
  assert.ok(node.output.includes(`torc ready resp=${path}\n`), node.output);
  assert.equal(statSync(path).mode & 0o777, 0o660);
  assert.equal(await cli(path, "config get 'unixsocket*'"), `unixsocket\n${path}\nunixsocketperm\n660`);
  assert.match(await cli(path, 'info server'), /^tcp_port:0\r$/m);
  const line = await cli(path, 'client list');
  assert.ok(line.includes(` addr=${path}:0 laddr=${path}:0 `) && line.includes(' flags=U '), line);

  const redis = new Redis(path);
  const monitor = await redis.monitor();
  const shown = once(monitor, 'monitor');
  const value = 'x'.repeat(900_000);
  await redis.set('a', value);
  assert.equal((await shown)[2], `unix:${path}`);
  assert.deepEqual(await Promise.all([redis.get('a'), redis.get('a')]), [value, value]);
  for (const client of [redis, monitor]) client.disconnect();
  assert.equal(await node.stop(), 0);
  assert.ok(!existsSync(path));
});

test('a stale socket is replaced, but neither a socket in use nor another file', { skip }, async () => {
  const flags = (data: string, socket: string): string[] => ['--data', data, '--port', '0', '--unixsocket', socket];
  const killed = await place.start(READY, 'start', ...flags('stale', 'stale.sock'));
  killed.child.kill('SIGKILL');
  await killed.ended;
  assert.ok(existsSync(join(place.folder, 'stale.sock')));
  await place.start(READY, 'start', ...flags('stale', 'stale.sock'));
  writeFileSync(join(place.folder, 'notes'), 'mine');
  for (const [socket, problem] of [
    ['stale.sock', /another process listens on it/],
    ['notes', /a file that is not a socket has this name/],
    ['missing/a.sock', /create the directory missing first/],
  ] as const) {
    const { code, err } = await place.sh(`torc start ${flags('other', socket).join(' ')}`);
    assert.equal(code, 1, err);
    assert.match(err, problem);
  }
  assert.equal(await cli('stale.sock', 'ping'), 'PONG');
  assert.equal(readFileSync(join(place.folder, 'notes'), 'utf8'), 'mine');
});

test('a member forwards the commands from its socket, even with --redirect moved', { skip }, async () => {
  await using ring = await TorcRing.start({
    nodes: 4,
    flags: ['--partitions', '8', '--redirect', 'moved', '--memory', '32mb'],
    flagsOf: ({ name }) => ['--unixsocket', join(place.folder, `${name}.sock`)],
  });
  const { port } = ring.node(1);
  const writes = 'for i in $(seq 50); do echo set k$i v; done | redis-cli';
  assert.match((await place.sh(`${writes} -p ${port}`)).text, /MOVED/);
  assert.equal((await place.sh(`${writes} -s n1.sock`)).text, 'OK\n'.repeat(50));
  assert.match(await cli('n1.sock', 'cluster slots'), new RegExp(`^127\\.0\\.0\\.1\n${ring.node(2).port}$`, 'm'));
});
