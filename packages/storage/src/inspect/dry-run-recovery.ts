/** Tests whether the engine could open a directory, by running its recovery on a disk that discards all writes. */
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { closeAfter } from '../file-access.ts';
import { GlobalKeyFilter } from '../filter/global-key-filter.ts';
import { ChunkPool } from '../memtable/chunk-pool.ts';
import { MemtableSet } from '../memtable/memtable-set.ts';
import type { EngineOptions } from '../options.ts';
import { type RecoveredEngine, recoverEngine } from '../recovery.ts';
import { VersionSet } from '../version/version-set.ts';
import type { InspectPorts } from './inspect-ports.ts';
import { WriteDiscardingDisk } from './write-discarding-disk.ts';

/**
 * Checks that the engine could open the data directory, and otherwise throws the error that startup would throw. No
 * process may write to the directory during the check.
 */
export function requireRecoverableDirectory(ports: InspectPorts, options: EngineOptions): void {
  withDryRunRecovery(ports, options, () => {});
}

/** Recovers the directory in memory, and keeps its tables open while `work` runs. */
export function withDryRunRecovery<T>(
  { disk, compressor, random }: InspectPorts,
  options: EngineOptions,
  work: (recovered: RecoveredEngine, versionSet: VersionSet) => T,
): T {
  const ports = { disk: new WriteDiscardingDisk(disk), compressor, random, probe: NO_OP_PROBE };
  const nothing = (): void => {};
  const versionSet = new VersionSet(ports, new GlobalKeyFilter({ minBytes: 0, maxBytes: 0 }), nothing, nothing);
  const newMemtables = (key0: number, key1: number): MemtableSet => new MemtableSet(key0, key1, new ChunkPool(0));
  return closeAfter(versionSet, () => work(recoverEngine(ports, options, versionSet, newMemtables), versionSet));
}
