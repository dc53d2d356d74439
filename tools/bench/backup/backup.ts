/** Measures a full backup beside `cp` and `sync`, and the size of an incremental one. */
import { execFile } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describeMachine } from '../machine.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { type ServerProcess, totalCpuMs } from '../server-process.ts';
import { minMedianMaxOf } from '../statistics.ts';
import { machineText, mebibytesText, ratioText, renderTable } from '../text.ts';
import { keyCountOf, startLoadedNodes, TORC_NODE_ARGS, writeKeys } from './loaded-nodes.ts';
import type { BackupBenchOptions } from './options.ts';

const run = promisify(execFile);

interface Measured {
  readonly seconds: number;
  /** The CPU time of all nodes. */
  readonly cpuSeconds: number;
  readonly transferredBytes: number;
  readonly addedBytes: number;
}

export async function benchBackup(options: BackupBenchOptions): Promise<void> {
  const { megabytes, valueBytes, nodes, rounds } = options;
  const folder = makeDataRoot(options.dataFolder);
  const machine = describeMachine(folder);
  const nodesFolder = options.keptFolder ?? folder;
  const servers = await startLoadedNodes(nodesFolder, options);
  try {
    const port = servers[0]?.port ?? 0;
    const target = join(folder, 'target');
    await run('redis-cli', ['-e', '-p', String(port), 'save']);
    const [copySeconds, full]: [number[], Measured[]] = [[], []];
    for (let round = 0; round < rounds; round += 1) {
      await clear(target);
      copySeconds.push(await copy(join(nodesFolder, 'n1'), target));
      await clear(target);
      full.push(await backUp(servers, target));
    }
    const keyCount = keyCountOf(options);
    await writeKeys(port, Math.ceil(keyCount / 100), valueBytes, () => randomInt(keyCount));
    const incremental = await backUp(servers, target);
    process.stdout.write(`${machineText(machine, `${megabytes} MB on ${nodes} node(s)`)}\n`);
    process.stdout.write(report(copySeconds, full, incremental));
    writeResult(options.jsonFile, { bench: 'backup', machine, options, copySeconds, full, incremental });
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
}

function report(copies: readonly number[], fulls: readonly Measured[], incremental: Measured): string {
  const copied = minMedianMaxOf(copies);
  const full = fulls.toSorted((a, b) => a.seconds - b.seconds)[fulls.length >> 1] as Measured;
  const rows = Object.entries({ full, incremental }).map(([name, measured]) => [
    name,
    measured.seconds.toFixed(1),
    ratioText(copied.median / measured.seconds),
    measured.cpuSeconds.toFixed(1),
    mebibytesText(measured.transferredBytes),
    `${((100 * measured.transferredBytes) / full.transferredBytes).toFixed(1)} %`,
    mebibytesText(measured.addedBytes),
  ]);
  const head = ['backup', 'seconds', 'speed / cp', "nodes' CPU s", 'transferred', 'of full', 'stored'];
  const [median, min, max] = [copied.median, copied.min, copied.max].map((seconds) => seconds.toFixed(1));
  return `cp and sync: ${median} s (${min} to ${max})\n${renderTable(head, rows)}\n`;
}

async function clear(target: string): Promise<void> {
  await rm(target, { recursive: true, force: true });
  await run('sync');
}

/** Copies a node's newest checkpoint, and returns the seconds that this took. */
async function copy(dataFolder: string, target: string): Promise<number> {
  const line = 'cp -R --reflink=never "$(ls -dt "$0"/checkpoints/save-* | head -n 1)" "$1" && sync';
  const [seconds] = await timed(() => run('sh', ['-c', line, dataFolder, target]));
  return seconds;
}

async function backUp(servers: readonly ServerProcess[], target: string): Promise<Measured> {
  const args = [...TORC_NODE_ARGS, 'backup', 'create', target, '--port', String(servers[0]?.port), '--json'];
  const cpuMsBefore = totalCpuMs(servers);
  const [seconds, { stdout }] = await timed(() => run(process.execPath, args));
  const { transferredBytes, addedBytes } = JSON.parse(stdout) as Measured;
  return { seconds, cpuSeconds: (totalCpuMs(servers) - cpuMsBefore) / 1000, transferredBytes, addedBytes };
}

async function timed<T>(work: () => Promise<T>): Promise<[seconds: number, result: T]> {
  const beganMs = performance.now();
  const result = await work();
  return [(performance.now() - beganMs) / 1000, result];
}
