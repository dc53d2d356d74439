/** No command silently ignores a flag, or the value of a repeated one. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { CommanderError } from 'commander';
import { readStartConfig, type StartConfig, startCommand } from '../../src/commands/start.ts';
import { torcProgram } from '../../src/program.ts';
import { translateDirectives } from '../../src/redis-conf/translate.ts';

const PEERS = 'n1=127.0.0.1:17001/dc=east,n2=127.0.0.1:17002/dc=east,n3=127.0.0.1:17003/dc=west';

function startConfig(line: string, environment: NodeJS.ProcessEnv = {}): StartConfig {
  const command = startCommand();
  command.parseOptions(line.split(' '));
  return readStartConfig(command, undefined, environment);
}

/** Parses a command line without running its command, and returns the output on standard error. */
async function warningsOf(context: TestContext, line: string): Promise<string> {
  const words = line.split(' ');
  const program = await torcProgram('', words[0]);
  program.commands[0]?.action(() => {});
  const { mock } = context.mock.method(process.stderr, 'write', () => true);
  await program
    .parseAsync(words, { from: 'user' })
    .catch((error: unknown) => assert.ok(error instanceof CommanderError));
  mock.restore();
  return mock.calls.map((call) => String(call.arguments[0])).join('');
}

test('torc start uses the last value of a repeated flag, and names the ignored one', () => {
  for (const [flag, first, last] of [
    ['--replicas', 'east=2', 'west=1'],
    ['--sharded', '0', '1'],
    ['--unsharded', '1', '2'],
    ['--bucket', 'db1:siblings', 'db2:siblings'],
    ['--peers', 'n4=127.0.0.1:17004', PEERS],
    ['--bind', '127.0.0.2', '127.0.0.1'],
    ['--notify-keyspace-events', 'Ex', 'Kg'],
    ['--max-connections', '100', '200'],
    ['--maxclients', '100', '200'],
  ]) {
    const repeated = startConfig(`--node n1 ${flag} ${first} ${flag}=${last}`, { TORC_PEERS: PEERS });
    const single = startConfig(`--node n1 ${flag} ${last}`, { TORC_PEERS: PEERS });
    assert.deepEqual(repeated.plan.resolved, single.plan.resolved);
    assert.match(repeated.warnings.join(), new RegExp(`^${flag} is repeated.*"${last}", not "${first}"`));
  }
});

test('torc dev warns of a repeated flag, and the other commands refuse it', async (context) => {
  assert.match(await warningsOf(context, 'dev --sharded 0 --sharded 1'), /^warning: --sharded is repeated.*\n$/);
  for (const line of [
    'add 127.0.0.1:7380 --replicas east=2 --replicas west=1',
    'export file --databases 0 --databases 1',
    'backup restore folder --databases 0 --databases 1',
    'import dump.rdb --only 0 --only 1',
    'scan --match a* --match b*',
    'compact --node n1 --node n2',
    'status --port 7379 --port 7380',
  ]) {
    assert.match(await warningsOf(context, line), new RegExp(`^error: ${line.split(' ').at(-2)} is repeated`));
  }
});

test('a flag that the chosen action would ignore is a usage error', async () => {
  for (const line of [
    'db unshard 1 --force',
    'db cache 1 --max 1mb --no-wait',
    'db feed 1 --policy=noeviction',
    'dc --dry-run',
    'replicas --yes',
    'topology history --accept-loss',
    'autoscale demo --host=localhost',
    'autoscale demo --user=ann',
    'backup list folder --s3-addressing=path',
    'backup create folder --dry-run',
    'import dump.rdb --source-tls-ca=ca.crt',
    'cert client app --host=a',
  ]) {
    const words = line.split(' ');
    const program = await torcProgram('', words[0]);
    program.commands[0]?.configureOutput({ writeErr: () => {} });
    const message = new RegExp(`^error: ${words.at(-1)?.split('=')[0]} applies only to`);
    await assert.rejects(program.parseAsync(words, { from: 'user' }), { message });
  }
});

test('equal values, switches and flags that add up cause no warning', async (context) => {
  for (const line of [
    'status --port 7379 --port 7379 --json --json',
    'cert node n1 --host a --host b',
    'import dump.rdb --map 0:1 --map 2:3',
  ]) {
    assert.equal(await warningsOf(context, line), '');
  }
  assert.deepEqual(startConfig('--disable-commands keys --disable-commands sort --save 1 1 --save 2 2').warnings, []);
});

test('a warning shows no password', async (context) => {
  for (const warning of [
    startConfig('--requirepass hush1 --requirepass hush2').warnings.join(),
    await warningsOf(context, 'status --url redis://:hush1@localhost --url redis://localhost'),
  ]) {
    assert.match(warning, /is repeated/);
    assert.doesNotMatch(warning, /hush/);
  }
});

test('a repeated attribute of a member causes a warning', () => {
  const { warnings } = startConfig('--node n1', { TORC_PEERS: `${PEERS}/dc=north` });
  assert.match(warnings.join(), /^TORC_PEERS: \/dc of n3 is repeated.*"north", not "west"/);
});

test('in a redis.conf, only a repeated list causes a warning', () => {
  const file = ['bind 127.0.0.1', 'bind ::1', 'port 1', 'port 2'].map((line, index) => {
    const [name = '', ...args] = line.split(' ');
    return { name, args, where: `line ${index + 1}` };
  });
  const { warnings } = translateDirectives({ file, flags: [] }, {});
  assert.match(warnings.join('\n'), /^line 2: bind is repeated.*"::1", not "127.0.0.1".*$/);
});
