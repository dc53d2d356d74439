/**
 * Client libraries with Sentinel settings, and otherwise their defaults, continue after their node is killed.
 *
 * Each probe program reads a key per line, increments it, and prints its value or an error. The test repeats a failed
 * request, as an application would.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { agreedMaster } from '../clients/agreed-master.ts';
import { type InstalledPrograms, installPrograms, JAVA_ARGUMENTS } from '../clients/installed.ts';
import { LineProgram } from '../clients/line-program.ts';
import { skipUnlessPredis, startPredis } from '../clients/predis.ts';

const LIMIT_MS = 120_000;
const PAUSE_MS = 3000;
const LIBRARY_DELAYS_MS: Readonly<Record<string, number>> = {
  // Before it asks another Sentinel, go-redis asks the lost one twice, each time in 4 tries of 5 dials, 100 ms apart.
  'go-redis that loses its Sentinel': 4000,
  // With `MasterReplica`, Lettuce waits this long after an event of Sentinel before it looks for the new master.
  'Lettuce with replicas': 5000,
};

const [node, python, go, java] = [
  installPrograms('node'),
  installPrograms('python'),
  installPrograms('go'),
  installPrograms('java'),
];

type Program = readonly [name: string, InstalledPrograms, ...argv: string[]];

function programsFor(masterPort: string, otherPorts: readonly string[]): Program[] {
  // The master comes first, so that the clients also lose the Sentinel that they use.
  const ports = [masterPort, ...otherPorts];
  return [
    ['redis-py', python, 'venv/bin/python', 'sentinel-probe.py', ...ports],
    ['ioredis', node, process.execPath, 'sentinel-probe.mjs', 'ioredis', ...ports],
    ['node-redis', node, process.execPath, 'sentinel-probe.mjs', 'node-redis', ...ports],
    // go-redis ignores the order: it uses the first Sentinel that answers, and learns the others from it.
    ['go-redis', go, './programs', 'sentinel', ...otherPorts],
    ['go-redis that loses its Sentinel', go, './programs', 'sentinel', masterPort],
    ['Lettuce', java, 'java', ...JAVA_ARGUMENTS, 'SentinelProbe', 'plain', ...ports],
    ['Lettuce with replicas', java, 'java', ...JAVA_ARGUMENTS, 'SentinelProbe', 'replicas', ...ports],
  ];
}

class Probe extends LineProgram {
  readonly name: string;
  #count = 0;

  constructor([name, { folder }, ...argv]: Program) {
    super(folder, argv);
    this.name = name;
  }

  /** Resolves when an increment has succeeded. */
  async increment(): Promise<void> {
    const count = await until(`${this.name} increments its counter`, LIMIT_MS, async () => {
      const value = await this.ask(this.name);
      return value.startsWith('failed') ? undefined : Number(value);
    });
    assert.ok(count > this.#count, `the counter of ${this.name} went from ${this.#count} to ${count}`);
    this.#count = count;
  }
}

const skip = skipUnlessTorc || node.missing || python.missing || go.missing || java.missing;

test('Sentinel clients resume within 3 s after the master is killed', { skip, timeout: 600_000 }, async (context) => {
  await using ring = await TorcRing.start();
  await ring.waitUntilBalanced();
  const master = await agreedMaster(ring);
  const otherPorts = ring.ports.filter((port) => port !== master.port).map(String);
  using stack = new DisposableStack();
  const probes = programsFor(String(master.port), otherPorts).map((program) => stack.use(new Probe(program)));
  await Promise.all(probes.map((probe) => probe.increment()));
  const killedMs = performance.now();
  await master.kill();
  const pausesMs = await Promise.all(probes.map((probe) => probe.increment().then(() => performance.now() - killedMs)));
  const summary = probes.map(({ name }, at) => `${name}: ${pausesMs[at]?.toFixed(0)} ms`).join(', ');
  context.diagnostic(summary);
  const isInTime = ({ name }: Probe, at: number): boolean =>
    (pausesMs[at] as number) < PAUSE_MS + (LIBRARY_DELAYS_MS[name] ?? 0);
  assert.ok(probes.every(isInTime), summary);
});

const lettuce6 = installPrograms('lettuce-6');

test('Lettuce 6.1 writes through any fixed address, and Predis reads from replicas', {
  skip: skipUnlessTorc || lettuce6.missing || skipUnlessPredis,
  timeout: 600_000,
}, async () => {
  await using ring = await TorcRing.start();
  const master = await agreedMaster(ring);
  using lettuce = new LineProgram(lettuce6.folder, ['java', ...JAVA_ARGUMENTS, 'FixedAddressProbe']);
  for (const port of ring.ports) assert.equal(await lettuce.ask(String(port)), 'OK OK');

  using predis = startPredis([String(master.port)]);
  assert.equal(await predis.ask('Predis counter'), '1 1');

  const replica = ring.nodes.find((node) => node !== master) ?? assert.fail();
  assert.match(await lettuce.ask(String(replica.port)), /^failed/);
  const name = `n${ring.nodes.indexOf(replica) + 1}`;
  const flags = `--node ${name} --port ${replica.port} --peers ${ring.peers} --sentinel-replica-role master`;
  await replica.restartWith(...flags.split(' '));
  await agreedMaster(ring);
  assert.equal(await lettuce.ask(String(replica.port)), 'OK OK');
});
