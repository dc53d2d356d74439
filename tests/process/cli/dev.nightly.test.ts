/** `torc dev` starts a ring with one command and stops it with one signal. Its nodes do not outlive it. */
import assert from 'node:assert/strict';
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { DirectoryLock } from '@torc/server/directory/directory-lock';
import { logSegmentFileName } from '@torc/storage/commit-log/names';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { type TorcCliProcess, TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { torcArgs } from '@torc/testkit/processes/torc-command';
import { until } from '@torc/testkit/until';

const checkout = fileURLToPath(new URL('../../../', import.meta.url));
const NODES = ['n1', 'n2', 'n3'];
const LIMIT_MS = 120_000;

const started: ChildProcess[] = [];
const folder = mkdtempSync(join(tmpdir(), 'torc-dev-'));
after(() => {
  for (const child of started) child.kill('SIGKILL');
  rmSync(folder, { recursive: true, force: true });
});

interface Dev {
  readonly child: ChildProcess;
  output: string;
}

/** Starts `torc dev` and waits until its output matches `wanted`. */
async function dev(port: number, wanted = /^torc cluster ready/m, data = folder): Promise<Dev> {
  const args = torcArgs('dev', '--port', String(port), '--data', data);
  const env = { ...process.env, TORC_HINTS: '1' };
  const child = spawn(process.execPath, args, { cwd: checkout, env, stdio: ['ignore', 'pipe', 'pipe'] });
  started.push(child);
  const running: Dev = { child, output: '' };
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (chunk: Buffer) => {
      running.output += chunk.toString('utf8');
    });
  }
  await until(`it prints ${wanted.source}`, LIMIT_MS, () => {
    assert.equal(child.exitCode, null, running.output);
    return wanted.test(running.output);
  });
  return running;
}

async function ask(port: number, line: string): Promise<string> {
  using client = await RawRespClient.connect(port);
  return await sendCommandLine(client, line);
}

