/** `npm run bench -- cross-slot`: the rate and the CPU time of commands across slots, as multiples of those of SET. */
import { setTimeout as sleep } from 'node:timers/promises';
import { MAX_JOINT_SNAPSHOTS } from '@torc/ring/backup/held-snapshots';
import type { JointSnapshotPlan } from '@torc/server/admin/backup-plan';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import type { Cluster } from '../contenders/contender.ts';
import { startRing } from '../contenders/torc.ts';
import { openLoadConnections, runClusterLoad, VALUE_BYTES } from '../load/closed-loop.ts';
import type { ConnectionOpener } from '../load/load-connection.ts';
import { describeMachine } from '../machine.ts';
import { type Measurement, measureWithCpuTime } from '../pair.ts';
import { mainFileOf, profileFlags, ringNodeCommands, ringText } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { minMedianMaxOf, ratioMinMedianMax } from '../statistics.ts';
import { machineText, minMedianMaxText, renderTable } from '../text.ts';
import { ACCOUNTS, renameConnectionOpener, transferConnectionOpener } from './connections.ts';
import type { CROSS_SLOT_ROWS, CrossSlotBenchOptions } from './options.ts';

interface Workload {
  readonly open: ConnectionOpener;
  readonly keys: number;
  readonly connections: number;
}

interface Row {
  readonly name: string;
  readonly crossSlot: Measurement[];
  readonly set: Measurement[];
}

const RING = { sharded: true };
const HOT_KEYS = 10;

const HOT = { open: transferConnectionOpener(HOT_KEYS), keys: HOT_KEYS };

const WORKLOADS: Readonly<Record<(typeof CROSS_SLOT_ROWS)[number], Workload>> = {
  rename: { open: renameConnectionOpener(VALUE_BYTES), keys: ACCOUNTS, connections: 1 },
  transfer: { open: transferConnectionOpener(ACCOUNTS), keys: ACCOUNTS, connections: 50 },
  'hot-1': { ...HOT, connections: 1 },
  'hot-10': { ...HOT, connections: 10 },
  'hot-50': { ...HOT, connections: 50 },
};

export async function benchCrossSlot(options: CrossSlotBenchOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const ring = await startRing(
    await ringNodeCommands(dataRoot, mainFileOf(), RING, profileFlags(options.profileFolder)),
  );
  const setOf = ({ connections }: Workload): Workload => ({ open: ring.open, keys: ACCOUNTS, connections });
  await measure(ring, setOf(WORKLOADS.transfer), options.warmSeconds / 4);
  await measure(ring, WORKLOADS.transfer, options.warmSeconds);
  const rows: Row[] = [];
  for (const name of options.rows) {
    const row: Row = { name, crossSlot: [], set: [] };
    for (let round = 0; round < options.rounds; round += 1) {
      row.set.push(await measure(ring, setOf(WORKLOADS[name]), options.seconds));
      row.crossSlot.push(await measure(ring, WORKLOADS[name], options.seconds));
    }
    rows.push(row);
  }
  const pausesMs = await measureBackupPauses(ring, options);
  await Promise.all(ring.servers.map((server) => server.stop()));
  const heading = ['row', 'per second', 'SETs per second', 'SET / this', 'CPU time in µs', 'of SET'];
  process.stdout.write(machineText(machine, `Node ${process.version}, ${ringText(RING)}`));
  process.stdout.write(renderTable(heading, rows.map(cellsOf)));
  console.log(`A backup's pause beside ten clients, in ms: ${minMedianMaxText(minMedianMaxOf(pausesMs), String)}`);
  writeResult(options.jsonFile, { bench: 'cross-slot', machine, rows, pausesMs });
}

async function measure(ring: Cluster, workload: Workload, seconds: number): Promise<Measurement> {
  const clients = workload.connections === 1 ? 'single' : 'any-node';
  const shares = await openLoadConnections({ ports: ring.ports, open: workload.open }, clients, workload);
  return measureWithCpuTime(ring, () => runClusterLoad(shares, { command: 'SET', pipeline: 1, seconds }));
}

/** The snapshots are left to expire. */
async function measureBackupPauses(ring: Cluster, { rounds, seconds }: CrossSlotBenchOptions): Promise<number[]> {
  using client = await RawRespClient.connect(ring.ports[0] as number);
  const takeSnapshot = async (): Promise<number> => {
    await sleep(seconds * 750);
    const reply = await client.command('TORC.BACKUP', 'SNAPSHOT');
    if (reply instanceof ErrorReply) throw new Error(`the server answered ${reply.message}`);
    return (JSON.parse((reply as Buffer).toString()) as JointSnapshotPlan).pauseMs;
  };
  const pausesMs: number[] = [];
  for (let round = 0; round < Math.min(rounds, MAX_JOINT_SNAPSHOTS); round += 1) {
    const [pauseMs] = await Promise.all([takeSnapshot(), measure(ring, WORKLOADS['hot-10'], seconds)]);
    pausesMs.push(pauseMs);
  }
  return pausesMs;
}

function cellsOf({ name, crossSlot, set }: Row): string[] {
  const rates = (rounds: readonly Measurement[]): number[] => rounds.map(({ opsPerSec }) => opsPerSec);
  const times = (rounds: readonly Measurement[]): number[] => rounds.map(({ cpuUs }) => cpuUs);
  const median = (values: readonly number[]): string => minMedianMaxOf(values).median.toFixed(0);
  const ratio = minMedianMaxText(ratioMinMedianMax(rates(set), rates(crossSlot)), (value) => value.toFixed(1));
  return [name, median(rates(crossSlot)), median(rates(set)), ratio, median(times(crossSlot)), median(times(set))];
}
