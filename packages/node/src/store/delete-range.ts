/**
 * Deletes a range of keys in small batches. The keys are listed from a snapshot, and each live key gets its own
 * tombstone, as in a normal delete. A write that arrives meanwhile survives in two cases: its key is not in the
 * snapshot, or the range delete has already passed that key.
 */
import { siblingCount, winnerIsTombstone } from '@torc/base/record/single';
import { EngineKey, type KeyRange } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '../node-parts.ts';
import { RecordWalk } from './record-walk.ts';
import { NextVersion, ReadView } from './views.ts';

const PAGE_KEYS = 256;

/** Records between yields to the event loop. Loading a page does not yield if its keys are in memory. */
const PAUSE_EVERY = 1024;

type Parts = Pick<NodeParts, 'clock' | 'engine' | 'expirer' | 'recordStore'>;

/**
 * Deletes the keys in the range, and returns their number. The deletes are durable once the current log batch is
 * synced. `requireGoing` is called between pages, and may throw to abort. Throws a `Refusal` if a write is rejected.
 */
export async function deleteRange(parts: Parts, range: KeyRange, requireGoing: () => void): Promise<number> {
  const { engine } = parts;
  const snapshot = engine.snapshots.take();
  let deleted = 0;
  try {
    const walk = new RecordWalk(engine, snapshot, range);
    let page: EngineKey[] = [];
    let records = 0;
    for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
      records += 1;
      if (records % PAUSE_EVERY === 0) {
        await engine.pause();
        requireGoing();
      }
      const { recordBytes, recordStart } = walk;
      if (winnerIsTombstone(recordBytes, recordStart) && siblingCount(recordBytes, recordStart) === 1) continue;
      const { bucket, bytes, start, end } = walk.key;
      page.push(new EngineKey().aim(bucket, bytes.slice(start, end), 0, end - start));
      if (page.length < PAGE_KEYS) continue;
      requireGoing();
      deleted += await deletePage(parts, page);
      page = [];
    }
    return deleted + (await deletePage(parts, page));
  } finally {
    snapshot.close();
  }
}

async function deletePage({ clock, engine, expirer, recordStore }: Parts, keys: readonly EngineKey[]): Promise<number> {
  const view = new ReadView();
  const next = new NextVersion();
  await engine.load(keys, new RecordView());
  return engine.withLoaded(() => {
    recordStore.prepare();
    let deleted = 0;
    for (const key of keys) {
      if (recordStore.read(key, view)) {
        recordStore.write(key, next.deletion());
        deleted += 1;
      } else {
        // Delete an expired value too, because it counts in DBSIZE until it is deleted.
        expirer.expire(key, clock.wallMs());
      }
    }
    return deleted;
  });
}
