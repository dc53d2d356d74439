/**
 * The phases of the benchmark that measures how fast a store opens. Each phase runs in a new process, on the same data
 * folder:
 *
 * 1. Fill the store, and close it.
 * 2. Open the store, read, write more keys, and kill the process with `kill -9`.
 * 3. Open the store again, verify the acknowledged writes, and read.
 * 4. Open the store with a small memory budget, and overwrite keys.
 */
import { mkdirSync } from 'node:fs';
import { keyBytes } from '../engine/data.ts';
import type { Measurement, OpenMeasurement } from '../engine/protocol.ts';
import { StoreProcess } from '../engine/store-process.ts';
import type { OpenBenchOptions } from './options.ts';
import { watchResourceUse, type ResourcePeaks } from './watch.ts';

export interface PhaseResult {
  readonly name: string;
  readonly opened: OpenMeasurement;
  readonly memory: ResourcePeaks;
  readonly filled?: Measurement;
  readonly read?: Measurement;
  /** Resident memory after the reads or, in the fill phase, after background work has finished. */
  readonly rssBytes: number;
}

export interface OverwriteResult {
  readonly opened: OpenMeasurement;
  readonly measured: Measurement;
  readonly budgetBytes: number;
  readonly memory: ResourcePeaks;
  readonly userBytes: number;
  /** Bytes written according to the kernel's per-process count, including background work. */
  readonly writtenBytes: number;
  /** Bytes written according to the device's count, which includes all processes. */
  readonly deviceWrittenBytes?: number;
  /** Bytes written according to the store's own statistics, if it has any. */
  readonly storeWrittenBytes?: number;
  readonly settledDiskBytes: number;
}

export interface OpenResult {
  readonly fill: PhaseResult;
  readonly afterClose: PhaseResult;
  readonly afterKill: PhaseResult;
  readonly overwriting: OverwriteResult;
  readonly userBytes: number;
}

interface Bench extends OpenBenchOptions {
  readonly folder: string;
  readonly say: (line: string) => void;
}

const cacheFraction = 10;
const moreKeys = 0.01;

export async function measurePhases(bench: Bench): Promise<OpenResult> {
  mkdirSync(bench.folder, { recursive: true });
  const { keys, say } = bench;
  const all = keys + Math.ceil(keys * moreKeys);
  say(`fill: ${keys} keys of ${bench.valueBytes} B`);
  const fill = await inProcess(bench, bench.budgetBytes, (process) => fillAndClose(bench, process));
  say(`open after a clean end; read for ${bench.seconds} s; fill ${all - keys} more; kill -9`);
  const afterClose = await inProcess(bench, bench.budgetBytes, (process) => readAndDie(bench, process, all));
  say(`open after the kill; read for ${bench.seconds} s`);
  const afterKill = await inProcess(bench, bench.budgetBytes, (process) => readAndClose(bench, process, all));
  const userBytes = all * (keyBytes + bench.valueBytes);
  const budgetBytes = Math.max(1024 * 1024, Math.round(userBytes / cacheFraction));
  say(`overwrite ${bench.overwrites} keys at random with a budget of ${Math.round(budgetBytes / 2 ** 20)} MiB`);
  const overwriting = await inProcess(bench, budgetBytes, (process) => overwrite(bench, process, all));
  return { fill, afterClose, afterKill, overwriting: { ...overwriting, budgetBytes }, userBytes };
}

interface Fresh {
  readonly process: StoreProcess;
  readonly budgetBytes: number;
  readonly watched: () => ResourcePeaks;
}

async function inProcess<Result>(
  bench: Bench,
  budgetBytes: number,
  run: (fresh: Fresh) => Promise<Result>,
): Promise<Result> {
  const process = new StoreProcess();
  const watched = watchResourceUse(process.pid, bench.folder);
  try {
    return await run({ process, budgetBytes, watched });
  } finally {
    watched();
    await process.stop();
  }
}

function open(bench: Bench, { process, budgetBytes }: Fresh, probe?: number): Promise<OpenMeasurement> {
  const { folder, valueBytes } = bench;
  const options = { store: 'torc', folder, budgetBytes, valueBytes, holdsAll: true } as const;
  return process.call('open', { ...options, ...(probe === undefined ? {} : { probe }) });
}

async function fillAndClose(bench: Bench, fresh: Fresh): Promise<PhaseResult> {
  const opened = await open(bench, fresh);
  const filled = await fresh.process.call('fill', { from: 0, to: bench.keys });
  const { rssBytes } = await fresh.process.call('settle', {});
  const memory = fresh.watched();
  await fresh.process.call('close', {});
  return { name: 'fill', opened, filled, memory, rssBytes };
}

async function readAndDie(bench: Bench, fresh: Fresh, all: number): Promise<PhaseResult> {
  const { process } = fresh;
  const opened = await open(bench, fresh, 0);
  const read = await reads(bench, process, bench.keys);
  const { rssBytes } = await process.call('figures', {});
  await process.call('fill', { from: bench.keys, to: all });
  const memory = fresh.watched();
  await process.kill();
  return { name: 'after a clean end', opened, read, memory, rssBytes };
}

/**
 * Opens the store, verifies the keys that were written after the fill phase, measures random reads, and closes the
 * store. The first get reads the last key written, which was acknowledged just before the store's process was killed.
 */
async function readAndClose(bench: Bench, fresh: Fresh, all: number): Promise<PhaseResult> {
  const { process } = fresh;
  const opened = await open(bench, fresh, all - 1);
  await process.call('verify', { from: bench.keys, to: all });
  const read = await reads(bench, process, all);
  const { rssBytes } = await process.call('figures', {});
  const memory = fresh.watched();
  await process.call('close', {});
  return { name: 'after kill -9', opened, read, memory, rssBytes };
}

/**
 * Measures random reads, in intervals of up to a second. Each interval uses a new random seed, because a single seed
 * would repeat the same keys and cover only a small part of the store.
 */
async function reads(bench: Bench, process: StoreProcess, keys: number): Promise<Measurement> {
  let [way, operations, seconds] = ['', 0, 0];
  for (let seed = 1; seconds < bench.seconds; seed += 1) {
    const piece = Math.max(0.05, Math.min(1, bench.seconds - seconds));
    const measured = await process.call('measure', { row: 'cold-get', keys, seconds: piece, seed });
    way = measured.way;
    operations += measured.operations;
    seconds += measured.seconds;
  }
  return { way, operations, seconds, opsPerSec: operations / seconds };
}

async function overwrite(bench: Bench, fresh: Fresh, keys: number): Promise<Omit<OverwriteResult, 'budgetBytes'>> {
  const { process } = fresh;
  const opened = await open(bench, fresh, 0);
  const before = await process.call('settle', {});
  const measured = await process.call('overwrite', { keys, count: bench.overwrites, seed: 2 });
  const after = await process.call('settle', {});
  const memory = fresh.watched();
  await process.call('close', {});
  const own = (after.storeWrittenBytes ?? 0) - (before.storeWrittenBytes ?? 0);
  const device = (after.deviceWrittenBytes ?? 0) - (before.deviceWrittenBytes ?? 0);
  return {
    opened,
    measured,
    memory,
    userBytes: bench.overwrites * (keyBytes + bench.valueBytes),
    writtenBytes: after.writtenBytes - before.writtenBytes,
    ...(after.deviceWrittenBytes === undefined ? {} : { deviceWrittenBytes: device }),
    ...(after.storeWrittenBytes === undefined ? {} : { storeWrittenBytes: own }),
    settledDiskBytes: after.diskBytes,
  };
}
