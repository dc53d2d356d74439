/** Forms one ring of a shape from nodes with slowed clocks, and waits until its preferred replicas lead. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { fetchTorcProcessStatus, isBalanced, isCaughtUp, waitUntilGrouped } from '@torc/testkit/processes/torc-ring';
import { nodeArgsOf, runTorcCommand } from '../built-torc.ts';
import { FORMING_TIMEOUT_MS } from '../contenders/contender.ts';
import { PERF_FLAGS } from '../profile/perf.ts';
import { mainFileOf, nodeNames, ringNodeCommands } from '../ring.ts';
import { type Program, type ServerProcess, startServer } from '../server-process.ts';
import type { ScaleOptions } from './options.ts';
import { MIN_RING_NODES, type Shape } from './shape.ts';

/**
 * The nodes run at a low priority. Otherwise the one load generator would get no more CPU time than each of them, and
 * requests would queue in the generator instead of in the nodes.
 */
export const NICENESS = 10;
const STATUS_INTERVAL_MS = 1000;

export interface RingNode extends ServerProcess {
  readonly metricsPort: number;
}

export async function startSlowedRing(folder: string, shape: Shape, options: ScaleOptions): Promise<RingNode[]> {
  const main = (shape.isBaseline ? options.baselineMain : options.torcMain) ?? mainFileOf();
  const timeoutMs = FORMING_TIMEOUT_MS * options.slowdown;
  const slowClock = new URL('./slow-clock.ts', import.meta.url);
  slowClock.search = `factor=${options.slowdown}&originMs=${Date.now()}`;
  const runtimeFlags = ['--import', slowClock.href, ...(options.perfFolder === undefined ? [] : PERF_FLAGS)];
  const founders = shape.isGrown ? MIN_RING_NODES : shape.nodesPerRing;
  const programs = await ringNodeCommands(folder, main, { sharded: true, nodes: founders }, runtimeFlags);
  const firstMetricsPort = await freePortRange(shape.nodesPerRing);
  const nodes = await Promise.all(programs.map((program, at) => startNode(program, firstMetricsPort + at, timeoutMs)));
  const change = (...words: string[]): Promise<string> =>
    runTorcCommand(main, (nodes[0] as RingNode).port, [...words, '--yes']);
  for (const name of nodeNames(shape.nodesPerRing).slice(founders)) {
    const port = await freePortRange(1);
    const flags = ['--standby', '--node', name, '--port', `${port}`, '--data', join(folder, name)];
    const args = [...runtimeFlags, ...nodeArgsOf(main), 'start', ...flags];
    const standby = { file: process.execPath, args, ready: /^torc forming/m, port };
    nodes.push(await startNode(standby, firstMetricsPort + nodes.length, timeoutMs));
    await change('add', `127.0.0.1:${port}`);
  }
  await waitUntilGrouped(nodes, timeoutMs);
  if (shape.isRebalanced) await change('rebalance');
  await waitUntilBalanced(nodes, timeoutMs);
  return nodes;
}

async function startNode(program: Program, metricsPort: number, readyLimitMs: number): Promise<RingNode> {
  const args = ['-n', `${NICENESS}`, program.file, ...program.args, '--metrics-port', `${metricsPort}`];
  return { ...(await startServer({ ...program, file: 'nice', args, readyLimitMs })), metricsPort };
}

async function waitUntilBalanced(nodes: readonly RingNode[], timeoutMs: number): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  while (performance.now() < deadlineMs) {
    const statuses = await Promise.all(nodes.map(fetchTorcProcessStatus));
    if (statuses.every((status) => isCaughtUp(status) && isBalanced(status))) return;
    await sleep(STATUS_INTERVAL_MS);
  }
  throw new Error(`a ring of ${nodes.length} did not balance its leaders within ${timeoutMs} ms`);
}
