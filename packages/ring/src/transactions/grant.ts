/** Reads the records that a participant returns with a lock. The functions throw as `Engine.read` does. */
import { DamageError } from '@torc/base/errors';
import {
  winningSiblingExpiresAtMs,
  winningSiblingIsTombstone,
  winningSiblingType,
  winningSiblingValueLength,
  winningSiblingValueOffset,
} from '@torc/base/record/encoded-record';
import { LIST, SORTED_SET, STREAM } from '@torc/base/record/value-type';
import type {
  AcquiredKey,
  KeyVersion,
  Page,
  PageAddress,
  Read,
  Value,
  Wanted,
} from '@torc/cluster/transactions/messages';
import type { Collection } from '@torc/collections/collection';
import { pagesAtEnds } from '@torc/collections/page-references';
import { readCollectionId } from '@torc/collections/pages/head';
import { EngineKey } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '@torc/node/node-parts';
import { PageKey } from '@torc/node/store/collections/page-key';
import { KeyReadResultView } from '@torc/node/store/views';
import { engineKeyOf } from './slot-changes.ts';

type LocalParts = Pick<NodeParts, 'engine' | 'ports' | 'recordStore'>;

/** Values are omitted beyond this size each, or in all, because the command may only overwrite them. */
export const MAX_UNREQUESTED_BYTES: { readonly each: number; readonly all: number } = {
  each: 64 * 1024,
  all: 2 * 1024 * 1024,
};

/** The approximate size of a page's address in a message. */
export const PAGE_ADDRESS_BYTES = 32;

const view = new RecordView();

/** The records to load from disk together, once a read for this request has missed the caches. */
export function keysToLoad(
  db: number,
  { keys, optionalPages = [] }: Pick<Wanted, 'keys' | 'optionalPages'>,
): EngineKey[] {
  const pageKeys = optionalPages.map(({ collection, number }) => new PageKey().aim(db, collection, number));
  return [...keys.map((name) => engineKeyOf(db, name)), ...pageKeys];
}

/** `keys` are those that `wanted` names. */
export function readAcquiredKeys(node: LocalParts, keys: readonly EngineKey[], wanted: Wanted | Read): AcquiredKey[] {
  let leftBytes = Math.min(wanted.valueBytes, MAX_UNREQUESTED_BYTES.all);
  return keys.map((key, index) => {
    const maxBytes = wanted.needsValue && index === 0 ? Infinity : Math.min(leftBytes, MAX_UNREQUESTED_BYTES.each);
    const acquired = readKey(node, key, wanted.keys[index] as string, maxBytes);
    leftBytes -= acquired.value?.bytes.length ?? 0;
    return acquired;
  });
}

/** Whether `readAcquiredKeys` would return this version. */
export function hasVersion({ engine, recordStore }: LocalParts, key: EngineKey, version: KeyVersion): boolean {
  const hasValue = engine.read(key, view) && !winningSiblingIsTombstone(view.bytes, view.start);
  return (
    hasValue === version.hasValue &&
    version.stamp === (hasValue ? recordStore.stampOfRecord(view) : recordStore.stampOf(key))
  );
}

/** Returns the wanted pages, and those that a command on the `acquired` keys will probably need. */
export function readAcquiredPages(
  node: LocalParts,
  db: number,
  wanted: Wanted,
  acquired: readonly AcquiredKey[],
): Page[] {
  const pages = readWantedPages(node, db, wanted);
  if (!acquired.some(({ value }) => isUsedAtEnds(value)) || node.ports.probe.cruel('single-pages')) return pages;
  const { each, all } = MAX_UNREQUESTED_BYTES;
  const maxBytes = Math.min(acquired.length * each, all, wanted.valueBytes);
  const leftBytes = acquired.reduce((left, { value }) => left - (value?.bytes.length ?? 0), maxBytes);
  return [...pages, ...readOptionalPages(node, db, endPagesOf(node, db, acquired), leftBytes)];
}

/** The collection reads its pages from this node's own records. */
export function openAcquiredHead({ recordStore }: LocalParts, db: number, name: string, value: Value): Collection {
  const head = new KeyReadResultView();
  head.show({ ...value, value: value.bytes });
  return recordStore.collection(engineKeyOf(db, name), head);
}

function readWantedPages(node: LocalParts, db: number, { page, optionalPages, collectionBytes }: Wanted): Page[] {
  const required = page === undefined ? [] : [readPage(node, db, page)];
  if (optionalPages === undefined) return required;
  node.recordStore.warnOfStall(collectionBytes);
  return [...required, ...readOptionalPages(node, db, optionalPages, collectionBytes)];
}

/** Stops at the first page that does not fit or is damaged. If the command needs that page, it asks again. */
function readOptionalPages(node: LocalParts, db: number, addresses: Iterable<PageAddress>, maxBytes: number): Page[] {
  const pages: Page[] = [];
  let leftBytes = maxBytes;
  try {
    for (const address of addresses) {
      const page = readPage(node, db, address);
      leftBytes -= PAGE_ADDRESS_BYTES + (page.content?.length ?? 0);
      if (leftBytes < 0) break;
      if (page.content !== undefined) pages.push(page);
    }
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
  }
  return pages;
}

/** Queues use these types. Without their end pages, each tree level would cost a round trip while the key is locked. */
function isUsedAtEnds(value: Value | undefined): value is Value {
  return value?.type === LIST || value?.type === STREAM || value?.type === SORTED_SET;
}

function* endPagesOf(node: LocalParts, db: number, acquired: readonly AcquiredKey[]): Generator<PageAddress> {
  for (const { key, value, isOmitted } of acquired) {
    if (isOmitted || !isUsedAtEnds(value)) continue;
    const collection = readCollectionId(value.bytes, 0);
    if (collection === undefined) continue;
    for (const number of pagesAtEnds(openAcquiredHead(node, db, key, value))) yield { collection, number };
  }
}

/** An expired value is returned too, because the primary's clock decides. */
function readKey({ engine, recordStore }: LocalParts, key: EngineKey, name: string, maxBytes: number): AcquiredKey {
  if (!engine.read(key, view) || winningSiblingIsTombstone(view.bytes, view.start))
    return { key: name, value: undefined, stamp: recordStore.stampOf(key), isOmitted: false };
  const { bytes, start } = view;
  const stamp = recordStore.stampOfRecord(view);
  const [at, length] = [winningSiblingValueOffset(bytes, start), winningSiblingValueLength(bytes, start)];
  const isOmitted = length > maxBytes;
  const value = {
    type: winningSiblingType(bytes, start),
    expiresAtMs: winningSiblingExpiresAtMs(bytes, start),
    bytes: bytes.slice(at, isOmitted ? at : at + length),
  };
  return { key: name, value, stamp, isOmitted };
}

function readPage({ recordStore }: LocalParts, db: number, { collection, number }: PageAddress): Page {
  return { collection, number, content: recordStore.pages.read(db, collection, number, true)?.view() };
}
