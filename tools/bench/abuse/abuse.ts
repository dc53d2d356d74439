/**
 * `npm run bench -- abuse`: how clients that request large replies and never read them affect other clients and the
 * node's memory. It is a benchmark because latency depends on the machine; tests cover the memory bound.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { root } from '../../root.ts';
import { describeMachine } from '../machine.ts';
import { makeDataRoot } from '../run-folder.ts';
import { startServer, type ServerProcess } from '../server-process.ts';
import { machineText } from '../text.ts';
import type { AbuseBenchOptions } from './options.ts';

const MIB = 1024 * 1024;
const ASKED_VALUES = 200;

/**
 * The targets while abusive clients are connected: the maximum p99 latency of other clients, and the maximum growth of
 * the node's memory.
 */
const AIM_P99_MS = 50;
const AIM_GROWN_MIB = 128;

export async function benchAbusiveClients(options: AbuseBenchOptions): Promise<void> {
  const folder = makeDataRoot(options.dataFolder);
  const machine = describeMachine(folder);
  const server = options.port === 0 ? await startNode(folder) : undefined;
  const port = server?.port ?? options.port;
  const greedy: Socket[] = [];
  try {
    const other = await open(port);
    await ask(other, ['SET', 'abuse:large', 'v'.repeat(MIB)]);
    await ask(other, ['SET', 'abuse:small', 'value']);
    const pid = Number(/process_id:(\d+)/.exec(await ask(other, ['INFO', 'server']))?.[1]);
    const before = await measure(other, options.seconds);
    const baseMib = residentMib(pid);
    for (let n = 0; n < options.clients; n += 1) {
      const socket = await open(port);
      socket.pause();
      socket.write(command(['GET', 'abuse:large']).repeat(ASKED_VALUES));
      greedy.push(socket);
    }
    const during = await measure(other, options.seconds, () => residentMib(pid));
    const grownMib = Math.max(0, during.maxMib - baseMib);
    const lines = [
      machineText(machine, `Node ${process.version}`),
      `${options.clients} clients ask for ${ASKED_VALUES} MiB each and do not read; another waits for GET, in ms:`,
      '',
      `            p50     p99     most`,
      `without  ${show(before)}`,
      `with     ${show(during)}`,
      '',
      `p99 at most ${AIM_P99_MS} ms: ${during.p99Ms <= AIM_P99_MS ? 'met' : 'not met'}`,
      `resident memory grew by ${grownMib.toFixed(0)} MiB, at most ${AIM_GROWN_MIB}: ${grownMib <= AIM_GROWN_MIB ? 'met' : 'not met'}`,
    ];
    process.stdout.write(`${lines.join('\n')}\n`);
    for (const socket of greedy) socket.destroy();
    await ask(other, ['DEL', 'abuse:large', 'abuse:small']);
    other.destroy();
  } finally {
    await server?.stop();
  }
}

interface Waits {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  readonly maxMib: number;
}

async function measure(other: Socket, seconds: number, memory: () => number = () => 0): Promise<Waits> {
  const waits: number[] = [];
  let maxMib = 0;
  const endMs = performance.now() + seconds * 1000;
  while (performance.now() < endMs) {
    const beganMs = performance.now();
    await ask(other, ['GET', 'abuse:small']);
    waits.push(performance.now() - beganMs);
    maxMib = Math.max(maxMib, memory());
  }
  waits.sort((a, b) => a - b);
  const at = (share: number): number => waits[Math.min(waits.length - 1, Math.floor(waits.length * share))] ?? 0;
  return { p50Ms: at(0.5), p99Ms: at(0.99), maxMs: at(1), maxMib };
}

function show({ p50Ms, p99Ms, maxMs }: Waits): string {
  return [p50Ms, p99Ms, maxMs].map((ms) => ms.toFixed(2).padStart(8)).join('');
}

function startNode(folder: string): Promise<ServerProcess> {
  const main = join(root, 'packages', 'cli', 'src', 'main.ts');
  return startServer({
    file: process.execPath,
    args: ['--conditions=torc-src', main, 'start', '--port', '0', '--data', join(folder, 'node')],
    ready: /^torc ready resp=\S+:(\d+)/m,
  });
}

async function open(port: number): Promise<Socket> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  await once(socket, 'connect');
  socket.on('error', () => socket.destroy());
  return socket;
}

/** Sends a command whose reply is short enough to arrive in one chunk. */
async function ask(socket: Socket, words: readonly string[]): Promise<string> {
  const answer = once(socket, 'data');
  socket.write(command(words));
  return String((await answer)[0]);
}

function command(words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}

function residentMib(pid: number): number {
  return Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1]) / 1024;
}
