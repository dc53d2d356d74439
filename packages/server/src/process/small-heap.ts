/**
 * Sets V8 flags that keep the heap small in a process dedicated to one Torc node. The node's data is stored off-heap
 * and counts against its memory budget. The heap holds only small objects, most of which refer to off-heap arrays. The
 * budget does not cover the heap, which by default grows in two ways:
 *
 * 1. The young generation grows beyond 48 MiB. The flags keep it at its current size, about 2 MiB.
 * 2. The old generation may grow to several times its live size, and its garbage retains off-heap arrays. The flags
 *    limit the growth to 30%, or to the few MiB that V8 always allows.
 *
 * Neither restriction slows down inserts or overwrites. Unlike heap size limits, these flags can be set after startup,
 * because V8 reads them whenever the heap is about to grow. They apply to the whole process, including workers, so
 * embedded nodes do not set them.
 */
import process from 'node:process';
import { setFlagsFromString } from 'node:v8';

const OLD_GROWTH_PERCENT = 30;
/** Maximum size of the objects that V8 relocates to defragment the heap, per full garbage collection. */
const MAX_COMPACTED_MIB = 1;

/** Sets the V8 flags that limit heap growth. Call this early: the flags do not shrink a heap that has already grown. */
export function limitV8HeapGrowth(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
  setFlagsFromString(`--heap-growing-percent=${OLD_GROWTH_PERCENT}`);
  // Disable V8's pretenuring. With pretenuring, once some objects created at one place in the code have lived long, V8
  // allocates all later objects from that place directly in the old generation. Decoded topologies are an example of
  // such objects.
  setFlagsFromString('--no-allocation-site-pretenuring');
  keepCollectionsShort();
}

/**
 * Shortens garbage collection pauses. Pauses grow when V8 compacts the heap or waits for its helper threads, so this
 * limits compaction and disables most helper threads. The threads for marking and sweeping stay enabled, because they
 * cannot safely be disabled after startup. Compaction must stay enabled too: without it, bulk loads of a sorted set
 * fragment the old generation, which then grows although its live size is constant.
 */
function keepCollectionsShort(): void {
  const off = ['parallel-scavenge', 'parallel-compaction', 'parallel-pointer-update'];
  off.push('concurrent-array-buffer-sweeping');
  // V8 prints an error for an unknown flag, so these are set only on Node.js 26 and later, which has both.
  if (Number.parseInt(process.versions.node, 10) >= 26) {
    off.push('parallel-gc-clearing');
    setFlagsFromString(`--compaction-max-evacuated-bytes-mb=${MAX_COMPACTED_MIB}`);
  }
  for (const flag of off) setFlagsFromString(`--no-${flag}`);
}
