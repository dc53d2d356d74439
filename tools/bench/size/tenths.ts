/** Loads a dataset in ten parts, and measures each. */
import { bulkLoad } from '../load/bulk-load.ts';
import {
  type Counters,
  increasePerOperation,
  readMetrics,
  readProcessCounters,
  readResidentBytes,
} from '../counters.ts';
import type { Dataset } from '../load/dataset.ts';
import type { ServerProcess } from '../server-process.ts';

export interface MeasuredServer extends ServerProcess {
  /** Only Torc has one. */
  readonly metricsPort?: number;
}

export interface Tenth {
  /** The number of keys in the store afterwards. */
  readonly endKey: number;
  readonly seconds: number;
  readonly keysPerSecond: number;
  readonly slowestPipelineMs: number;
  /** Bytes written to the disk, including the log, per byte of keys and values. */
  readonly writeAmplification: number;
  /** The load generator's CPU time, as a share of one core. */
  readonly generatorShare: number;
  readonly residentBytes: number;
  readonly runs: number | undefined;
  /** The increase of the kernel's and Torc's counters, per key. */
  readonly perKey: Counters;
}

export async function* loadInTenths(server: MeasuredServer, dataset: Dataset): AsyncGenerator<Tenth> {
  const boundary = (tenths: number): number => Math.round((tenths * dataset.keys) / 10);
  for (let tenth = 0; tenth < 10; tenth += 1)
    yield await loadRange(server, dataset, boundary(tenth), boundary(tenth + 1));
}

async function loadRange(server: MeasuredServer, dataset: Dataset, firstKey: number, endKey: number): Promise<Tenth> {
  const before = await readCounters(server);
  const [beganMs, cpuBefore] = [performance.now(), process.cpuUsage()];
  const slowestPipelineMs = await bulkLoad([server.port], dataset, firstKey, endKey);
  const seconds = (performance.now() - beganMs) / 1000;
  const { user, system } = process.cpuUsage(cpuBefore);
  const after = await readCounters(server);
  const perKey = increasePerOperation(before, after, endKey - firstKey);
  return {
    endKey,
    seconds,
    keysPerSecond: (endKey - firstKey) / seconds,
    slowestPipelineMs,
    writeAmplification: (perKey['diskBytes'] as number) / dataset.entryBytes,
    generatorShare: (user + system) / 1e6 / seconds,
    residentBytes: readResidentBytes(server.pid).current,
    runs: after['torc_runs'],
    perKey,
  };
}

async function readCounters({ pid, metricsPort }: MeasuredServer): Promise<Counters> {
  return { ...readProcessCounters(pid), ...(metricsPort !== undefined && (await readMetrics(metricsPort))) };
}
