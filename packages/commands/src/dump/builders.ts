/**
 * Builds the collection in argument 1 from the events of a DUMP payload. The reader has checked the encoding; the
 * builders reject duplicates, empty collections and elements that exceed the node's limits.
 */
import type { Collection } from '@torc/collections/collection';
import { ByteSpan } from '@torc/collections/pages/span';
import type { EmptyCollectionTemplate } from '@torc/collections/template';
import { Hash, EMPTY_HASH_TEMPLATE } from '@torc/collections/types/hash';
import { EMPTY_JSON_DOCUMENT_TEMPLATE, writeDocumentText } from '@torc/collections/types/json-document';
import { EMPTY_LIST_TEMPLATE, pushElements } from '@torc/collections/types/list';
import { SetCollection, EMPTY_SET_TEMPLATE } from '@torc/collections/types/set';
import { EMPTY_SORTED_SET_TEMPLATE, SortedSet } from '@torc/collections/types/sorted-set';
import { Stream, EMPTY_STREAM_TEMPLATE } from '@torc/collections/types/stream';
import { encodeEntry, encodedEntryBytes } from '@torc/collections/types/stream-entry';
import { type Consumer, StreamGroup } from '@torc/collections/types/stream-group';
import { narrowBigIntToNumberIfSafe, StreamId, type NumberOrBigInt64 } from '@torc/collections/types/stream-id';
import type { CollectionType, CollectionItemsEvent, EntryId } from '@torc/rdb/events';
import { canonicalTextOf } from '@torc/rdb/json-document';
import { argsFromValues } from '../args.ts';
import type { Call } from '../call.ts';
import { newCollection } from '../collection-access.ts';
import { CommandAborted } from '../errors.ts';
import { MAX_EXPIRY_MS } from '../hashes/field-options.ts';
import { updateKeyExpiryFromFieldTtls } from '../hashes/hash-access.ts';
import { abortingOnJsonError } from '../json/documents.ts';
import { requireJsonFormat } from '../json/ring-formats.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';

export const BAD_FORMAT_ERROR = 'ERR Bad data format';

export interface CollectionBuilder {
  add(event: CollectionItemsEvent): TimeSlicedSteps;
  /** Returns whether the key was written. */
  finish(): boolean;
}

export function newCollectionBuilder(call: Call, type: CollectionType, expiresAtMs: number): CollectionBuilder {
  const create = (template: EmptyCollectionTemplate): Collection =>
    newCollection(call, 1, { ...template, expiresAtMs });
  switch (type) {
    case 'list':
      return listBuilder(call, create(EMPTY_LIST_TEMPLATE));
    case 'set':
      return setBuilder(call, new SetCollection(create(EMPTY_SET_TEMPLATE)));
    case 'zset':
      return sortedSetBuilder(call, new SortedSet(create(EMPTY_SORTED_SET_TEMPLATE)));
    case 'hash':
      return hashBuilder(call, new Hash(create(EMPTY_HASH_TEMPLATE), call.node.wallMs(), expiresAtMs));
    case 'stream':
      return new StreamBuilder(call, new Stream(create(EMPTY_STREAM_TEMPLATE)));
    case 'json':
      requireJsonFormat(call);
      return documentBuilder(call, create(EMPTY_JSON_DOCUMENT_TEMPLATE));
  }
}

function documentBuilder(call: Call, document: Collection): CollectionBuilder {
  return { add: (event) => addDocument(call, document, event), finish: () => requireValid(document.isChanged) };
}

function* addDocument(call: Call, document: Collection, event: CollectionItemsEvent): TimeSlicedSteps {
  if (event.kind !== 'document') return;
  const text = yield* abortingOnJsonError(canonicalTextOf(event));
  writeDocumentText(document, checked(call, text).view());
}

function listBuilder(call: Call, list: Collection): CollectionBuilder {
  return { add: (event) => addElements(call, list, event), finish: () => requireValid(list.tree(0).count > 0) };
}

function* addElements(call: Call, list: Collection, event: CollectionItemsEvent): TimeSlicedSteps {
  const elements = event.kind === 'elements' ? event.elements : [];
  for (let at = 0; at < elements.length; at += ENTRIES_PER_YIELD) {
    const spans = elements.slice(at, at + ENTRIES_PER_YIELD).map((element) => checked(call, element));
    pushElements(list, 'right', spans);
    yield;
  }
}

function setBuilder(call: Call, set: SetCollection): CollectionBuilder {
  let count = 0;
  return {
    add: (event) =>
      each(event.kind === 'elements' ? event.elements : [], (member) => {
        set.queueAdd(checked(call, member));
        count += 1;
      }),
    finish() {
      set.map.flush();
      return requireValid(count > 0 && set.count === count);
    },
  };
}

