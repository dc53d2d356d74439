/** Reads the records that a participant returns with a lock. The functions throw as `Engine.read` does. */
import {
  winningSiblingExpiresAtMs,
  winningSiblingIsTombstone,
  winningSiblingType,
  winningSiblingValueLength,
  winningSiblingValueOffset,
} from '@torc/base/record/encoded-record';
import { STRING } from '@torc/base/record/value-type';
import type { AcquiredKey, Page, PageAddress, Wanted } from '@torc/cluster/transactions/messages';
import { COLLECTION_OWNER_KEY_PAGE_NUMBER } from '@torc/collections/pages/page-store';
import { EngineKey } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '../node-parts.ts';
import { keyNameOf } from '../store/slot-locks.ts';
import { KeyReadResultView } from '../store/views.ts';

/** Values are omitted beyond this size each, or in all, because the command may only overwrite them. */
export const MAX_UNREQUESTED_BYTES: { readonly each: number; readonly all: number } = {
  each: 64 * 1024,
  all: 2 * 1024 * 1024,
};

/** The approximate size of a page's address in a message. */
const PAGE_ADDRESS_BYTES = 32;

const view = new RecordView();

export function readAcquiredKeys(node: NodeParts, keys: readonly EngineKey[], wanted: Wanted): AcquiredKey[] {
  let leftBytes = Math.min(wanted.valueBytes, MAX_UNREQUESTED_BYTES.all);
  return keys.map((key, index) => {
    const maxBytes = wanted.needsValue && index === 0 ? Infinity : Math.min(leftBytes, MAX_UNREQUESTED_BYTES.each);
    const acquired = readKey(node, key, maxBytes);
    leftBytes -= acquired.value?.bytes.length ?? 0;
    return acquired;
  });
}

/** Returns the wanted page, with the rest of its collection if that is small enough. */
export function readAcquiredPages(node: NodeParts, db: number, { page, collectionBytes }: Wanted): Page[] {
  if (page === undefined) return [];
  const wanted = readPage(node, db, page);
  const leftBytes = collectionBytes - (wanted.content?.length ?? 0);
  return leftBytes > 0 ? [wanted, ...readOtherPages(node, db, page, leftBytes)] : [wanted];
}

/** An expired value is returned too, because the primary's clock decides. */
function readKey({ engine, recordStore }: NodeParts, key: EngineKey, maxBytes: number): AcquiredKey {
  const name = keyNameOf(key);
  if (!engine.read(key, view) || winningSiblingIsTombstone(view.bytes, view.start))
    return { key: name, stamp: recordStore.stampOf(key), isOmitted: false };
  const { bytes, start } = view;
  const stamp = recordStore.stampOfRecord(view);
  const [at, length] = [winningSiblingValueOffset(bytes, start), winningSiblingValueLength(bytes, start)];
  const isOmitted = length > maxBytes;
  const value = {
    type: winningSiblingType(bytes, start),
    expiresAtMs: winningSiblingExpiresAtMs(bytes, start),
    bytes: bytes.slice(at, isOmitted ? at : at + length),
  };
  return { key: name, stamp, isOmitted, value };
}

function readPage({ recordStore }: NodeParts, db: number, { collection, number }: PageAddress): Page {
  return { collection, number, content: recordStore.pages.read(db, collection, number, true)?.view() };
}

/** Returns no pages if they exceed `maxBytes`. */
function readOtherPages(node: NodeParts, db: number, { collection, number }: PageAddress, maxBytes: number): Page[] {
  const owner = readPage(node, db, { collection, number: COLLECTION_OWNER_KEY_PAGE_NUMBER });
  if (owner.content === undefined) return [];
  const key = new EngineKey().pointAt(db, owner.content, 1, owner.content.length);
  const { value } = readKey(node, key, Infinity);
  if (value === undefined || value.type === STRING) return [];
  const head = new KeyReadResultView();
  head.show({ ...value, value: value.bytes });
  node.recordStore.warnOfStall(maxBytes);
  const pages = [owner];
  let sizeBytes = 0;
  for (const other of node.recordStore.collection(key, head).pages()) {
    if (other === number) continue;
    const page = readPage(node, db, { collection, number: other });
    sizeBytes += PAGE_ADDRESS_BYTES + (page.content?.length ?? 0);
    if (sizeBytes > maxBytes) return [];
    pages.push(page);
  }
  return pages;
}
