/**
 * Makes Torc use as little memory in the benchmark as an installed build does. The benchmark runs Torc from TypeScript
 * source, which normally takes more memory. Two measures remove the difference:
 * - Node's compile cache is filled in advance. Node then need not load its TypeScript type stripper, which takes 30 MiB
 *   per thread.
 * - The heap is limited with the same settings that `torc start` uses.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { StoreProcess } from '../engine/store-process.ts';

/**
 * The warm-up workload that fills Node's compile cache. It is large enough to trigger flushes and compactions, so that
 * the flush and compaction code is cached too.
 */
const warmUp = { keys: 100_000, budgetBytes: 4 * 1024 * 1024, valueBytes: 100 } as const;

/**
 * Fills Node's compile cache and limits the heap, for all child processes that are started afterwards. With these
 * settings, running Torc from source takes no more memory than running an installed build.
 */
export async function matchBuiltMemoryUse(dataRoot: string, say: (line: string) => void): Promise<void> {
  say('warm up: the runtime keeps the sources without their types');
  process.env['NODE_COMPILE_CACHE'] = join(dataRoot, 'compiled');
  const small = new URL('./small-heap.ts', import.meta.url).href;
  process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} --import=${small}`.trim();
  const folder = join(dataRoot, 'warm-up');
  mkdirSync(folder);
  const store = new StoreProcess();
  try {
    const { keys, ...options } = warmUp;
    await store.call('open', { store: 'torc', folder, holdsAll: true, ...options });
    await store.call('fill', { from: 0, to: keys });
    await store.call('settle', {});
    await store.call('close', {});
  } finally {
    await store.stop();
  }
  rmSync(folder, { recursive: true });
}
