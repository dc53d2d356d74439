/**
 * Client libraries with Sentinel settings, and otherwise their defaults, continue after their node is killed.
 *
 * Each probe program reads a key per line, increments it, and prints its value or an error. The test repeats a failed
 * request, as an application would.
 */
import assert from 'node:assert/strict';
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { type InstalledPrograms, installPrograms, JAVA_ARGUMENTS } from './installed.ts';

const LIMIT_MS = 120_000;
const PAUSE_MS = 3000;
/** With `MasterReplica`, Lettuce waits this long after an event of Sentinel before it looks for the new master. */
const LIBRARY_DELAYS_MS: Readonly<Record<string, number>> = { 'Lettuce with replicas': 5000 };
/** A busy machine can prolong any pause, so each library gets this many attempts to stay within `PAUSE_MS`. */
const MAX_KILLS = 5;

const [node, python, go, java] = [
  installPrograms('node'),
  installPrograms('python'),
  installPrograms('go'),
  installPrograms('java'),
];

const PROGRAMS: readonly (readonly [name: string, InstalledPrograms, ...argv: string[]])[] = [
  ['redis-py', python, 'venv/bin/python', 'sentinel-probe.py'],
  ['ioredis', node, process.execPath, 'sentinel-probe.mjs', 'ioredis'],
  ['node-redis', node, process.execPath, 'sentinel-probe.mjs', 'node-redis'],
  ['go-redis', go, './dbsize', 'sentinel'],
  ['Lettuce', java, 'java', ...JAVA_ARGUMENTS, 'SentinelProbe', 'plain'],
  ['Lettuce with replicas', java, 'java', ...JAVA_ARGUMENTS, 'SentinelProbe', 'replicas'],
];

class Probe implements Disposable {
  readonly name: string;
  readonly #child: ChildProcessByStdio<Writable, Readable, Readable>;
  readonly #lines: AsyncIterator<string, undefined>;
  #log = '';
  #count = 0;

  constructor([name, { folder }, file = '', ...args]: (typeof PROGRAMS)[number], ports: readonly number[]) {
    this.name = name;
    this.#child = spawn(file, [...args, ...ports.map(String)], { cwd: folder, stdio: 'pipe' });
    this.#child.stderr.on('data', (chunk: Buffer) => (this.#log = (this.#log + chunk.toString()).slice(0, 4000)));
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  /** Resolves when an increment has succeeded. */
  async increment(): Promise<void> {
    const count = await until(`${this.name} increments its counter`, LIMIT_MS, async () => {
      this.#child.stdin.write(`${this.name}\n`);
      const { value = assert.fail(`${this.name} has ended:\n${this.#log}`) } = await this.#lines.next();
      return value.startsWith('failed') ? undefined : Number(value);
    });
    assert.ok(count > this.#count, `the counter of ${this.name} went from ${this.#count} to ${count}`);
    this.#count = count;
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }
}

/** Waits until all nodes name the same master. */
function masterOf(ring: TorcRing): Promise<TorcProcess> {
  return until('the nodes agree on the master', LIMIT_MS, async () => {
    const named = ring.ports.map(async (port) => {
      using client = await RawRespClient.connect(port);
      return Number(((await client.command('SENTINEL', 'get-master-addr-by-name', 'mymaster')) as Buffer[])[1]);
    });
    const ports = await Promise.all(named);
    return ring.nodes.find(({ port }) => ports.every((one) => one === port));
  });
}

const skip = skipUnlessTorc || node.missing || python.missing || go.missing || java.missing;

test('Sentinel clients resume within 3 s after the master is killed', { skip, timeout: 600_000 }, async (context) => {
  await using ring = await TorcRing.start(3, undefined, '--unsharded', '0-15');
  let slow = PROGRAMS;
  for (let kills = 0; kills < MAX_KILLS && slow.length > 0; kills += 1) {
    await ring.waitUntilBalanced();
    const master = await masterOf(ring);
    // The master comes first, so that the clients also lose the Sentinel that they use.
    const ports = [master.port, ...ring.ports.filter((port) => port !== master.port)];
    using stack = new DisposableStack();
    const probes = slow.map((program) => stack.use(new Probe(program, ports)));
    await Promise.all(probes.map((probe) => probe.increment()));
    const killedMs = performance.now();
    await master.kill();
    const pausesMs = await Promise.all(
      probes.map((probe) => probe.increment().then(() => performance.now() - killedMs)),
    );
    context.diagnostic(probes.map(({ name }, at) => `${name}: ${pausesMs[at]?.toFixed(0)} ms`).join(', '));
    slow = slow.filter(([name], at) => (pausesMs[at] as number) >= PAUSE_MS + (LIBRARY_DELAYS_MS[name] ?? 0));
    if (slow.length > 0) await master.restart();
  }
  assert.deepEqual(
    slow.map(([name]) => name),
    [],
  );
});
