/** Maps the benchmark's memory budget to Torc's options. */
import { DEFAULT_NODE_OPTIONS, type NodeOptions } from '@torc/node/options';

interface TorcMemoryOptions {
  /** The engine's total budget for memtables and caches. */
  readonly memoryBytes: number;
  /** The size of one memtable. Memtables count towards `memoryBytes`. */
  readonly memtableBytes: number;
}

const mib = 1024 * 1024;
const smallBudget = 64 * mib;
const { memoryBytes: usualMemory, memtableBytes: usualMemtable } = DEFAULT_NODE_OPTIONS.engine;

/**
 * Returns Torc's memory options for a benchmark that gives each store a cache of `cacheBytes`.
 * - For a large cache, Torc uses its default memtable size. Its total memory is its default or `cacheBytes`, whichever
 *   is larger.
 * - For a small cache, Torc's total memory is `cacheBytes` plus three memtables of 4 MiB. The memtables are extra for
 *   parity with LevelDB, whose write buffers do not count towards its cache size.
 */
function memoryOptionsForCache(cacheBytes: number): TorcMemoryOptions {
  if (cacheBytes >= smallBudget) {
    return { memoryBytes: Math.max(usualMemory, cacheBytes), memtableBytes: usualMemtable };
  }
  const memtableBytes = 4 * mib;
  return { memoryBytes: cacheBytes + 3 * memtableBytes, memtableBytes };
}

export function torcOptions(cacheBytes: number): NodeOptions {
  return { ...DEFAULT_NODE_OPTIONS, engine: { ...DEFAULT_NODE_OPTIONS.engine, ...memoryOptionsForCache(cacheBytes) } };
}
