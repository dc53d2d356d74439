/** Explicit garbage collection, for memory that V8 would otherwise free too late. */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { largeBuffers } from '@torc/base/large-buffers';

let collect: (() => void) | undefined;

/** Runs a full collection of this thread's heap. */
export function collectGarbage(): void {
  if (collect === undefined) {
    // V8 offers its collector only as the global `gc`, in contexts that are created after this flag has been set.
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('gc') as () => void;
  }
  collect();
}

/** Enables this thread's pool of large buffers. It may force collections, so the thread must belong to Torc. */
export function reuseLargeBuffers(): void {
  largeBuffers.enable({
    setTimer: (delayMs, callback) => void setTimeout(callback, delayMs).unref(),
    collectGarbage,
    externalBytes: () => getHeapStatistics().external_memory,
  });
}
