/** The I/O interfaces (ports) and buffers that the engine's background jobs use. */
import type { Clock } from '@torc/base/ports/clock';
import type { Compressor } from '@torc/base/ports/compressor';
import type { Disk } from '@torc/base/ports/disk';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { BlockedBloomFilter } from '../filter/blocked-bloom-filter.ts';
import type { IoBufferPool } from '../sstable/io-buffer-pool.ts';

export interface JobPorts {
  readonly disk: Disk;
  readonly compressor: Compressor;
  readonly clock: Clock;
  readonly probe: TestInstrumentationProbe;
}

/** The resources of one worker: its ports, and a pool of large buffers that its jobs reuse. */
export interface WorkerResources extends JobPorts {
  readonly bufferPool: IoBufferPool;
}

/**
 * The resources of a job that writes tables. `keyFilter` is the engine-wide Bloom filter, to which the job adds the
 * keys that it writes.
 */
export interface TableJobResources extends WorkerResources {
  readonly keyFilter?: BlockedBloomFilter;
}

/**
 * Returns the job's resources plus the engine-wide Bloom filter, whose bits are in `buffer`. The job adds the keys that
 * it writes to this filter. `buffer` is undefined if the keys are not to be added.
 */
export function jobResourcesWithGlobalKeyFilter(
  parts: WorkerResources,
  buffer: SharedArrayBuffer | undefined,
): TableJobResources {
  return buffer === undefined ? parts : { ...parts, keyFilter: new BlockedBloomFilter(buffer) };
}
