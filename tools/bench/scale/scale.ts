/**
 * `npm run bench -- scale`: whether added nodes add throughput. One machine cannot show that directly, so this compares
 * the CPU time of a request in one ring with that in separate rings of the same total size, which scale perfectly.
 *
 * All shapes run from start to end, so that each compiles its code only once. Idle shapes are not suspended, because
 * their leases would expire; the report shows their CPU time instead.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describeMachine } from '../machine.ts';
import { perfRecord, requirePerf, runPerf } from '../profile/perf.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { machineText } from '../text.ts';
import type { ScaleOptions, ScaleRow } from './options.ts';
import { requireRedisBenchmark8 } from './per-node-load.ts';
import {
  type Cell,
  costTable,
  cpuUsOf,
  disturbancesText,
  profileText,
  roundName,
  type ShapeSummary,
  shapeTable,
  workloadName,
} from './report.ts';
import { RunningShape } from './running-shape.ts';

export async function benchScale(options: ScaleOptions): Promise<void> {
  const { perfFolder } = options;
  if (perfFolder !== undefined) requirePerf();
  if (options.generators.includes('redis-benchmark')) requireRedisBenchmark8(options.benchmarkProgram);
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const running = await Promise.all(
    options.shapes.map(async (shape, at) => {
      const started = await RunningShape.start(join(dataRoot, `shape-${at}`), shape, options);
      process.stderr.write(`${shape.name} is ready\n`);
      return started;
    }),
  );
  const cells = await runRounds(running, options);
  const shapes = await Promise.all(running.map(summarize));
  process.stdout.write(machineText(machine, `${machine.runtime}, with clocks slowed ${options.slowdown} times`));
  process.stdout.write(`\n${shapeTable(shapes)}\nPer request: median (least - most)\n${costTable(cells)}`);
  process.stdout.write(`\n${disturbancesText(cells)}`);
  writeResult(options.jsonFile, { bench: 'scale', machine, options, shapes, cells });
  if (perfFolder !== undefined) {
    mkdirSync(perfFolder, { recursive: true });
    for (const row of options.rows) {
      for (const shape of running) {
        const text = await profile(shape, row, options.seconds, join(dataRoot, 'perf.data'));
        writeFileSync(join(perfFolder, `${row}-${shape.name}.tsv`), text);
      }
    }
  }
  await Promise.all(running.map((shape) => shape.stop()));
}

async function runRounds(shapes: readonly RunningShape[], options: ScaleOptions): Promise<Cell[]> {
  const { generators, rows, warmRounds, rounds } = options;
  const workloads = generators.flatMap((generator) => rows.map((row) => ({ row, generator })));
  const table = workloads.map((workload) =>
    shapes.map(({ name }): Cell => ({ ...workload, shape: name, warmRounds: [], rounds: [] })),
  );
  for (let round = 0; round < warmRounds + rounds; round += 1) {
    for (const cells of table) {
      for (let step = 0; step < shapes.length; step += 1) {
        // Each round begins with another shape, so that no shape always runs first.
        const at = (round + step) % shapes.length;
        const cell = cells[at] as Cell;
        const shape = shapes[at] as RunningShape;
        const measurement = await (cell.generator === 'own'
          ? shape.measure(cell.row)
          : shape.measurePerNodeLoad(cell.row));
        (round < warmRounds ? cell.warmRounds : cell.rounds).push(measurement);
        const place = `${roundName(round, warmRounds)}, ${workloadName(cell)}, ${cell.shape}`;
        process.stderr.write(`${place}: ${cpuUsOf(measurement).toFixed(0)} µs\n`);
      }
    }
  }
  return table.flat();
}

async function summarize(shape: RunningShape): Promise<ShapeSummary> {
  return { name: shape.name, idleCores: await shape.measureIdleCores(), leaderships: await shape.readLeaderships() };
}

async function profile(shape: RunningShape, row: ScaleRow, seconds: number, file: string): Promise<string> {
  const pids = shape.nodes.map(({ pid }) => pid);
  const cpuUs = cpuUsOf(await shape.measure(row, () => perfRecord({ pids, perSecond: 1000, seconds, file })));
  // Ask for sample counts, because perf rounds away the percentages of small functions in many processes.
  return profileText(await runPerf('report', '-i', file, '--fields', 'sample,sym', '--sort', 'sym', '--stdio'), cpuUs);
}
