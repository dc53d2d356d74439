/** `npm run growth`: changes the membership of a ring of real processes under load, then verifies every key. */
import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { SimRandom } from '@torc/sim/random';
import { ReadVerifyingWorkload } from '@torc/testkit/load/read-verifying-workload';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { defineCommand, flag, optionalFlag, createProgram, runProgram } from '../cli/command-line.ts';
import { anyText, integer } from '../cli/flag-parsers.ts';
import { freshSeed } from '../sim/fresh-seed.ts';
import { growAndShrink, type Phase } from './curve.ts';
import { curveSvg } from './curve-svg.ts';
import { MembershipChurn } from './membership-churn.ts';

const CHANGES_COMMAND = defineCommand({
  name: 'changes',
  description: 'make additions, removals, replacements and weight changes, with a kill -9 during every third',
  flags: {
    count: flag('--count <n>', 'number of changes', integer(1), '50'),
    seed: optionalFlag('--seed <n>', 'seed of the changes (default: random)', integer(0)),
  },
});

const CURVE_COMMAND = defineCommand({
  name: 'curve',
  description: 'grow a standalone node to 3 and 9 members, shrink it to 3, and report throughput and latency',
  flags: { svg: optionalFlag('--svg <file>', 'draw the throughput into this file', anyText) },
});

const EXIT_CODES = 'Exit codes: 0 nothing was lost, and no request failed twice; 1 otherwise; 2 invalid arguments.';

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function figures(load: ReadVerifyingWorkload, from: number, to: number): string {
  const times = Float64Array.from(load.seconds.slice(from, to).flat()).toSorted();
  const at = (share: number): string => `${(times[Math.floor((times.length - 1) * share)] ?? 0).toFixed(1)} ms`;
  return `${Math.round(times.length / Math.max(1, to - from))} requests/s, p50 ${at(0.5)}, p99 ${at(0.99)}, longest ${at(1)}`;
}

async function changes(ring: TorcRing, load: ReadVerifyingWorkload, count: number, seed: number): Promise<void> {
  say(`seed ${seed}, sharded databases`);
  const many = new MembershipChurn(ring, new SimRandom(seed));
  for (let number = 1; number <= count; number += 1) {
    const line = await many.make(number);
    say(`${Math.round((performance.now() - load.beganMs) / 1000)} s: ${line}`);
  }
}

async function curve(ring: TorcRing, load: ReadVerifyingWorkload, svg: string | undefined): Promise<void> {
  say('database 0 is sharded from the fourth member on');
  const phases: Phase[] = [];
  await growAndShrink(ring, load, (phase) => phases.push(phase));
  await load.stop();
  for (const { name, from, to } of phases)
    say(`${name.padEnd(7)}${String(to - from).padStart(4)} s  ${figures(load, from, to)}`);
  const rates = load.seconds.slice(0, -1).map(({ length }) => length);
  if (svg !== undefined) writeFileSync(svg, curveSvg(rates, phases));
}

async function runUnderLoad(
  name: 'changes' | 'curve',
  change: (ring: TorcRing, load: ReadVerifyingWorkload) => Promise<void>,
): Promise<void> {
  const isCurve = name === 'curve';
  await using ring = isCurve ? new TorcRing() : await TorcRing.start({ nodes: 4, layout: 'sharded' });
  if (isCurve) await ring.startStandalone();
  const load = new ReadVerifyingWorkload({
    ports: () => ring.servingPorts,
    clients: 16,
    thinkMs: isCurve ? 0 : 10,
    valueBytes: 256,
  });
  try {
    await change(ring, load);
    await load.check();
    await ring.waitForKeyCount(load.keys);
    await ring.run('torc converge --wait && torc verify');
  } catch (error) {
    load.violations.push(String(error), ...ring.nodes.map(({ name, output }) => `${name}: …${output.slice(-2000)}`));
  } finally {
    await load.stop();
  }
  const retried = [...load.retried].map(([error, times]) => `\n  ${times} after ${error}`).join('') || 'none';
  say(`${load.requests} requests on ${load.keys} keys: ${figures(load, 0, load.seconds.length)}; retried: ${retried}`);
  say(
    load.violations.join('\n') ||
      'nothing was lost, no request failed twice, all replicas are equal, and no stale replica remains',
  );
  process.exitCode = load.violations.length === 0 ? 0 : 1;
}

await runProgram(
  createProgram('npm run growth --', 'Changes the membership of a ring under load, then verifies every key.')
    .addHelpText('afterAll', `\n${EXIT_CODES}`)
    .addCommand(
      CHANGES_COMMAND.create(({ count, seed = freshSeed() }) =>
        runUnderLoad('changes', (ring, load) => changes(ring, load, count, seed)),
      ),
    )
    .addCommand(CURVE_COMMAND.create(({ svg }) => runUnderLoad('curve', (ring, load) => curve(ring, load, svg)))),
);
