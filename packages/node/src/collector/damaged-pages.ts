/**
 * Lets the collector of a standalone node get past a damaged block. The part of the block that belongs to a deleted
 * collection is discarded from its table, so that the other pages can be listed and freed. A ring instead rebuilds the
 * replica (`replication/recovery/damaged-block-repair.ts`).
 *
 * Discarding cannot be undone, and may uncover older versions of the pages. It therefore needs a durable state in which
 * no head has the collection's id. A head can get an id only from another head, so that state is final.
 */
import { DamageError } from '@torc/base/errors';
import { winningSiblingType, winningSiblingValueOffset } from '@torc/base/record/encoded-record';
import { readCollectionId } from '@torc/collections/pages/head';
import { type CollectionId, COLLECTION_OWNER_KEY_PAGE_NUMBER } from '@torc/collections/pages/page-store';
import { discardDamagedRangesWithin, markKeyRangeDamaged } from '@torc/storage/maintenance/damage';
import { EngineKey, keyRangeOfBucket } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import { ScanBlockSource } from '@torc/storage/read/scan-block-source';
import { type GarbageEntry, isCollectionValueType } from '../store/collections/garbage-queue.ts';
import { keyRangeOfCollectionPages } from '../store/collections/page-key.ts';
import { RecordWalk } from '../store/record-walk.ts';
import type { PageCollectorStepDeps } from './page-collector-step.ts';

/** Records between yields to the event loop. */
const PAUSE_EVERY = 512;

type Deps = Pick<PageCollectorStepDeps, 'engine' | 'keyLocks' | 'recordStore'>;

/** Handles the error of a step on `garbage`. Resolves to whether another step may get further. */
export async function discardDamagedPages(
  deps: Deps,
  garbage: GarbageEntry,
  error: DamageError,
  isClosed: () => boolean,
): Promise<boolean> {
  const { engine, keyLocks } = deps;
  const { db, id } = garbage;
  await markKeyRangeDamaged(engine, error);
  if (isClosed() || keyLocks.building.has(id.stamp)) return false;
  engine.commitOrThrow();
  const owner = ownerOf(deps, garbage);
  const mayHaveHead = owner === undefined ? await anyHeadHas(deps, garbage, isClosed) : headHas(deps, owner, id);
  if (mayHaveHead || isClosed()) return false;
  garbage.hasNoHead ||= owner === undefined;
  return discardDamagedRangesWithin(engine, keyRangeOfCollectionPages(db, id));
}

/** Returns the key that the owner page names, or `undefined` if that page is missing or damaged. */
function ownerOf({ engine, recordStore }: Deps, { db, id }: GarbageEntry): EngineKey | undefined {
  try {
    const page = engine.withLoaded(() => recordStore.pages.read(db, id, COLLECTION_OWNER_KEY_PAGE_NUMBER, true));
    return page && new EngineKey().pointAt(db, page.bytes, page.start + 1, page.end);
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    return undefined;
  }
}

function headHas({ engine }: Deps, key: EngineKey, id: CollectionId): boolean {
  const view = new RecordView();
  return engine.withLoaded(() => engine.read(key, view)) && hasId(view.bytes, view.start, id);
}

/** Searches the whole database. Rejects with a `DamageError` if some of its keys cannot be read. */
async function anyHeadHas({ engine }: Deps, { db, id }: GarbageEntry, isClosed: () => boolean): Promise<boolean> {
  const snapshot = engine.snapshots.take();
  try {
    const walk = new RecordWalk(
      engine,
      snapshot,
      keyRangeOfBucket(db),
      new ScanBlockSource(engine.parts.blocks, engine.parts.compressor),
    );
    let count = 0;
    for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
      if (hasId(walk.recordBytes, walk.recordStart, id) || isClosed()) return true;
      count += 1;
      if (count % PAUSE_EVERY === 0) await engine.pause();
    }
    return false;
  } finally {
    snapshot.close();
  }
}

function hasId(record: Uint8Array, start: number, { actor, stamp }: CollectionId): boolean {
  const found = isCollectionValueType(winningSiblingType(record, start))
    ? readCollectionId(record, winningSiblingValueOffset(record, start))
    : undefined;
  return found?.stamp === stamp && found.actor === actor;
}
