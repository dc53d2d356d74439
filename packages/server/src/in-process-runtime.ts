/**
 * The runtime of a node that shares its process with other nodes. Each node has its own clock, disk and job executor
 * objects, so it can be stopped or killed separately. The runtime uses little memory, because a test may run many
 * nodes.
 */
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import type { Disk } from '@torc/base/ports/disk';
import type { NodePorts } from '@torc/node/compose';
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from '@torc/node/options';
import { createStorageJobs } from '@torc/storage/jobs';
import type { EngineOptions } from '@torc/storage/options';
import { useNativeBulkMemory } from './ports/bulk-memory-native.ts';
import { SystemClock } from './ports/clock-system.ts';
import { NativeCompressor } from './ports/compressor-native.ts';
import { FencedDisk } from './ports/disk-fence.ts';
import { InlineExecutor } from './ports/executor-inline.ts';
import { SystemRandom } from './ports/random-system.ts';

const MIB = 1024 * 1024;

/**
 * Storage engine options for a small footprint: small buffers and files, no preallocated log space, no reserved disk
 * space, and no background scrubbing.
 */
const SMALL_ENGINE: Partial<EngineOptions> = {
  segmentBytes: 4 * MIB,
  aheadBytes: 0,
  reserveBytes: 0,
  memoryBytes: 32 * MIB,
  memtableBytes: 4 * MIB,
  logBytes: 32 * MIB,
  tableBytes: 8 * MIB,
  scrubBytesPerSecond: 0,
};

export class InProcessRuntime {
  readonly ports: NodePorts & { readonly clock: SystemClock; readonly executor: InlineExecutor };
  readonly options: NodeOptions;
  readonly #fence: FencedDisk;

  constructor(disk: Disk, options: Pick<NodeOptions, 'buckets'> & Partial<Pick<NodeOptions, 'advice'>>) {
    this.#fence = new FencedDisk(disk);
    useNativeBulkMemory();
    const clock = new SystemClock();
    const compressor = new NativeCompressor();
    const shared = { clock, compressor, disk: this.#fence, probe: NO_OP_PROBE };
    this.ports = { ...shared, random: new SystemRandom(), executor: new InlineExecutor(createStorageJobs(shared)) };
    this.options = {
      ...DEFAULT_NODE_OPTIONS,
      ...options,
      engine: { ...DEFAULT_NODE_OPTIONS.engine, ...SMALL_ENGINE },
    };
  }

  /** Stops the job executor and the clock. Call this after the node has been closed. */
  async close(): Promise<void> {
    await this.ports.executor.close();
    this.ports.clock.close();
  }

  /** Simulates a crash: the node's timers and disk stop working. Resolves when another node may reuse the disk. */
  async kill(): Promise<void> {
    this.ports.clock.close();
    await this.#fence.fence();
  }
}
