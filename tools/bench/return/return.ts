/**
 * `npm run bench -- return`: how long a restarted node takes to catch up, and the effect on the other nodes' clients.
 */
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { startRing } from '../cluster/contenders/torc.ts';
import { type LoadResult, type LoadTarget, runClusterLoad, openLoadConnections, VALUE_BYTES } from '../cluster/load.ts';
import { describeMachine } from '../machine.ts';
import { mainFileOf, ringNodeCommands } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { type Program, startServer } from '../server-process.ts';
import { minMedianMaxOf } from '../statistics.ts';
import { machineText, renderTable } from '../text.ts';
import type { CatchUpBenchOptions } from './options.ts';

const SLICE_SECONDS = 1;
const CALM_SLICES = 10;
const CONNECTIONS = 10;
const FAILOVER_MS = 1000;
const FILL = { pipeline: 1000, tries: 10 };
const TOOL_START_MS = 2000;

/**
 * The number of keys used by the clients whose latency is measured. It is small, so that their writes add little to the
 * data that the restarted node must catch up on.
 */
const BUSY_KEYS = 1000;

export async function benchCatchUp(options: CatchUpBenchOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const programs = await ringNodeCommands(dataRoot, mainFileOf());
  const ring = await startRing(programs);
  const others: LoadTarget = { ports: ring.ports.slice(0, 2), open: ring.open };
  const torc = (...args: string[]): Promise<{ stdout: string }> => {
    const words = ['--conditions=torc-src', mainFileOf(), ...args, '--port', String(ring.ports[0])];
    return promisify(execFile)(process.execPath, words);
  };
  const calm = (): Promise<LoadResult[]> => loadUntil(others, options, (slices) => slices >= CALM_SLICES);
  // Wait for leadership to settle: a new ring's first leaders are arbitrary, and soon hand over to the preferred ones.
  await sleep(FAILOVER_MS);
  process.stderr.write(`filling the ring with ${options.keys} keys\n`);
  await fill(ring, options.keys);
  await calm();
  const before = await calm();

  process.stderr.write(`the third node is killed, and misses ${options.missed} keys\n`);
  await ring.servers[2]?.kill();
  await sleep(FAILOVER_MS);
  await fill(ring, options.missed);
  const away = await calm();

  const end: { tookMs?: number } = {};
  const converged = torc('converge', '--timeout', '10m').finally(() => {
    end.tookMs = performance.now() - beganMs;
  });
  // Let the `torc converge` process start first, so that its startup is not counted as catch-up time.
  await sleep(TOOL_START_MS);
  const beganMs = performance.now();
  const restarted = startServer(programs[2] as Program);
  const [back] = await Promise.all([loadUntil(others, options, () => end.tookMs !== undefined), converged]);
  const verified = (await torc('verify')).stdout;
  await Promise.all([...ring.servers, await restarted].map((server) => server.stop()));

  const phases = { 'all three up': before, 'one away': away, 'while it starts and catches up': back };
  const rows = Object.entries(phases).map(([name, slices]) => {
    const { median, max } = minMedianMaxOf(slices.map(({ p99Ms }) => p99Ms));
    return [name, median.toFixed(1), max.toFixed(1), String(slices.reduce((sum, { errors }) => sum + errors, 0))];
  });
  const lines = [
    `The p99 of a SET in ms, for slices of ${SLICE_SECONDS} s at ${options.rate} a second\n`,
    renderTable(['', 'median', 'worst', 'failed'], rows),
    `From its start until it had ${options.missed} missed keys of ${options.keys}: ${((end.tookMs ?? 0) / 1000).toFixed(1)} s`,
    verified,
    machineText(machine, machine.runtime),
  ];
  process.stdout.write(lines.join('\n'));
  writeResult(options.jsonFile, { bench: 'return', machine, options, tookMs: end.tookMs, phases });
}

/**
 * Writes `count` keys to the ring. Each SET is sent directly to the key's leader, which is several times as fast as
 * having another node forward it.
 */
async function fill(ring: LoadTarget, count: number): Promise<void> {
  const led = (await ring.keysByLeader?.(Array.from({ length: count }, (_, key) => key))) ?? [];
  const fillAt = async (keys: readonly number[], node: number): Promise<void> => {
    if (keys.length === 0) return;
    const lane = await ring.open(ring.ports[node] as number, VALUE_BYTES);
    for (let from = 0; from < keys.length; from += FILL.pipeline) {
      // Retry failed SETs, because requests to a ring that has just started may time out.
      for (let tries = 1; (await lane.exchange('SET', keys.slice(from, from + FILL.pipeline))) > 0; tries += 1) {
        if (tries === FILL.tries) throw new Error(`a node refused the same SETs ${tries} times`);
      }
    }
    lane.close();
  };
  await Promise.all(led.map(fillAt));
}

async function loadUntil(
  target: LoadTarget,
  { rate }: CatchUpBenchOptions,
  isOver: (slices: number) => boolean,
): Promise<LoadResult[]> {
  const slices: LoadResult[] = [];
  do {
    const shares = await openLoadConnections(target, 'leader', { keys: BUSY_KEYS, connections: CONNECTIONS });
    slices.push(await runClusterLoad(shares, { command: 'SET', pipeline: 1, rate, seconds: SLICE_SECONDS }));
  } while (!isOver(slices.length));
  return slices;
}
