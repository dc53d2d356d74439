/** With `--cluster-enabled no`, a node looks like a single Redis server, and Torc's own tools keep working. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TempSecretFiles } from '@torc/testkit/clients/acl-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { torcArgs } from '@torc/testkit/processes/torc-command';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { RespConnection } from '../../support/differential/pair.ts';
import { formatReplyAsOneLine } from '@torc/testkit/clients/reply-tree';
import { installPrograms } from './installed.ts';

const FLAGS = ['--cluster-enabled', 'no'];
const go = installPrograms('go');

const QUERIES = [
  ...['SLOTS', 'SHARDS', 'NODES', 'INFO', 'MYID', 'KEYSLOT a', 'COUNTKEYSINSLOT 1', 'GETKEYSINSLOT 1 1', 'KEYSLOT'].map(
    (subcommand) => `CLUSTER ${subcommand}`,
  ),
  'INFO cluster',
  'CONFIG GET cluster-enabled',
];

async function outputOf(file: string, args: readonly string[], options: object): Promise<string> {
  const { stdout } = await promisify(execFile)(file, args, { ...options, timeout: 120_000, killSignal: 'SIGKILL' });
  return stdout.trim();
}

function torc(port: number, ...args: readonly string[]): Promise<string> {
  const env = { ...process.env, TORC_URL: `redis://127.0.0.1:${port}` };
  return outputOf(process.execPath, torcArgs(...args), { env });
}

/** The replies to `QUERIES` in both protocols, and the modes in HELLO and INFO. */
async function selfDescription(port: number): Promise<unknown> {
  const connection = await RespConnection.open(port);
  const ask = async (...commands: readonly string[]): Promise<string[]> =>
    (await connection.send(commands.map((command) => command.split(' ')))).map(formatReplyAsOneLine);
  const resp2 = await ask(...QUERIES);
  const modes = (await ask('HELLO 3', 'INFO server')).map((reply) => /standalone|cluster/.exec(reply)?.[0]);
  const resp3 = await ask(...QUERIES);
  connection.socket.destroy();
  return { resp2, modes, resp3 };
}

describe('--cluster-enabled no', { skip: skipUnlessTorc }, () => {
  let ring: TorcRing;
  let standalone: TorcProcess;
  before(async () => {
    [ring, standalone] = await Promise.all([
      TorcRing.start({ layout: 'sharded', flags: FLAGS }),
      TorcProcess.start(...FLAGS),
    ]);
  });
  after(() => Promise.all([ring[Symbol.asyncDispose](), standalone.remove()]));
  const ports = (): number[] => [ring.node(1).port, standalone.port];

  test('INFO, HELLO and CLUSTER answer as a single Redis does', { skip: redisServerMissing }, async () => {
    await using redis = await RedisProcess.start();
    const expected = await selfDescription(redis.port);
    for (const port of ports()) assert.deepEqual(await selfDescription(port), expected);
  });

  test('rueidis runs MGET on keys of different slots', { skip: go.missing }, async () => {
    for (const port of ports()) {
      assert.equal(await outputOf('./programs', ['rueidis', String(port)], { cwd: go.folder }), '[1 2]');
    }
  });

  test("Torc's own commands work, and still discover all nodes", async () => {
    using files = new TempSecretFiles();
    const file = files.write('keys.jsonl', '');
    const [first = 0, second = 0] = ports();
    await torc(first, 'put', 'greeting', 'hello');
    await torc(first, 'export', file, '--overwrite');
    await torc(second, 'import', file, '--replace');
    assert.equal(await torc(second, 'get', 'greeting'), 'hello');
    using client = await RawRespClient.connect(first);
    const [range] = (await client.command('TORC.SLOTS')) as unknown[][];
    assert.equal(range?.slice(2).length, 3);
  });

  test('startup rejects --redirect moved and --key-scope node', async () => {
    await assert.rejects(TorcProcess.start(...FLAGS, '--redirect', 'moved'), /--redirect moved is for cluster clients/);
    await assert.rejects(TorcProcess.start(...FLAGS, '--key-scope', 'node'), /--key-scope node is for cluster clients/);
  });
});
