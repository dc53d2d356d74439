/**
 * Sizes V8's heap in a process dedicated to one Torc node. The node's data is stored off-heap and counts against its
 * memory budget. The heap holds only small objects, most of which refer to off-heap arrays. The budget does not cover
 * the heap, which by default grows in two ways:
 *
 * 1. The young generation grows beyond 48 MiB.
 * 2. The old generation may grow to several times its live size, and its garbage retains off-heap arrays.
 *
 * Unlike heap size limits, these flags can be set after startup, because V8 reads them whenever the heap is about to
 * grow. They apply to the whole process, including workers, so embedded nodes do not set them.
 */
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';

/**
 * From this memory budget on, the heap gets about 40 MiB more. Requests that wait for another node are then collected
 * young instead of being copied, and full collections, which pause for about 10 ms, are rare.
 */
const LARGE_BUDGET_BYTES = 256 * 1024 * 1024;

/** How far the old generation may grow over its live size before the next full collection. */
const OLD_GROWTH_PERCENT = { small: 30, large: 100 };

/** Lets the young generation reach the limit of `relaunch.ts` in one step, once a load needs it. */
const YOUNG_GROWTH_FACTOR = 8;

/** Maximum size of the objects that V8 relocates to defragment the heap, per full garbage collection. */
const MAX_COMPACTED_MIB = 1;

/** The number of full collections that an unused hidden class survives if compiled code refers to it. */
const HIDDEN_CLASS_LIFETIME_COLLECTIONS = 1000;

/** Keeps the young generation at its current size. Call this before loading modules, which would enlarge it. */
export function stopYoungGenerationGrowth(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
}

/** Limits the heap's growth according to the node's memory budget. Call this before starting a worker thread. */
export function limitV8HeapGrowth(memoryBytes: number): void {
  const isLarge = memoryBytes >= LARGE_BUDGET_BYTES;
  const hasYoungLimit = [...process.execArgv, process.env['NODE_OPTIONS'] ?? ''].some((flag) =>
    /max.semi.space/.test(flag),
  );
  setFlagsFromString(`--semi-space-growth-factor=${isLarge && hasYoungLimit ? YOUNG_GROWTH_FACTOR : 1}`);
  setFlagsFromString(`--heap-growing-percent=${isLarge ? OLD_GROWTH_PERCENT.large : OLD_GROWTH_PERCENT.small}`);
  // V8 reads this limit when it creates a heap, so it now affects only workers. The limit of the main thread would
  // override the smaller one that they request (`ports/executor-worker.ts`).
  if (hasYoungLimit) setFlagsFromString('--max-semi-space-size=1');
  // Disable V8's pretenuring. With pretenuring, once some objects created at one place in the code have lived long, V8
  // allocates all later objects from that place directly in the old generation. Decoded topologies are an example of
  // such objects.
  setFlagsFromString('--no-allocation-site-pretenuring');
  // Objects such as write sets exist only during a command. By default V8 soon collects their hidden classes, and must
  // then discard and recompile all code that uses them.
  setFlagsFromString(`--retain-maps-for-n-gc=${HIDDEN_CLASS_LIFETIME_COLLECTIONS}`);
  keepCollectionsShort();
}

/**
 * Shortens garbage collection pauses. Pauses grow when V8 compacts the heap or waits for its helper threads, so this
 * limits compaction and disables most helper threads. The threads for marking and sweeping stay enabled, because they
 * cannot safely be disabled after startup. Compaction must stay enabled too: without it, bulk loads of a sorted set
 * fragment the old generation, which then grows although its live size is constant.
 */
function keepCollectionsShort(): void {
  setFlagsFromString(`--compaction-max-evacuated-bytes-mb=${MAX_COMPACTED_MIB}`);
  const off = [
    'parallel-scavenge',
    'parallel-compaction',
    'parallel-pointer-update',
    'parallel-gc-clearing',
    'concurrent-array-buffer-sweeping',
  ];
  for (const flag of off) setFlagsFromString(`--no-${flag}`);
}
