/** Tests whether the engine could open a directory, by running its recovery on a disk that discards all writes. */
import type { Compressor } from '@torc/base/ports/compressor';
import type { Disk } from '@torc/base/ports/disk';
import { SILENT_PROBE } from '@torc/base/ports/probe';
import type { Random } from '@torc/base/ports/random';
import { KnownKeys } from '../filter/known-keys.ts';
import { ChunkPool } from '../memtable/chunk-pool.ts';
import { MemtableSet } from '../memtable/memtable-set.ts';
import type { EngineOptions } from '../options.ts';
import { type Recovered, recoverEngine } from '../recovery.ts';
import { TableShelf } from '../version/table-shelf.ts';
import { ScratchDisk } from './scratch-disk.ts';

export interface OpenPorts {
  readonly disk: Disk;
  readonly compressor: Compressor;
  readonly random: Random;
}

/**
 * Checks that the engine could open the data directory, and otherwise throws the error that startup would throw. No
 * process may write to the directory during the check.
 */
export function requireOpens(ports: OpenPorts, options: EngineOptions): void {
  withRecovered(ports, options, () => {});
}

/** Recovers the directory in memory, and keeps its tables open while `work` runs. */
export function withRecovered<T>(
  { disk, compressor, random }: OpenPorts,
  options: EngineOptions,
  work: (recovered: Recovered, shelf: TableShelf) => T,
): T {
  const ports = { disk: new ScratchDisk(disk), compressor, random, probe: SILENT_PROBE };
  const nothing = (): void => {};
  const shelf = new TableShelf(ports, KnownKeys.forMemory(0), nothing, nothing);
  try {
    const newMemtables = (key0: number, key1: number): MemtableSet => new MemtableSet(key0, key1, new ChunkPool(0));
    return work(recoverEngine(ports, options, shelf, newMemtables), shelf);
  } finally {
    shelf.close();
  }
}
