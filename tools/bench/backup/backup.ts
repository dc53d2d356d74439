/** Measures a full backup beside `cp` and `sync`, and the size of an incremental one. */
import { execFile } from 'node:child_process';
import { randomFillSync, randomInt } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { RawClient } from '@torc/testkit/clients/raw-client';
import { textOf } from '@torc/testkit/clients/reply-reader';
import { describeMachine } from '../machine.ts';
import { mainFileOf, nodeNames, ringPrograms } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { type ServerProcess, startServer } from '../server-process.ts';
import { machineText, mebibytes, ratio, table } from '../text.ts';
import type { BackupBenchOptions } from './options.ts';

const BATCH_KEYS = 1000;
const MAX_ATTEMPTS = 600;
const TORC = ['--conditions=torc-src', mainFileOf()];

const run = promisify(execFile);

interface Measured {
  readonly seconds: number;
  readonly transferredBytes: number;
  readonly addedBytes: number;
}

export async function benchBackup(options: BackupBenchOptions): Promise<void> {
  const { megabytes, valueBytes, nodes } = options;
  const folder = makeDataRoot(options.dataFolder);
  const machine = describeMachine(folder);
  const servers = await startNodes(folder, nodes);
  try {
    const port = servers[0]?.port ?? 0;
    const keyCount = Math.ceil((megabytes * 1e6) / valueBytes);
    await write(port, keyCount, valueBytes, (index) => index);
    // Neither side should compete with compactions, or copy data that they are about to replace.
    await run(process.execPath, [...TORC, 'compact', '--port', String(port)]);
    await run('redis-cli', ['-e', '-p', String(port), 'save']);
    await run('sync');
    const copy = 'cp -R --reflink=never "$0"/n1/checkpoints/save-* "$0"/copy && sync';
    const [copySeconds] = await timed(() => run('sh', ['-c', copy, folder]));
    await run('rm', ['-r', join(folder, 'copy')]);
    const full = await backUp(port, folder);
    await write(port, Math.ceil(keyCount / 100), valueBytes, () => randomInt(keyCount));
    const incremental = await backUp(port, folder);
    const rows = Object.entries({ full, incremental }).map(([name, { seconds, transferredBytes, addedBytes }]) => [
      name,
      seconds.toFixed(1),
      ratio(copySeconds / seconds),
      mebibytes(transferredBytes),
      `${((100 * transferredBytes) / full.transferredBytes).toFixed(1)} %`,
      mebibytes(addedBytes),
    ]);
    process.stdout.write(`${machineText(machine, `${megabytes} MB on ${nodes} node(s)`)}\n`);
    process.stdout.write(`cp and sync: ${copySeconds.toFixed(1)} s\n`);
    process.stdout.write(`${table(['backup', 'seconds', 'speed / cp', 'transferred', 'of full', 'stored'], rows)}\n`);
    writeResult(options.jsonFile, { bench: 'backup', machine, options, copySeconds, full, incremental });
  } finally {
    await Promise.all(servers.map((server) => server.kill()));
  }
}

async function startNodes(folder: string, count: number): Promise<ServerProcess[]> {
  const args = [...TORC, 'start', '--port', '0', '--data', join(folder, 'n1')];
  const standalone = { file: process.execPath, args, ready: /^torc ready resp=\S+:(\d+)/m };
  const programs = count === 1 ? [standalone] : await ringPrograms(folder, mainFileOf(), [], nodeNames(count));
  return Promise.all(programs.map(startServer));
}

/** Writes that an overloaded node rejects are repeated. */
async function write(port: number, count: number, valueBytes: number, keyOf: (index: number) => number): Promise<void> {
  using client = await RawClient.connect(port);
  const set = async (index: number): Promise<void> => {
    const words = ['SET', `key:${keyOf(index)}`, randomFillSync(Buffer.alloc(valueBytes, 'x'), 0, valueBytes >> 1)];
    for (let attempt = 1; ; attempt += 1) {
      const reply = await client.command(...words);
      if (reply === 'OK') return;
      if (attempt === MAX_ATTEMPTS) throw new Error(`SET failed: ${textOf(reply)}`);
      await sleep(100);
    }
  };
  for (let first = 0; first < count; first += BATCH_KEYS) {
    await Promise.all(Array.from({ length: Math.min(BATCH_KEYS, count - first) }, (_, at) => set(first + at)));
  }
}

async function backUp(port: number, folder: string): Promise<Measured> {
  const args = [...TORC, 'backup', 'create', join(folder, 'backups'), '--port', String(port), '--json'];
  const [seconds, { stdout }] = await timed(() => run(process.execPath, args));
  const { transferredBytes, addedBytes } = JSON.parse(stdout) as Measured;
  return { seconds, transferredBytes, addedBytes };
}

async function timed<T>(work: () => Promise<T>): Promise<[seconds: number, result: T]> {
  const beganMs = performance.now();
  const result = await work();
  return [(performance.now() - beganMs) / 1000, result];
}
