/** `npm run growth`: changes the membership of a ring of real processes under load, then verifies every key. */
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { SimRandom } from '@torc/sim/random';
import { ResizableRing } from '@torc/testkit/processes/resizable-ring';
import { CheckedLoad } from '@torc/testkit/load/checked-load';
import { freshSeed, parseIntegerOption } from '../sim/numeric-options.ts';
import { growAndShrink, type Phase } from './curve.ts';
import { curveSvg } from './curve-svg.ts';
import { MembershipChurn } from './membership-churn.ts';

const help = `npm run growth -- changes [--count N] [--seed N]
    make N additions, removals, replacements and weight changes (default: 50), with a kill -9 during every third
npm run growth -- curve [--svg FILE]
    grow a standalone node to 3 and 9 members, shrink it to 3, and report throughput and latency in each phase

Exit codes: 0 nothing was lost, and no request failed twice; 1 otherwise; 2 invalid arguments.
`;

const text = { type: 'string' } as const;

function refuse(message: string): never {
  process.stderr.write(`${message}\n\n${help}`);
  process.exit(2);
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function figures(load: CheckedLoad, from: number, to: number): string {
  const times = Float64Array.from(load.seconds.slice(from, to).flat()).toSorted();
  const at = (share: number): string => `${(times[Math.floor((times.length - 1) * share)] ?? 0).toFixed(1)} ms`;
  return `${Math.round(times.length / Math.max(1, to - from))} requests/s, p50 ${at(0.5)}, p99 ${at(0.99)}, longest ${at(1)}`;
}

async function changes(ring: ResizableRing, load: CheckedLoad, count: number, seed: number): Promise<void> {
  say(`seed ${seed}`);
  const many = new MembershipChurn(ring, new SimRandom(seed));
  for (let number = 1; number <= count; number += 1) {
    const line = await many.make(number);
    say(`${Math.round((performance.now() - load.beganMs) / 1000)} s: ${line}`);
  }
}

async function curve(ring: ResizableRing, load: CheckedLoad, svg: string | undefined): Promise<void> {
  const phases: Phase[] = [];
  await growAndShrink(ring, load, (phase) => phases.push(phase));
  await load.stop();
  for (const { name, from, to } of phases)
    say(`${name.padEnd(7)}${String(to - from).padStart(4)} s  ${figures(load, from, to)}`);
  const rates = load.seconds.slice(0, -1).map(({ length }) => length);
  if (svg !== undefined) writeFileSync(svg, curveSvg(rates, phases));
}

async function main(): Promise<number> {
  const options = { count: text, seed: text, svg: text, help: { type: 'boolean' } } as const;
  const { values, positionals } = parsed(() => parseArgs({ options, allowPositionals: true }));
  if (values.help === true) {
    process.stdout.write(help);
    return 0;
  }
  const isCurve = positionals.join() === 'curve';
  if (!isCurve && positionals.join() !== 'changes') refuse('expected a subcommand: changes or curve');
  const count = parseIntegerOption('count', values.count, 50, 1);
  const seed = parseIntegerOption('seed', values.seed, freshSeed());
  await using ring = new ResizableRing();
  await (isCurve ? ring.startStandalone() : ring.bootstrap(4));
  const load = new CheckedLoad({ ports: () => ring.ports, clients: 16, thinkMs: isCurve ? 0 : 10, valueBytes: 256 });
  try {
    await (isCurve ? curve(ring, load, values.svg) : changes(ring, load, count, seed));
    await load.check();
    await ring.waitForKeyCount(load.keys);
    await ring.run('torc converge --wait && torc verify');
  } catch (error) {
    load.violations.push(
      String(error),
      ...ring.nodes.map(({ name, process: node }) => `${name}: …${node.output.slice(-2000)}`),
    );
  } finally {
    await load.stop();
  }
  const retried = [...load.retried].map(([code, times]) => `${times} after ${code}`).join(', ') || 'none';
  say(`${load.requests} requests on ${load.keys} keys: ${figures(load, 0, load.seconds.length)}; retried: ${retried}`);
  say(
    load.violations.join('\n') ||
      'nothing was lost, no request failed twice, all replicas are equal, and no stale replica remains',
  );
  return load.violations.length === 0 ? 0 : 1;
}

function parsed<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    return refuse((error as Error).message);
  }
}

process.exitCode = await main();
