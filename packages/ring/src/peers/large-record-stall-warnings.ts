/**
 * Extends stall warnings to the storage work for large records. A large peer message causes a warning of its own, but
 * later steps can block the event loop too: writing and syncing the record's log batch, finishing its flush (which
 * rereads log segments and frees memory), and reading its table block.
 */
import type { Engine } from '@torc/storage/engine';
import type { EventLoopStallWarningExchange } from './event-loop-stall-warning-exchange.ts';

/** Storage work on smaller records takes far less time than any timeout. */
const LARGE_RECORD_BYTES = 4 * 1024 * 1024;

export function warnOfLargeRecords(engine: Engine, warnings: EventLoopStallWarningExchange): void {
  const { blocks, memtables } = engine.parts;
  const isLargeBatchOpen = (): boolean =>
    engine.openBytes >= LARGE_RECORD_BYTES && memtables.largestBytes >= LARGE_RECORD_BYTES;
  let largeBatch = 0;
  engine.beforeBatch(() => {
    if (!isLargeBatchOpen()) return;
    largeBatch = engine.openBatch;
    warnings.announce(engine.openBytes);
  });
  blocks.beforeRead = (storedBytes) => {
    if (storedBytes >= LARGE_RECORD_BYTES) warnings.announce(storedBytes);
  };
  warnings.hasPendingWork = () =>
    isLargeBatchOpen() ||
    engine.durableBatch < largeBatch ||
    memtables.frozen.some(({ memtable }) => memtable.arena.largestBytes >= LARGE_RECORD_BYTES);
}