function sortedSetBuilder(call: Call, set: SortedSet): CollectionBuilder {
  let count = 0;
  return {
    add: (event) =>
      each(event.kind === 'scores' ? event.members : [], ({ member, score }) => {
        set.queueNew(checked(call, member), score);
        count += 1;
      }),
    finish: () => requireValid(set.flush() && count > 0 && set.count === count),
  };
}

function hashBuilder(call: Call, hash: Hash): CollectionBuilder {
  let hasFields = false;
  let liveCount = 0;
  return {
    add: (event) =>
      each(event.kind === 'fields' ? event.fields : [], ({ field, value, expiresAtMs }) => {
        hasFields = true;
        if (expiresAtMs !== undefined && expiresAtMs <= hash.nowMs) return;
        const span = checked(call, field);
        hash.map.queueSet(span, checked(call, value));
        liveCount += 1;
        // Valkey allows later times than Redis and Torc, whose limit is in the year 4199.
        if (expiresAtMs !== undefined) hash.setExpiry(span, Math.min(expiresAtMs, MAX_EXPIRY_MS));
      }),
    finish() {
      hash.map.flush();
      requireValid(hasFields && hash.map.count === liveCount);
      if (hash.map.count === 0) return false;
      updateKeyExpiryFromFieldTtls(call, hash);
      return true;
    },
  };
}

class StreamBuilder implements CollectionBuilder {
  readonly #call: Call;
  readonly #stream: Stream;
  #group: StreamGroup | undefined;
  #consumer: Consumer | undefined;

  constructor(call: Call, stream: Stream) {
    this.#call = call;
    this.#stream = stream;
  }

  *add(event: CollectionItemsEvent): TimeSlicedSteps {
    const call = this.#call;
    const stream = this.#stream;
    // The reader emits a group before its consumers, and a consumer before its pending entries.
    const group = this.#group as StreamGroup;
    if (event.kind === 'entries') {
      yield* each(event.entries, ({ id, strings }) => {
        for (const string of strings) checked(call, string);
        const joined = argsFromValues(strings);
        stream.append(idOf(id), encodeEntry(joined, 0, encodedEntryBytes(joined, 0)));
      });
    } else if (event.kind === 'stream-state') {
      stream.setLast(idOf(event.lastId), counterOf(event.entriesAdded));
      stream.setMaxDeleted(idOf(event.maxDeletedId));
    } else if (event.kind === 'group') {
      const name = checked(call, event.name);
      requireValid(StreamGroup.find(stream, name) === undefined);
      this.#group = StreamGroup.create(stream, name);
      this.#group.lastDeliveredId = idOf(event.lastDeliveredId);
      if (event.entriesRead !== undefined) this.#group.entriesRead = counterOf(event.entriesRead);
      this.#group.save();
    } else if (event.kind === 'consumer') {
      const name = checked(call, event.name);
      this.#consumer = group.consumer(name) ?? group.addConsumer(name, event.seenAtMs);
    } else if (event.kind === 'pending') {
      const owner = (this.#consumer as Consumer).number;
      yield* each(event.entries, ({ id, deliveredAtMs, deliveries }) => {
        group.setPending({ id: idOf(id), owner, deliveredAtMs, deliveries: counterOf(deliveries) });
      });
    }
    yield;
  }

  finish(): boolean {
    return true;
  }
}

function* each<Item>(items: readonly Item[], add: (item: Item) => void): TimeSlicedSteps {
  for (const [index, item] of items.entries()) {
    add(item);
    if (index % ENTRIES_PER_YIELD === ENTRIES_PER_YIELD - 1 || index === items.length - 1) yield;
  }
}

/** Throws a `Refusal` if the bytes are too long to be stored. */
function checked(call: Call, bytes: Uint8Array): ByteSpan {
  if (bytes.length > call.node.limits.valueBytes) call.keyspace.requireSizes(0, bytes.length);
  return ByteSpan.of(bytes);
}

function requireValid(condition: boolean): true {
  if (!condition) throw new CommandAborted(BAD_FORMAT_ERROR);
  return true;
}

function idOf({ ms, sequence }: EntryId): StreamId {
  return new StreamId(narrowBigIntToNumberIfSafe(ms), narrowBigIntToNumberIfSafe(sequence));
}

function counterOf(value: bigint): NumberOrBigInt64 {
  return narrowBigIntToNumberIfSafe(BigInt.asUintN(63, value));
}
