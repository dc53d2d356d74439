/** Serializes values in the RDB encodings that list their elements one by one. Redis packs small ones as it loads. */
import { HASH, JSON_DOCUMENT, LIST, PAGED_STRING, SET, SORTED_SET } from '@torc/base/record/value-type';
import type { Collection } from '@torc/collections/collection';
import type { ByteSpan } from '@torc/collections/pages/span';
import { earliestFieldExpiry, Hash } from '@torc/collections/types/hash';
import { readDocumentText } from '@torc/collections/types/json-document';
import { ELEMENTS_TREE_INDEX } from '@torc/collections/types/list';
import { PagedString } from '@torc/collections/types/paged-string';
import { SetCollection } from '@torc/collections/types/set';
import { SortedSet } from '@torc/collections/types/sorted-set';
import { Stream } from '@torc/collections/types/stream';
import { MODULE_TAG, RDB_VALUE_TYPE } from '@torc/rdb/format';
import { JSON_TEXT_MODULE_ID } from '@torc/rdb/json-document';
import type { RdbOutput } from '@torc/rdb/write/rdb-output';
import { rdbSectionOfElements, type RdbValueSection, type RdbValueSections, singleItemRdbSection } from './sections.ts';
import { streamToRdbSections } from './stream-sections.ts';

export interface DumpOptions {
  readonly nowMs: number;
  /** Field expiries need the format of Redis 7.4. Without them, the fields become permanent. */
  readonly keepsFieldExpiries: boolean;
  readonly entriesPerNode: number;
}

const STRING_ITEM_BYTES: number = 64 * 1024;

export function* stringToRdbSections(value: Uint8Array | PagedString): RdbValueSections {
  yield header(RDB_VALUE_TYPE.string, value.length);
  yield bytesSection(value);
}

function bytesSection(value: Uint8Array | PagedString): RdbValueSection {
  return {
    count: Math.ceil(value.length / STRING_ITEM_BYTES),
    from(first) {
      let at = first * STRING_ITEM_BYTES;
      return (out) => {
        const end = Math.min(value.length, at + STRING_ITEM_BYTES);
        out.raw(value instanceof PagedString ? value.read(at, end) : value.subarray(at, end));
        at = end;
      };
    },
  };
}

export function collectionToRdbSections(collection: Collection, type: number, options: DumpOptions): RdbValueSections {
  if (type === PAGED_STRING) return stringToRdbSections(new PagedString(collection));
  if (type === LIST) return listSections(collection);
  if (type === SET) return setSections(new SetCollection(collection));
  if (type === SORTED_SET) return sortedSetSections(new SortedSet(collection));
  if (type === HASH) return hashSections(new Hash(collection, options.nowMs), options.keepsFieldExpiries);
  if (type === JSON_DOCUMENT) return documentSections(readDocumentText(collection));
  return streamToRdbSections(new Stream(collection), options.entriesPerNode);
}

function* listSections(list: Collection): RdbValueSections {
  const elements = list.tree(ELEMENTS_TREE_INDEX);
  const cursor = elements.cursor();
  yield header(RDB_VALUE_TYPE.list, elements.count);
  yield rdbSectionOfElements(cursor, 0, elements.count, (out) => writeSpan(out, cursor.value()));
}

function* setSections({ map }: SetCollection): RdbValueSections {
  yield header(RDB_VALUE_TYPE.set, map.count);
  yield rdbSectionOfElements(map.cursor, 0, map.count, (out) => writeSpan(out, map.field()));
}

function* sortedSetSections(set: SortedSet): RdbValueSections {
  yield header(RDB_VALUE_TYPE.zset, set.count);
  yield rdbSectionOfElements(set.cursor, 0, set.count, (out) => {
    const { member, score } = set.current();
    writeSpan(out, member);
    out.f64(score);
  });
}

function* hashSections(hash: Hash, keepsExpiries: boolean): RdbValueSections {
  const { map } = hash;
  const hasExpiries = keepsExpiries && hash.expiringCount() > 0;
  const earliestMs = earliestFieldExpiry(hash.collection);
  yield singleItemRdbSection((out) => {
    out.u8(hasExpiries ? RDB_VALUE_TYPE.hashWithExpiries : RDB_VALUE_TYPE.hash);
    if (hasExpiries) out.timeMs(earliestMs);
    out.length(hash.count());
  });
  yield rdbSectionOfElements(map.cursor, 0, map.count, (out) => {
    const expiresAtMs = hash.expiryOf(map.field());
    if (expiresAtMs !== 0 && expiresAtMs <= hash.nowMs) return;
    if (hasExpiries) out.length(expiresAtMs === 0 ? 0 : expiresAtMs - earliestMs + 1);
    writeSpan(out, map.field());
    writeSpan(out, map.value());
  });
}

function* documentSections(text: Uint8Array): RdbValueSections {
  yield singleItemRdbSection((out) => {
    out.u8(RDB_VALUE_TYPE.module);
    out.length(JSON_TEXT_MODULE_ID);
    out.length(MODULE_TAG.string);
    out.length(text.length);
  });
  yield bytesSection(text);
  yield singleItemRdbSection((out) => out.length(MODULE_TAG.end));
}

function writeSpan(out: RdbOutput, { bytes, start, end }: ByteSpan): void {
  out.string(bytes, start, end);
}

function header(type: number, count: number): RdbValueSection {
  return singleItemRdbSection((out) => {
    out.u8(type);
    out.length(count);
  });
}
