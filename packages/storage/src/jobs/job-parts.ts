/** The ports and buffers that the engine's jobs work with. */
import type { Clock } from '@torc/base/ports/clock';
import type { Compressor } from '@torc/base/ports/compressor';
import type { Disk } from '@torc/base/ports/disk';
import type { Probe } from '@torc/base/ports/probe';
import { KnownKeys } from '../filter/known-keys.ts';
import type { PieceMemory } from '../sstable/piece-memory.ts';

export interface JobPorts {
  readonly disk: Disk;
  readonly compressor: Compressor;
  readonly clock: Clock;
  readonly probe: Probe;
}

/** The resources of one worker's jobs: its ports, and the large buffers that they share one after the other. */
export interface WorkerParts extends JobPorts {
  readonly pieces: PieceMemory;
}

/** For jobs that write tables. `known` is the engine's shared filter over the keys of many tables. */
export interface TableParts extends WorkerParts {
  readonly known?: KnownKeys;
}

/** Without a buffer the filter has all keys that the job will write. */
export function withKnown(parts: WorkerParts, buffer: SharedArrayBuffer | undefined): TableParts {
  return buffer === undefined ? parts : { ...parts, known: new KnownKeys(buffer) };
}
