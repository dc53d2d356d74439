/**
 * `npm run bench -- failover`: how long clients wait when the leader of their keys is killed, and whether any write is
 * lost or applied twice.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Progress } from '../../cli/progress.ts';
import { runTransfers } from '../cross-slot/connections.ts';
import { keysByLeader } from '../load/leaders.ts';
import { describeMachine } from '../machine.ts';
import { ringText, mainFileOf, ringNodeCommands } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { startServer, type Program, type ServerProcess } from '../server-process.ts';
import { minMedianMaxOf } from '../statistics.ts';
import { machineText } from '../text.ts';
import { IncrementingClient } from './counter.ts';
import type { FailoverBenchOptions } from './options.ts';

/**
 * How long the clients run before a node is killed. The same delay is used after the kill, to let the slowest request
 * finish.
 */
const CALM_MS = 700;

export async function benchFailover(options: FailoverBenchOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const programs = await ringNodeCommands(dataRoot, options.torc ?? mainFileOf(), options);
  const nodes = await Promise.all(programs.map((program) => startServer(program)));
  const ports = nodes.map(({ port }) => port);
  await runTransfers(ports, options.transfers);
  const keys = Array.from({ length: options.clients }, (_, n) => `counter-${n}`);
  const counters = keys.map((key) => new IncrementingClient(key));
  const progress = new Progress('failover', options.kills);
  const pausesMs: number[] = [];
  for (let kill = 0; kill < options.kills; kill += 1) {
    const led = (await keysByLeader(ports, keys)).map(({ length }) => length);
    const at = led.indexOf(Math.max(...led));
    pausesMs.push(await pauseOf(nodes[at] as ServerProcess, ports.toSpliced(at, 1), counters));
    nodes[at] = await startServer(programs[at] as Program);
    progress.at(kill + 1);
  }
  const wrong: string[] = [];
  for (const counter of counters) {
    const { key, acknowledged, unknown } = counter;
    const value = await counter.value(ports[0] as number);
    if (!(value >= acknowledged && value <= acknowledged + unknown))
      wrong.push(`${key} is ${value}: ${acknowledged} were acknowledged, ${unknown} are unknown`);
  }
  await Promise.all(nodes.map((node) => node.stop()));
  const sum = (pick: (counter: IncrementingClient) => number): number =>
    counters.reduce((all, one) => all + pick(one), 0);
  const { median, min, max } = minMedianMaxOf(pausesMs);
  const counted = {
    acknowledged: sum(({ acknowledged }) => acknowledged),
    unknown: sum(({ unknown }) => unknown),
    refused: sum(({ refused }) => refused),
  };
  const lines = [
    machineText(machine, `Node ${process.version}`),
    `${options.kills} kills, ${options.clients} clients, ${ringText(options)}: the longest wait for a reply, each time`,
    `median ${median.toFixed(0)} ms, minimum ${min.toFixed(0)}, maximum ${max.toFixed(0)}`,
    `${counted.acknowledged} increments acknowledged, ${counted.unknown} of unknown outcome, ${counted.refused} refused`,
    ...(wrong.length === 0 ? ['every counter is what was acknowledged'] : wrong),
  ];
  process.stdout.write(`${lines.join('\n')}\n`);
  writeResult(options.jsonFile, { bench: 'failover', machine, pausesMs, ...counted, wrong });
  if (wrong.length > 0) process.exitCode = 1;
}

/**
 * Kills a node while the clients are running. Returns the longest time in ms that any client waited for a reply during
 * the failover.
 */
async function pauseOf(
  node: ServerProcess,
  others: readonly number[],
  counters: readonly IncrementingClient[],
): Promise<number> {
  const counting = counters.map((counter, n) => counter.count(others[n % others.length] as number));
  await sleep(CALM_MS);
  for (const counter of counters) counter.longestMs = 0;
  await node.kill();
  await sleep(CALM_MS);
  for (const counter of counters) counter.stop();
  await Promise.all(counting);
  return Math.max(...counters.map(({ longestMs }) => longestMs));
}
