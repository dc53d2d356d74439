/** Reads strings and lists from a joint snapshot, directly from the members that hold its parts. */
import { ByteRange } from '@torc/base/byte-range';
import { asciiBytes, compareBytes, latin1Text } from '@torc/base/bytes';
import {
  winningSiblingIsTombstone,
  winningSiblingType,
  winningSiblingValueLength,
  winningSiblingValueOffset,
} from '@torc/base/record/encoded-record';
import { LIST, PAGED_STRING, STRING } from '@torc/base/record/value-type';
import { Collection } from '@torc/collections/collection';
import { NO_OP_PAGE_MEMORY_RELEASE_COUNTER } from '@torc/collections/pages/page-store';
import { DEFAULT_TREE_SIZE_LIMITS } from '@torc/collections/pages/tree-size-limits';
import { ELEMENTS_TREE_INDEX } from '@torc/collections/types/list';
import { PagedString } from '@torc/collections/types/paged-string';
import { CollectionStore, type PageReader } from '@torc/node/store/collections/collection-store';
import { PageKey } from '@torc/node/store/collections/page-key';
import type { JointSnapshotPlan } from '@torc/server/admin/backup-plan';
import { type BlockRequest, type Cursor, CURSOR_AT_ENTRY, CURSOR_NEEDS_DISK_READ } from '@torc/storage/cursor';
import type { Engine } from '@torc/storage/engine';
import { EngineKey, KEY_PREFIX_BYTES, writeKeyPrefix } from '@torc/storage/key';
import type { Snapshot } from '@torc/storage/read/snapshot';
import type { ClusterWorld } from '../cluster-world.ts';

/** Returns a string, the joined elements of a list, or '' for no value. Returns `undefined` if that part is lost. */
export function readFromJointSnapshot(
  world: ClusterWorld,
  { shares }: JointSnapshotPlan,
  db: number,
  name: string,
): string | undefined {
  const key = new EngineKey().pointAt(db, asciiBytes(name), 0, name.length);
  const { position } = key;
  const id = shares.find(
    (one) => one.databases.includes(db) && one.first <= position && position <= one.last,
  )?.snapshot;
  for (const { member } of world.members) {
    const pinned = member?.transactions.heldSnapshots.pin(id ?? '', db, position);
    if (member === undefined || pinned === undefined) continue;
    try {
      return textOf(member.node.engine, pinned.snapshot, key);
    } finally {
      pinned.release();
    }
  }
  return undefined;
}

export function freeJointSnapshot(world: ClusterWorld, { shares }: JointSnapshotPlan): void {
  for (const { member } of world.members) {
    for (const { snapshot = '' } of shares) member?.transactions.heldSnapshots.free(snapshot);
  }
}

function textOf(engine: Engine, snapshot: Snapshot, key: EngineKey): string {
  // The pages of a value share few blocks, and the members' caches are too small for them.
  const blocks = new Map<string, Uint8Array>();
  const load = (wanted: BlockRequest): Uint8Array =>
    blocks.getOrInsertComputed(`${wanted.owner.path}:${wanted.handle.offset}`, () =>
      engine.parts.blocks.loadOwned(wanted),
    );
  const cursor = snapshot.cursor();
  const found = find(cursor, load, key);
  if (found === undefined) return '';
  return textOfValue(key, found, (db, id, number) => find(cursor, load, new PageKey().aim(db, id, number))?.value);
}

export function textOfValue(
  key: EngineKey,
  found: { type: number; value: ByteRange },
  readPage: PageReader['readPage'],
): string {
  if (found.type === STRING) return latin1Text(found.value.view());
  const pages: PageReader = {
    treeSizes: DEFAULT_TREE_SIZE_LIMITS,
    releases: NO_OP_PAGE_MEMORY_RELEASE_COUNTER,
    readPage,
  };
  const store = new CollectionStore(pages, undefined, { key, type: LIST, expiresAtMs: 0, isNew: false });
  const collection = new Collection(store, found.value, false);
  if (found.type === PAGED_STRING) return latin1Text(new PagedString(collection).read());
  const cursor = collection.tree(ELEMENTS_TREE_INDEX).cursor();
  let text = '';
  for (let more = cursor.seekRank(0); more; more = cursor.next()) text += latin1Text(cursor.value().view());
  return text;
}

function find(
  cursor: Cursor,
  load: (wanted: BlockRequest) => Uint8Array,
  key: EngineKey,
): { type: number; value: ByteRange } | undefined {
  const from = new Uint8Array(KEY_PREFIX_BYTES + key.end - key.start);
  writeKeyPrefix(from, 0, key.bucket, key.position);
  from.set(key.bytes.subarray(key.start, key.end), KEY_PREFIX_BYTES);
  let code = cursor.seek(from, 0, from.length);
  for (; code === CURSOR_NEEDS_DISK_READ; code = cursor.seek(from, 0, from.length)) {
    if (cursor.wants !== undefined) cursor.provide(load(cursor.wants));
  }
  if (code !== CURSOR_AT_ENTRY) return undefined;
  const { keyBytes, keyStart, keyEnd, recordBytes, recordStart } = cursor;
  if (compareBytes(keyBytes, keyStart, keyEnd, from, 0, from.length) !== 0) return undefined;
  if (winningSiblingIsTombstone(recordBytes, recordStart)) return undefined;
  const start = winningSiblingValueOffset(recordBytes, recordStart);
  const bytes = recordBytes.subarray(start, start + winningSiblingValueLength(recordBytes, recordStart));
  return { type: winningSiblingType(recordBytes, recordStart), value: ByteRange.of(new Uint8Array(bytes)) };
}
