/**
 * `npm run gossip`: simulates gossip alone at several ring sizes, and prints the table in `docs/internals/gossip.md`.
 * `--write` also redraws that page's chart. The default sizes take minutes.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { measureCrashes, measureFalseAlarms, measureMassFailure } from '@torc/sim/gossip/measurements';
import { root } from '../root.ts';
import { curvesSvg } from './curves-svg.ts';

const PICTURE = 'docs/internals/gossip.svg';
const USAGE = 'npm run gossip -- [--nodes 3,30,100,300,1000] [--seed 1] [--write]\n';
const CRASHES = 3;
const WATCH_MS = 30_000;

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '3,30,100,300,1000' },
    seed: { type: 'string', default: '1' },
    write: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const sizes = values.nodes.split(',').map(Number);
const seed = Number(values.seed);
if (values.help || !Number.isInteger(seed) || !sizes.every((nodes) => Number.isInteger(nodes) && nodes >= 3)) {
  (values.help ? process.stdout : process.stderr).write(`${USAGE}Each size in --nodes must be at least 3.\n`);
  process.exit(values.help ? 0 : 2);
}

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
  const crash = measureCrashes(nodes, seed, CRASHES);
  const alarms = [false, true].map((stalls) => measureFalseAlarms(nodes, seed, WATCH_MS, stalls));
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

if (values.write) {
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
