/** Compares the replies of a ring with those of a real Sentinel, and tests the Sentinel port, logins and TLS. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TempSecretFiles } from '@torc/testkit/clients/acl-client';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { freePorts, freePortRange } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing, type Founder } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { RespConnection } from '../../support/differential/pair.ts';
import { formatReplyAsOneLine } from '@torc/testkit/clients/reply-tree';

const LIMIT_MS = 120_000;

interface Ports {
  readonly client: number;
  readonly sentinel: number;
  readonly tls: number;
}

/** Starts one node or a ring, in which every Sentinel port is at the same distance from its client port. */
async function startNodes(
  stack: AsyncDisposableStack,
  count: number,
  flagsOf: (name: string, ports: Ports) => Promise<readonly string[]>,
): Promise<Ports[]> {
  const spare = await freePortRange(2 * count);
  const all: Ports[] = [];
  const ownFlagsOf = async ({ number, name, port }: Omit<Founder, 'peerPort'>): Promise<string[]> => {
    const ports = { client: port, sentinel: spare + number - 1, tls: spare + count + number - 1 };
    all[number - 1] = ports;
    return ['--sentinel-port', String(ports.sentinel), ...(await flagsOf(name, ports))];
  };
  if (count > 1) stack.use(await TorcRing.start({ nodes: count, flagsOf: ownFlagsOf }));
  else {
    const port = await freePortRange(1);
    stack.use(await TorcProcess.start('--port', String(port), ...(await ownFlagsOf({ number: 1, name: 'n1', port }))));
  }
  return all;
}

/** Starts a master, a replica and two Sentinels, and returns the port of a Sentinel that knows them all. */
async function startRedis(stack: AsyncDisposableStack): Promise<number> {
  const files = stack.use(new TempSecretFiles());
  const master = stack.use(await RedisProcess.start('--repl-diskless-sync-delay', '0'));
  stack.use(await RedisProcess.start('--replicaof', '127.0.0.1', String(master.port)));
  await until('the replica is connected', LIMIT_MS, async () => {
    return (await repliesOf(master.port, 'INFO replication')).join().includes('state=online');
  });
  const ports = await freePorts(2);
  for (const port of ports) {
    const config = `port ${port}\nbind 127.0.0.1\nsentinel monitor cache 127.0.0.1 ${master.port} 2\n`;
    const child = spawn('redis-server', [files.write(`${port}.conf`, config), '--sentinel'], { stdio: 'ignore' });
    stack.defer(() => void child.kill('SIGKILL'));
  }
  const [port = 0] = ports;
  await until('the Sentinel knows the others', LIMIT_MS, async () => {
    const asked = ['INFO sentinel', 'SENTINEL replicas cache', 'SENTINEL sentinels cache'];
    const text = (await repliesOf(port, ...asked).catch(() => [])).join();
    return /slaves=1,sentinels=2.*"ok"/s.test(text) && !text.includes('disconnected');
  });
  return port;
}

async function repliesOf(port: number, ...commands: readonly string[]): Promise<string[]> {
  const connection = await RespConnection.open(port);
  const replies = await connection.send(commands.map((command) => command.split(' ')));
  connection.socket.destroy();
  return replies.map(formatReplyAsOneLine);
}

/** Hides ids, versions, ports and other numbers. Types, field names and their order remain. */
function masked(reply: string): string {
  return reply.replaceAll(/[\da-f]{40}/g, 'ID').replaceAll(/\d+/g, 'N');
}

const QUERIES = [
  ...['get-master-addr-by-name', 'master', 'replicas', 'slaves', 'sentinels', 'ckquorum'].flatMap((subcommand) =>
    ['', ' cache', ' CACHE', ' cache2', ' cache x'].map((name) => `SENTINEL ${subcommand}${name}`),
  ),
  'SENTINEL',
  'SENTINEL masters',
  'SENTINEL myid',
  'SENTINEL nope',
  'PING',
];

test('replies have the form of a real Sentinel', { skip: skipUnlessTorc || redisServerMissing }, async () => {
  await using stack = new AsyncDisposableStack();
  const [redis, [n1, n2]] = await Promise.all([
    startRedis(stack),
    startNodes(stack, 2, () => Promise.resolve(['--sentinel-name', 'cache'])),
  ]);
  assert.ok(n1 !== undefined && n2 !== undefined);
  for (const hello of ['HELLO 2', 'HELLO 3']) {
    const asked = [hello, 'ROLE', 'GET key', ...QUERIES];
    const expected = (await repliesOf(redis, ...asked)).map(masked);
    assert.deepEqual((await repliesOf(n1.sentinel, ...asked)).map(masked), expected);
    assert.deepEqual((await repliesOf(n1.client, ...asked)).map(masked).slice(3), expected.slice(3));
  }
  const [info = '', others = ''] = await repliesOf(n1.sentinel, 'INFO', 'SENTINEL sentinels cache');
  assert.match(info, /redis_mode:sentinel.*master0:name=cache,status=ok,address=127.0.0.1:\d+,slaves=1,sentinels=2/s);
  assert.match(others, new RegExp(`"${n2.sentinel}"`));
  assert.match((await repliesOf(n1.client, 'SENTINEL sentinels cache')).join(), new RegExp(`"${n2.client}"`));
});

describe('with a password and TLS', { skip: skipUnlessTorc }, () => {
  for (const count of [1, 2]) {
    test(`with ${count} node(s), SENTINEL needs AUTH, and gives TLS ports only to TLS clients`, async () => {
      await using stack = new AsyncDisposableStack();
      const authority = stack.use(await TestCertificateAuthority.make());
      const password = stack.use(new TempSecretFiles()).write('password', 'secret');
      const nodes = await startNodes(stack, count, async (name, { tls }) => {
        const { flags } = await authority.node(name);
        return [...flags, '--tls-port', String(tls), '--tls-auth-clients', 'no', '--requirepass-file', password];
      });
      const ca = readFileSync(`${authority.folder}/ca.crt`);
      for (const kind of ['client', 'tls', 'sentinel'] as const) {
        const port = nodes[0]?.[kind] ?? 0;
        using client = await (kind === 'client' ? RawRespClient.connect(port) : RawRespClient.connectTls(port, { ca }));
        const ask = (): Promise<unknown> => client.command('SENTINEL', 'get-master-addr-by-name', 'mymaster');
        assert.match(((await ask()) as Error).message, /^NOAUTH/);
        await client.command('AUTH', 'secret');
        const addresses = nodes.map((ports) => `127.0.0.1,${kind === 'client' ? ports.client : ports.tls}`);
        const named = ((await ask()) as Buffer[]).join();
        assert.ok(addresses.includes(named), `the ${kind} port names ${named}`);
      }
    });
  }
});

test('startup fails if the Sentinel port is in use', { skip: skipUnlessTorc }, async () => {
  await using other = await TorcProcess.start();
  await assert.rejects(TorcProcess.start('--sentinel-port', String(other.port)), /choose another with --sentinel-port/);
});
