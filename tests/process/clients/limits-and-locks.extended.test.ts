/**
 * Libraries that need Lua keep their promises while a leader is killed: no limit is exceeded, and no lock is held
 * twice. The programs use rate-limit-redis, rate-limiter-flexible, @fastify/rate-limit, redlock, redis-py and
 * django-redis.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { fetchTorcProcessStatus, TorcRing } from '@torc/testkit/processes/torc-ring';
import { installPrograms } from './installed.ts';

const [node, python] = [installPrograms('node'), installPrograms('python')];
const options = { skip: skipUnlessTorc || node.missing || python.missing, timeout: 300_000 };

const PROGRAMS = [
  { file: process.execPath, script: 'limits-and-locks.mjs', cwd: node.folder },
  { file: 'venv/bin/python', script: 'locks.py', cwd: python.folder },
];

/** Runs the programs against two ports, and calls `meanwhile` while they are under way. */
async function runPrograms(ports: readonly number[], meanwhile: () => Promise<void>): Promise<void> {
  const running = PROGRAMS.map(({ file, script, cwd }) => {
    const child = spawn(file, [script, ...ports.map(String)], { cwd, stdio: ['pipe', 'pipe', 'inherit'] });
    return { script, child, lines: createInterface({ input: child.stdout })[Symbol.asyncIterator]() };
  });
  try {
    for (const { script, lines } of running) assert.equal((await lines.next()).value, 'running', script);
    await meanwhile();
    for (const { child } of running) child.stdin.on('error', () => {}).write('end\n');
    for (const { script, lines } of running) assert.equal((await lines.next()).value, 'done', script);
  } finally {
    for (const { child } of running) child.kill('SIGKILL');
  }
}

test('third-party rate limiter and lock libraries work on a standalone node', options, async () => {
  await using torc = await TorcProcess.start();
  await runPrograms([torc.port, torc.port], () => Promise.resolve());
});

test('third-party rate limiter and lock libraries keep working when a leader is killed', options, async () => {
  await using ring = await TorcRing.start({ flags: ['--unsharded', '1-15'] });
  await ring.waitUntilBalanced();
  // Kill the leader of database 1, which django-redis uses. It also leads a third of database 0.
  const statuses = await Promise.all(ring.nodes.map(fetchTorcProcessStatus));
  const leader = statuses[0]?.ring?.classes.find(({ name }) => name === 'unsharded')?.leaders?.[1];
  const victim = ring.node(statuses.findIndex((status) => status.ring?.actor === leader) + 1);
  const ports = ring.ports.filter((port) => port !== victim.port);
  await runPrograms(ports, async () => {
    await victim.kill();
    await ring.waitForFailover();
  });
});
