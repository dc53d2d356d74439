/** Measures the live memory of a thread that runs long scripts, so that their garbage does not count against them. */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Returns a function that collects this thread's garbage, and returns the growth of its heap since this call. */
export function createHeapGrowthGauge(): () => number {
  const baseBytes = getHeapStatistics().used_heap_size;
  let collect: (() => void) | undefined;
  return () => {
    collect ??= garbageCollector();
    collect();
    return Math.max(0, getHeapStatistics().used_heap_size - baseBytes);
  };
}

/** V8 offers its collector only as the global `gc`, in contexts that are created after this flag has been set. */
function garbageCollector(): () => void {
  setFlagsFromString('--expose-gc');
  return runInNewContext('gc') as () => void;
}
