/** A paged scan of keys with their values, for tests and benchmarks of the `RecordWalk` iterator. */
import {
  winningSiblingIsLive,
  winningSiblingValueOffset,
  winningSiblingValueLength,
} from '@torc/base/record/encoded-record';
import type { TorcNode } from '@torc/node/node';
import { keyRangeOfBucket } from '@torc/storage/key';
import { RecordWalk, type ScanResumePoint } from '@torc/node/store/record-walk';

/** Receives a key and its value as byte ranges, which are valid only during the call. */
type ValueVisit = (
  key: Uint8Array,
  keyStart: number,
  keyEnd: number,
  value: Uint8Array,
  valueStart: number,
  valueEnd: number,
) => void;

/** Records between yields to the event loop. */
const PAUSE_EVERY = 1024;

/**
 * Calls `visit` for at most `limit` live keys of a last-write-wins database, starting after the cursor `after`. The
 * keys are read from one snapshot, in order of their hash ring position and then of their bytes. Returns the cursor for
 * the next page, or `undefined` if no keys remain.
 */
export async function scanLiveKeyValues(
  node: TorcNode,
  db: number,
  after: ScanResumePoint | undefined,
  limit: number,
  visit: ValueVisit,
): Promise<ScanResumePoint | undefined> {
  const { engine } = node;
  const wallMs = node.wallMs();
  const snapshot = engine.snapshots.take();
  try {
    const walk = new RecordWalk(engine, snapshot, keyRangeOfBucket(db));
    let left = limit;
    let last: ScanResumePoint | undefined;
    for (let more = await walk.begin(after); more; more = walk.nextNow() ?? (await walk.next())) {
      if (left === 0) return last;
      if (!winningSiblingIsLive(walk.recordBytes, walk.recordStart, wallMs)) continue;
      const { key, recordBytes, recordStart } = walk;
      const value = winningSiblingValueOffset(recordBytes, recordStart);
      visit(
        key.bytes,
        key.start,
        key.end,
        recordBytes,
        value,
        value + winningSiblingValueLength(recordBytes, recordStart),
      );
      left -= 1;
      // At the last key of the page, save the position from which the next page continues. This is not done for every
      // key, because `walk.place()` copies the key.
      if (left === 0) last = walk.place();
      else if (left % PAUSE_EVERY === 0) await engine.pause();
    }
    return undefined;
  } finally {
    snapshot.close();
  }
}
