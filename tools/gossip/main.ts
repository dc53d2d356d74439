/**
 * `npm run gossip`: simulates gossip alone at several ring sizes, and prints the table in `docs/internals/gossip.md`.
 * `--write` also redraws that page's chart. The default sizes take minutes.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import {
  measureCrashDetection,
  measureFalseFailureDetections,
  measureMassFailure,
} from '@torc/sim/gossip/measurements';
import { booleanFlag, flag, parseCommandLine } from '../cli/command-line.ts';
import { integer, listOf } from '../cli/flag-parsers.ts';
import { root } from '../root.ts';
import { curvesSvg } from './curves-svg.ts';

const PICTURE = 'docs/internals/gossip.svg';
const CRASHES = 3;
const WATCH_MS = 30_000;

const { sizes, seed, write } = await parseCommandLine({
  name: 'npm run gossip --',
  description: 'Simulates gossip at several ring sizes, and prints a table.',
  flags: {
    sizes: flag('--nodes <list>', 'ring sizes', listOf(integer(3)), '3,30,100,300,1000'),
    seed: flag('--seed <n>', 'seed of the simulator', integer(0), '1'),
    write: booleanFlag('--write', `also redraw ${PICTURE}`),
  },
});

printRow([
  'nodes',
  'kB/s',
  'messages/s',
  'first verdict',
  'rounds until all know',
  '5 % loss',
  'and a stall',
  'a quarter dies',
]);
printRow(Array.from({ length: 8 }, () => '---'));
const rows = sizes.map((nodes) => {
  const crash = measureCrashDetection(nodes, seed, CRASHES);
  const alarms = [false, true].map((stalls) => measureFalseFailureDetections(nodes, seed, WATCH_MS, stalls));
  const mass = measureMassFailure(nodes, seed);
  printRow([
    String(nodes),
    thousands(crash.bytesPerSecond),
    crash.messagesPerSecond.toFixed(0),
    `${thousands(crash.firstMs)} s`,
    crash.rounds.toFixed(1),
    ...alarms.map(({ suspected, down }) => `${suspected} / ${down}`),
    `${thousands(mass.allMs)} s, ${thousands(mass.maxBytesPerSecond)} kB/s, ${mass.maxMessagesPerSecond.toFixed(0)}/s`,
  ]);
  if (mass.falselyDown > 0 || alarms.some(({ down }) => down > 0)) {
    process.stderr.write(`at ${nodes} nodes a running member was marked down\n`);
    process.exitCode = 1;
  }
  return { crash, mass };
});

if (write) {
  const svg = curvesSvg(sizes, [
    { title: 'Rounds until all know a verdict', curves: { 'one crash': rows.map(({ crash }) => crash.rounds) } },
    {
      title: 'Seconds until all mark it down',
      curves: {
        'one crash': rows.map(({ crash }) => crash.allMs / 1000),
        'a quarter dies': rows.map(({ mass }) => mass.allMs / 1000),
      },
    },
    {
      title: 'kB a second that a node sends',
      curves: {
        'at rest': rows.map(({ crash }) => crash.bytesPerSecond / 1000),
        'a quarter dies': rows.map(({ mass }) => mass.maxBytesPerSecond / 1000),
      },
    },
  ]);
  writeFileSync(join(root, PICTURE), svg);
}

function thousands(value: number): string {
  return (value / 1000).toFixed(1);
}

function printRow(cells: readonly string[]): void {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}
