/** Runs an operation as the server does: if it needs data from disk, loads that data and runs it again. */
import type { TorcNode } from '@torc/node/node';
import { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';

export type RunUntilPromiseSettles = <T>(work: Promise<T>) => Promise<T>;

/**
 * Runs `work`. If that needs data from disk, loads `keys` and runs `work` again. `work` must therefore have no side
 * effects until it has read all of `keys`.
 */
export async function retryAfterDiskRead<T>(
  node: TorcNode,
  keys: readonly Uint8Array[],
  settle: RunUntilPromiseSettles,
  work: () => T,
): Promise<T> {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof NeedsDisk)) throw error;
  }
  await settle(node.load(keys.map((key) => new EngineKey().pointAt(0, key, 0, key.length))));
  return node.withLoaded(work);
}
