/** `npm run bench -- overload`: runs the simulator's overload scenario on real processes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createDialer } from '@torc/client/socket';
import type { RingStatus } from '@torc/node/status/ring-status';
import { livenessViolations, servedPerSecond } from '@torc/sim/checkers/liveness';
import { type OverloadReport, type OverloadTarget, runOverloadScenario } from '@torc/sim/overload/overload-scenario';
import { Redis } from 'ioredis';
import { describeMachine } from '../machine.ts';
import { mainFileOf, ringNodeCommands, ringText } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { type Program, type ServerProcess, startServer } from '../server-process.ts';
import { machineText, ratioText, renderTable } from '../text.ts';
import type { OverloadBenchOptions } from './options.ts';

const MEASURE_MS = 8000;

export async function benchOverload(options: OverloadBenchOptions): Promise<void> {
  const { connections, factor, restart, seconds, workload } = options;
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const programs = await ringNodeCommands(dataRoot, mainFileOf(options.torc), options);
  const nodes = await Promise.all(programs.map((program) => startServer(program)));
  const restartedNode = restart === undefined ? undefined : restart - 1;
  const plan = { workload, connections, factor, overloadMs: 1000 * seconds, measureMs: MEASURE_MS, restartedNode };
  process.stderr.write(`overload: this takes about ${seconds + 40} s\n`);
  const report = await runOverloadScenario(targetOf(programs, nodes), plan);
  await Promise.all(nodes.map((node) => node.stop()));
  const violations = livenessViolations(report);
  const lines = [
    machineText(machine, `Node ${process.version}`),
    `${workload} on ${ringText(options)}: a capacity of ${report.capacityPerSecond.toFixed(0)} requests a second`,
    tableOf(report),
    ...(violations.length === 0 ? ['the ring has recovered'] : violations),
  ];
  process.stdout.write(`${lines.join('\n')}\n`);
  writeResult(options.jsonFile, { bench: 'overload', machine, plan, ...report, violations });
  if (violations.length > 0) process.exitCode = 1;
}

function tableOf(report: OverloadReport): string {
  const rows = (['overloaded', 'recovering', 'recovered'] as const).map((name) => {
    const phase = report[name];
    const shares = [phase.offeredPerSecond, servedPerSecond(phase)].map((rate) => rate / report.capacityPerSecond);
    const errors = Object.entries(phase.errors).map(([code, count]) => `${count} ${code}`);
    return [name, ...shares.map(ratioText), String(phase.elections), String(phase.leaderless), errors.join(', ')];
  });
  return renderTable(['phase', 'offered', 'served', 'elections', 'without a leader', 'errors'], rows);
}

/** A restart replaces the node in `nodes`. */
function targetOf(programs: readonly Program[], nodes: ServerProcess[]): OverloadTarget {
  const dial = createDialer(undefined, new Uint8Array(64 * 1024));
  const killed: RingStatus[] = [];
  let restarted: Promise<void> | undefined;
  const statuses = (): Promise<RingStatus[]> => Promise.resolve(restarted).then(() => Promise.all(nodes.map(statusOf)));
  const sum = (counts: readonly (number | undefined)[]): number => counts.reduce<number>((a, b = 0) => a + b, 0);
  const restart = async (at: number): Promise<void> => {
    const node = nodes[at] as ServerProcess;
    killed.push(await statusOf(node));
    await node.kill();
    await sleep(1000);
    nodes[at] = await startServer(programs[at] as Program);
  };
  return {
    nodeCount: nodes.length,
    nowMs: () => performance.now(),
    sleep: (ms) => sleep(ms),
    dial: (node, events) => dial(`127.0.0.1:${nodes[node]?.port}`, events),
    restart: (node) => (restarted = restart(node)),
    async disruptions() {
      const all = [...(await statuses()), ...killed];
      return {
        elections: sum(all.flatMap(({ leaders }) => Object.values(leaders?.elections ?? {}))),
        leaderless: sum(all.map(({ leaders }) => leaders?.sloppyCommands)),
      };
    },
    async leftovers() {
      const all = await statuses();
      return {
        hints: sum(all.map(({ leaders }) => leaders?.hints)),
        locks: sum(all.flatMap(({ crossSlot }) => [crossSlot?.locks, crossSlot?.intents])),
        'commands across slots': sum(all.flatMap(({ crossSlot }) => [crossSlot?.running, crossSlot?.waiting])),
      };
    },
  };
}

async function statusOf({ port }: ServerProcess): Promise<RingStatus> {
  const client = new Redis({ host: '127.0.0.1', port, enableReadyCheck: false, disableClientInfo: true });
  const text = await client.call('TORC.STATUS').finally(() => client.disconnect());
  return (JSON.parse(text as string) as { ring: RingStatus }).ring;
}
