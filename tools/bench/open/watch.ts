/**
 * Monitors a store's process and folder from outside, so that it works even while the store's event loop is blocked.
 */
import { diskBytes, residentBytes } from '../engine/usage.ts';

const everyMs = 100;

export interface ResourcePeaks {
  /** Peak resident memory, as recorded by the kernel. */
  readonly peakRssBytes: number;
  /**
   * The highest resident memory of the process, sampled every 100 ms. `seenDiskBytes` is the highest disk usage,
   * sampled in the same way.
   */
  readonly seenRssBytes: number;
  readonly seenDiskBytes: number;
}

/** Starts monitoring. The returned function stops, and returns the results. */
export function watchResourceUse(pid: number, folder: string): () => ResourcePeaks {
  let peakRssBytes = 0;
  let seenRssBytes = 0;
  let seenDiskBytes = 0;
  const look = (): void => {
    const { now, peak } = residentBytes(pid);
    peakRssBytes = Math.max(peakRssBytes, peak);
    seenRssBytes = Math.max(seenRssBytes, now);
    seenDiskBytes = Math.max(seenDiskBytes, diskBytes(folder));
  };
  const timer = setInterval(look, everyMs);
  return () => {
    clearInterval(timer);
    look();
    return { peakRssBytes, seenRssBytes, seenDiskBytes };
  };
}
