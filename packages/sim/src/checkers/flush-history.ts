/**
 * Checks reads of keys that are written through leaders and deleted only by flushes. Every write has its own value.
 *
 * 1. A value is gone once a flush that began after its write has succeeded.
 * 2. A key with an acknowledged value is absent only if a flush may have run after that write.
 * 3. Within a partition, a flush that deletes a key also deletes all keys that were written before it.
 */
import type { OperationOutcome } from './job-queue.ts';

export interface TimedCall {
  readonly sentMs: number;
  /** For a call that has not succeeded, the time after which it can no longer take effect. */
  readonly endedMs: number;
  readonly outcome: OperationOutcome;
}

export interface KeyWrite extends TimedCall {
  readonly key: string;
  readonly value: string;
}

export interface KeysRead extends Omit<TimedCall, 'outcome'> {
  /** `undefined` for an absent key. Several keys were read atomically, and lie in one partition. */
  readonly values: ReadonlyMap<string, string | undefined>;
}

export interface FlushHistory {
  readonly writes: KeyWrite[];
  readonly flushes: TimedCall[];
  readonly reads: KeysRead[];
}

/** Returns the first violation, if any. */
export function checkFlushHistory({ flushes, reads, writes }: FlushHistory): string | undefined {
  const byValue = new Map(writes.map((write) => [write.value, write]));
  const acknowledged = writes.filter(({ outcome }) => outcome === 'applied');
  for (const read of reads) {
    const [shown, deleted]: [KeyWrite[], KeyWrite[]] = [[], []];
    for (const [key, value] of read.values) {
      const write =
        value === undefined
          ? acknowledged.findLast((one) => one.key === key && one.endedMs < read.sentMs)
          : byValue.get(value);
      if (value !== undefined && write?.key !== key) return `${key} has the value ${value}, which it was never given`;
      if (write?.outcome === 'applied') (value === undefined ? deleted : shown).push(write);
    }
    const revived = shown.find((write) =>
      flushes.some((one) => one.outcome === 'applied' && write.endedMs < one.sentMs && one.endedMs < read.sentMs),
    );
    if (revived !== undefined) return `${revived.key} has the value ${revived.value} after a flush`;
    const lost = deleted.find(
      (write) => !flushes.some((one) => one.endedMs >= write.sentMs && one.sentMs <= read.endedMs),
    );
    if (lost !== undefined) return `${lost.key} has lost the value ${lost.value} without a flush`;
    const spared = shown.find((write) => deleted.some(({ sentMs }) => write.endedMs < sentMs));
    if (spared !== undefined) return `a flush has spared ${spared.key}, and deleted a key that was written later`;
  }
  return undefined;
}

export interface StampedCall extends TimedCall {
  /** Bounds on the time in the call's stamps, from the slowest and the fastest clock. */
  readonly minStampMs: number;
  readonly maxStampMs: number;
}

/**
 * Checks the final state of a key whose only write was acknowledged, and may have been a hint. Stamps order a hint and
 * a flush, so either state is right if the clocks can explain it.
 */
export function checkFlushedHint(
  key: string,
  write: StampedCall,
  isPresent: boolean,
  flushes: readonly StampedCall[],
): string | undefined {
  const isFlushed = flushes.some((one) => one.outcome === 'applied' && one.minStampMs > write.maxStampMs);
  if (isPresent) return isFlushed ? `the hinted key ${key} exists after a flush` : undefined;
  const mayBeFlushed = flushes.some((one) => one.maxStampMs >= write.minStampMs);
  return mayBeFlushed ? undefined : `the hinted key ${key} is lost without a flush`;
}
