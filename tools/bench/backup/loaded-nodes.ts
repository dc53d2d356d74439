/** Starts the nodes of the backup benchmark and loads them, unless an earlier run has left them loaded. */
import { execFile } from 'node:child_process';
import { randomFillSync } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { mainFileOf, nodeNames, ringNodeCommands } from '../ring.ts';
import { freePort, type ServerProcess, startServer } from '../server-process.ts';
import type { BackupBenchOptions } from './options.ts';

const BATCH_KEYS = 2000;
const MAX_ATTEMPTS = 600;

export const TORC_NODE_ARGS: readonly string[] = ['--conditions=torc-src', mainFileOf()];

/** A ring must restart with the ports that it was founded with. */
interface Start {
  readonly args: readonly string[];
  readonly port: number;
}

export function keyCountOf({ megabytes, valueBytes }: BackupBenchOptions): number {
  return Math.ceil((megabytes * 1e6) / valueBytes);
}

export async function startLoadedNodes(folder: string, options: BackupBenchOptions): Promise<ServerProcess[]> {
  const { megabytes, valueBytes, nodes } = options;
  const receipt = join(folder, `loaded-${megabytes}-${valueBytes}-${nodes}.json`);
  if (existsSync(receipt)) return startAll(JSON.parse(readFileSync(receipt, 'utf8')) as Start[]);
  if (existsSync(join(folder, 'n1'))) throw new Error(`${folder} has an unfinished load, or another one: delete it`);
  mkdirSync(folder, { recursive: true });
  const starts = await plannedStarts(folder, nodes);
  const servers = await startAll(starts);
  const port = servers[0]?.port ?? 0;
  await writeKeys(port, keyCountOf(options), valueBytes, (index) => index);
  // Neither contender should compete with compactions, or copy data that they are about to replace.
  await promisify(execFile)(process.execPath, [...TORC_NODE_ARGS, 'compact', '--port', String(port)]);
  writeFileSync(receipt, JSON.stringify(starts));
  return servers;
}

/** Writes that an overloaded node rejects are repeated. */
export async function writeKeys(
  port: number,
  count: number,
  valueBytes: number,
  keyOf: (index: number) => number,
): Promise<void> {
  using client = await RawRespClient.connect(port);
  const randomBytes = valueBytes >> 1;
  const noise = Buffer.alloc(BATCH_KEYS * randomBytes);
  const set = async (index: number): Promise<void> => {
    const value = Buffer.allocUnsafe(valueBytes).fill('x');
    const start = (index % BATCH_KEYS) * randomBytes;
    noise.copy(value, 0, start, start + randomBytes);
    const key = `key:${keyOf(index)}`;
    for (let attempt = 1; ; attempt += 1) {
      const reply = await client.command('SET', key, value);
      if (reply === 'OK') return;
      if (attempt === MAX_ATTEMPTS) throw new Error(`SET failed: ${replyToText(reply)}`);
      await sleep(100);
    }
  };
  for (let first = 0; first < count; first += BATCH_KEYS) {
    randomFillSync(noise);
    await Promise.all(Array.from({ length: Math.min(BATCH_KEYS, count - first) }, (_, at) => set(first + at)));
  }
}

async function plannedStarts(folder: string, count: number): Promise<Start[]> {
  if (count > 1) {
    const programs = await ringNodeCommands(folder, mainFileOf(), [], nodeNames(count));
    return programs.map(({ args, port = 0 }) => ({ args: args.slice(TORC_NODE_ARGS.length), port }));
  }
  const port = await freePort();
  return [{ args: ['start', '--port', String(port), '--data', join(folder, 'n1')], port }];
}

function startAll(starts: readonly Start[]): Promise<ServerProcess[]> {
  const ready = starts.length > 1 ? /^torc joined/m : /^torc ready/m;
  return Promise.all(
    starts.map(({ args, port }) =>
      startServer({ file: process.execPath, args: [...TORC_NODE_ARGS, ...args], ready, port }),
    ),
  );
}