/** Reads the nodes' process ids from their lock files. */
function pids(): number[] {
  return NODES.map((node) => {
    const { pid } = JSON.parse(readFileSync(join(folder, node, 'LOCK'), 'utf8')) as { pid: number };
    return pid;
  });
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

function torc(...args: readonly string[]): Ended {
  const ended = spawnSync(process.execPath, torcArgs(...args), { cwd: checkout, encoding: 'utf8', timeout: LIMIT_MS });
  return { code: ended.status, out: ended.stdout, err: ended.stderr };
}

test('torc dev starts three nodes, which stop cleanly when torc dev gets SIGTERM or SIGKILL', async () => {
  const port = await freePortRange(NODES.length);
  // Wait for `torc cluster ready`. The nodes' own `torc ready` lines come too early if they are slow to connect.
  const first = await dev(port, /^torc cluster ready.*\n/m);
  // Write immediately, as a script would: the ring must be usable as soon as that line appears.
  assert.equal(await ask(port, 'SET greeting hello'), 'OK');
  assert.equal(first.output.match(/^torc ready resp=/gm)?.length, 3, first.output);
  assert.equal(first.output.match(/^torc http http:/gm)?.length, 3, first.output);
  assert.equal(await ask(port + 1, 'MSETNX a 1 b 2'), '1');
  const last = first.output.match(/^torc .*/gm)?.at(-1);
  assert.equal(last, `torc cluster ready nodes=3 resp=127.0.0.1:${port}-${port + 2}`);
  assert.equal(await ask(port + 2, 'GET greeting'), 'hello');
  const page = /^torc http (\S+)/m.exec(first.output)?.[1];
  assert.ok(first.output.split('Try:')[1]?.includes(`${page}  (the live page`), first.output);
  assert.match(torc('db', '--port', String(port)).out, /^ *0 .* [1-9]\d+ B /m);
  const firstPids = pids();
  first.child.kill('SIGTERM');
  await once(first.child, 'exit');
  assert.equal(first.child.exitCode, 0, first.output);
  assert.ok(
    firstPids.every((pid) => !isAlive(pid)),
    'all have ended',
  );
  assert.ok(
    NODES.every((node) => !existsSync(join(folder, node, 'LOCK'))),
    'each stopped cleanly',
  );

  const second = await dev(port);
  assert.equal(await ask(port + 1, 'GET greeting'), 'hello');
  await lookAtIt(port);
  const secondPids = pids();
  await bringBack(port);
  second.child.kill('SIGKILL');
  await until('the nodes have noticed', LIMIT_MS, () => secondPids.every((pid) => !isAlive(pid)));
  assert.ok(
    ['n1', 'n3'].every((node) => !existsSync(join(folder, node, 'LOCK'))),
    'each stopped cleanly',
  );
});

test('the "still connecting" message of torc dev avoids the word "ready", which scripts wait for', async (context) => {
  const data = join(folder, 'slow');
  // `torc dev` takes this process for n3, so the other nodes never reach that member.
  const lock = await DirectoryLock.acquire(join(data, 'n3'));
  context.after(() => lock.release());
  const slow = await dev(await freePortRange(NODES.length), /still connecting.*\n/, data);
  slow.child.kill('SIGTERM');
  await once(slow.child, 'exit');
  assert.doesNotMatch(slow.output, /cluster ready/);
  assert.doesNotMatch(slow.output, /still connecting.*ready/);
});

/** Checks `torc status` and `torc ring`, first on a healthy ring and then with one node killed. */
async function lookAtIt(port: number): Promise<void> {
  // On a busy machine, a node may briefly be considered down.
  let well = torc('status', '--port', String(port));
  await until('all is well', LIMIT_MS, () => {
    if (well.code !== 0) well = torc('status', '--port', String(port));
    return well.code === 0;
  });
  assert.match(well.out, /^n1 +up +127\.0\.0\.1:\d+ +dc1\/rack1 +272 .*\nn2 +up .*\nn3 +up .*\n\nall is well\n$/m);
  const { ring } = JSON.parse(torc('ring', '--json', '--port', String(port + 1)).out) as {
    ring: { node: string; members: { seats: number }[]; classes: { seats: number[][] }[] };
  };
  assert.equal(ring.node, 'n2');
  assert.deepEqual(
    ring.members.map(({ seats }) => seats),
    [272, 272, 272],
  );
  assert.ok(ring.classes[0]?.seats.every((seats) => new Set(seats).size === 3));
  assert.match(torc('ring', '--port', String(port)).out, /B {2}n2 +active +dc1 +rack1 +n2 +1 +272 +33\.3 %/);

  process.kill(pids()[1] as number, 'SIGKILL');
  await until('n2 is gone', LIMIT_MS, () => torc('ring', '--port', String(port)).out.includes('B  n2    down'));
  const degraded = torc('status', '--port', String(port));
  assert.equal(degraded.code, 1, degraded.out + degraded.err);
  assert.match(degraded.out, /problem: n2 is not responding \(nothing is listening on .*restart it/);
  await until('nothing else is wrong', LIMIT_MS, () => {
    const { out } = torc('status', '--json', '--port', String(port));
    const { problems } = JSON.parse(out) as { readonly problems: readonly string[] };
    // A second problem about n2 appears after five seconds.
    return problems.filter((problem) => !problem.startsWith('n2 has been unreachable')).length === 1;
  });
  const gone = torc('status', '--port', String(port + 1));
  assert.deepEqual([gone.code, gone.out], [2, '']);
  assert.match(gone.err, /^torc: nothing is listening on .*: start a node/);
  assert.equal(await ask(port + 2, 'GET greeting'), 'hello');
}

/** Runs `torc dev` again while n2 is dead. It must start n2 and leave the other nodes alone. */
async function bringBack(port: number): Promise<void> {
  const again = await dev(port);
  await until('the nodes that run are named', LIMIT_MS, () => again.output.includes('n3 is already running'));
  assert.match(
    again.output,
    /^torc: n1 is already running as process \d+, and is not restarted\ntorc: n3 is already running/,
  );
  assert.equal(again.output.match(/^torc ready resp=/gm)?.length, 1, again.output);
  assert.equal(await ask(port + 1, 'GET greeting'), 'hello');
  const all = torc('dev', '--port', String(port), '--data', folder);
  assert.deepEqual([all.code, all.out], [1, '']);
  assert.match(all.err, /^torc: all 3 nodes of .* are already running: use them, or stop them first$/m);
  const [n1, n2, n3] = pids() as [number, number, number];
  again.child.kill('SIGTERM');
  await once(again.child, 'exit');
  assert.deepEqual([isAlive(n1), isAlive(n2), isAlive(n3)], [true, false, true]);
}

test('torc dev restarts the ring as it was left, after an addition, a replacement and a removal', async (context) => {
  const place = new TorcShellSandbox();
  context.after(() => place.remove());
  const port = await freePortRange(5);
  const run = async (line: string): Promise<string> => {
    const { code, text, err } = await place.sh(line, port);
    assert.equal(code, 0, text + err);
    return text;
  };
  const flags = ['--port', `${port}`, '--data', 'ring', '--partitions', '16', '--no-http'];
  const start = (): Promise<TorcCliProcess> => place.start(/^torc cluster ready.*\n/m, 'dev', ...flags);
  const standby = (name: string, at: number, data: string): Promise<TorcCliProcess> =>
    place.start(/^torc forming/m, 'start', '--standby', '--node', name, '--port', `${port + at}`, '--data', data);
  const stop = (all: readonly TorcCliProcess[]): Promise<unknown> => Promise.all(all.map((one) => one.stop()));

  const first = await Promise.all([start(), standby('n4', 3, 'ring/n4')]);
  await run(`torc put greeting hello && torc add 127.0.0.1:${port + 3} --yes`);
  await stop(first);
  writeFileSync(join(place.folder, 'ring', 'notes.txt'), '');

  const second = await Promise.all([start(), standby('spare', 4, 'ring/other-name')]);
  assert.match(second[0].output, new RegExp(`ready nodes=4 resp=127.0.0.1:${port}-${port + 3}$`, 'm'));
  assert.equal(await ask(port + 3, 'GET greeting'), 'hello');
  await run(`torc replace n2 127.0.0.1:${port + 4} --yes`);
  assert.match((await place.sh(`torc remove n3 127.0.0.1:${port + 2} --yes`, port)).err, /n3 is listed twice/);
  assert.match((await place.sh('torc weight n1 2 n3', port)).err, /missing weight of n3/);
  assert.match(await run('torc weight n1 2 n3 2 n4 2 spare 2 --dry-run'), /No replicas need to move/);
  const { changes } = JSON.parse(await run('torc remove n3 n4 --fewer-copies --yes --json')) as {
    readonly changes: readonly { readonly node: string; readonly state: string }[];
  };
  assert.deepEqual(
    changes.map(({ node, state }) => `${node} ${state}`),
    ['n3 done', 'n4 done'],
  );
  await stop(second);
  rmSync(join(place.folder, 'ring', 'n2'), { recursive: true });

  const { output } = await start();
  assert.match(output, new RegExp(`ready nodes=2 resp=127.0.0.1:${port}-${port},${port + 4}-${port + 4}$`, 'm'));
  assert.equal(await ask(port + 4, 'GET greeting'), 'hello');
});

test('torc dev refuses a directory that holds the data of a standalone node', () => {
  const data = join(folder, 'lone');
  mkdirSync(join(data, 'node-1'), { recursive: true });
  writeFileSync(join(data, 'node-1', logSegmentFileName(1)), '');
  const { code, out, err } = torc('dev', '--data', data);
  assert.deepEqual([code, out], [1, '']);
  assert.match(err, /node-1 holds the data of a standalone node.*torc start --data .*node-1/);
});

test('torc dev exits with 2 if --nodes is not a multiple of --shards', () => {
  const { code, err } = torc('dev', '--nodes', '5', '--shards', '2', '--data', '/nowhere/at/all');
  assert.equal(code, 2);
  assert.match(err, /--nodes \(5\) must be a multiple of --shards \(2\)/);
});

test('the nodes take the settings of torc start from flags and from a file', async (context) => {
  const place = new TorcShellSandbox();
  context.after(() => place.remove());
  writeFileSync(join(place.folder, 'torc.toml'), 'timeout = 300\n');
  const port = await place.ring('--cluster-enabled', 'no', '--requirepass', 'sesame', '--config', 'torc.toml');
  assert.match(await ask(port + 1, 'PING'), /^-NOAUTH/);
  const cli = `REDISCLI_AUTH=sesame redis-cli -p ${port + 2}`;
  const { text } = await place.sh(`${cli} cluster slots; ${cli} config get timeout`);
  assert.match(text, /cluster support disabled\s+timeout\n300\n$/);
});

test('torc dev exits with 1 if the port of one of its nodes is taken', async (context) => {
  const place = new TorcShellSandbox();
  context.after(() => place.remove());
  const port = await freePortRange(2);
  await place.node('--port', String(port + 1));
  const { code, err } = await place.sh(`torc dev --port ${port} --nodes 2 --data taken`);
  assert.equal(code, 1);
  assert.match(err, new RegExp(`port ${port + 1} or ${port + 10_001} is taken`));
});
