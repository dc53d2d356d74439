/**
 * Encodes the messages and records of commands across slots (`docs/internals/formats/transaction.md`). Malformed bytes
 * throw a `CodecError`. The byte fields of a decoded value are views of its buffer.
 */
import { assert } from '@torc/base/assert';
import {
  HASH,
  JSON_DOCUMENT,
  LIST,
  PAGED_STRING,
  SET,
  SORTED_SET,
  STREAM,
  STRING,
  type ValueType,
} from '@torc/base/record/value-type';
import { allocateSlabBytes } from '@torc/base/slab';
import type {
  Acquire,
  AcquiredKey,
  AddressedRequest,
  CommitRecord,
  Intent,
  KeyspaceEvent,
  KeyVersion,
  KeyWrite,
  Page,
  PageAddress,
  PageChange,
  Refused,
  SlotChanges,
  SlotId,
  TransactionInfo,
  TransactionRequest,
  TransactionResponse,
  Value,
} from '@torc/cluster/transactions/messages';
import { FieldReader, type FieldSink, FieldSizer, FieldWriter } from './field-io.ts';

/** The first byte of every encoding. No RESP reply begins with it, so a `CommandOutcome` can be told from one. */
const VERSION = 1;

/** The first byte of a batch and of its response. */
const BATCH_VERSION = 2;

/** Precedes the optional pages of an `acquire`, which take no bytes if they are absent. The next flag is 0 or 1. */
const EXTENSION_MARK = 2;

/** A variant is encoded as its place in its list, from 1. A value type counts from 0. */
const REQUEST_TYPES = [
  'acquire',
  'prepare',
  'validate',
  'resolve',
  'status',
  'replicate',
  'pause',
  'snapshot',
  'cancel-backup',
  'read',
  'verify',
] as const;
const RESPONSE_TYPES = ['granted', 'refused', 'ok', 'lock-ended', 'status', 'busy', 'paused', 'snapshot'] as const;
const STATES = ['running', 'committed', 'aborted', 'busy'] as const;
const OUTCOME_TYPES = ['ran', 'refused'] as const;
const RECORD_TYPES = ['intent', 'commit'] as const;
const VALUE_TYPES: readonly ValueType[] = [STRING, HASH, LIST, SET, SORTED_SET, STREAM, PAGED_STRING, JSON_DOCUMENT];

const OK = { type: 'ok' } as const;

export interface BatchedStep extends AddressedRequest {
  /** The hash range to which the step would be routed alone. It shows whether both nodes use the same layout. */
  readonly rangeId: number;
}

export interface BatchResponse {
  /** A step without a response is returned to its sender. */
  readonly responses: readonly (TransactionResponse | undefined)[];
  /** Whether the leader stopped at `MAX_SLICE_BYTES`. The returned steps should then be resent to the same leader. */
  readonly isFull: boolean;
}

/** The primary's answer to the client's node. It is also the reply that is kept for a retry. */
export type CommandOutcome =
  Refused | { readonly type: 'ran'; readonly writtenSlots: readonly SlotId[]; readonly result: Uint8Array };

type Write<T> = (sink: FieldSink, value: T) => void;
type Read<T> = (reader: FieldReader) => T;

export class Encoding<T> {
  readonly #what: string;
  readonly #write: Write<T>;
  readonly #read: Read<T>;
  readonly #version: number;
  readonly #sizer = new FieldSizer();

  constructor(what: string, write: Write<T>, read: Read<T>, version: number = VERSION) {
    this.#what = what;
    this.#write = write;
    this.#read = read;
    this.#version = version;
  }

  sizeOf(value: T): number {
    this.#sizer.sizeBytes = 1;
    this.#write(this.#sizer, value);
    return this.#sizer.sizeBytes;
  }

  encode(value: T): Uint8Array {
    const writer = new FieldWriter(allocateSlabBytes(this.sizeOf(value)));
    writer.u8(this.#version);
    this.#write(writer, value);
    return writer.bytes;
  }

  matches(encoded: Uint8Array): boolean {
    return encoded[0] === this.#version;
  }

  decode(encoded: Uint8Array): T {
    const reader: FieldReader = new FieldReader(this.#what, encoded);
    reader.require(reader.u8() === this.#version, 'unknown version');
    const value = this.#read(reader);
    reader.finish();
    return value;
  }
}

export const REQUEST_ENCODING: Encoding<AddressedRequest> = new Encoding(
  'a request of a transaction',
  (sink, { slot, request }) => {
    sink.u32(slot);
    writeRequest(sink, request);
  },
  (reader) => ({ slot: reader.u32(), request: readRequest(reader) }),
);

export const RESPONSE_ENCODING: Encoding<TransactionResponse> = new Encoding(
  'a response to a transaction',
  writeResponse,
  readResponse,
);

export const BATCH_ENCODING: Encoding<readonly BatchedStep[]> = new Encoding<readonly BatchedStep[]>(
  'a batch of steps',
  (sink, steps) => {
    sink.u32(steps.length);
    for (const { rangeId, slot, request } of steps) {
      sink.u53(rangeId);
      sink.u32(slot);
      writeRequest(sink, request);
    }
  },
  (reader) => reader.list(() => ({ rangeId: reader.u53(), slot: reader.u32(), request: readRequest(reader) })),
  BATCH_VERSION,
);

export const BATCH_RESPONSE_ENCODING: Encoding<BatchResponse> = new Encoding<BatchResponse>(
  'the responses to a batch of steps',
  (sink, { responses, isFull }) => {
    sink.u32(responses.length);
    for (const response of responses) {
      sink.flag(response !== undefined);
      if (response !== undefined) writeResponse(sink, response);
    }
    sink.flag(isFull);
  },
  (reader) => ({
    responses: reader.list(() => (reader.flag() ? readResponse(reader) : undefined)),
    isFull: reader.flag(),
  }),
  BATCH_VERSION,
);

export const OUTCOME_ENCODING: Encoding<CommandOutcome> = new Encoding<CommandOutcome>(
  'the outcome of a command across slots',
  (sink, outcome) => {
    writeChoice(sink, OUTCOME_TYPES, outcome.type);
    if (outcome.type === 'refused') return writeRefused(sink, outcome);
    writeSlots(sink, outcome.writtenSlots);
    sink.blob(outcome.result);
  },
  (reader) =>
    reader.choice(OUTCOME_TYPES, 'type', 1) === 'refused'
      ? readRefused(reader)
      : { type: 'ran', writtenSlots: reader.list(readSlot), result: reader.blob() },
);

export const RECORD_ENCODING: Encoding<Intent | CommitRecord> = new Encoding<Intent | CommitRecord>(
  'an intent or commit record',
  (sink, record) => {
    writeChoice(sink, RECORD_TYPES, record.type);
    writeTransaction(sink, record.transaction);
    if (record.type === 'commit') return writeSlots(sink, record.participants);
    writeNames(sink, record.keys);
    writeChanges(sink, record.changes);
  },
  (reader) => {
    const type = reader.choice(RECORD_TYPES, 'type', 1);
    const transaction = readTransaction(reader);
    if (type === 'commit') return { type, transaction, participants: reader.list(readSlot) };
    return { type, transaction, keys: reader.list(readName), changes: readChanges(reader) };
  },
);

function writeRequest(sink: FieldSink, request: TransactionRequest): void {
  writeChoice(sink, REQUEST_TYPES, request.type);
  switch (request.type) {
    case 'acquire':
      return writeAcquire(sink, request);
    case 'prepare':
      sink.name(request.id);
      sink.name(request.token);
      writeChanges(sink, request.changes);
      return sink.flag(request.needsRoom);
    case 'validate':
    case 'snapshot':
      sink.name(request.id);
      return sink.name(request.token);
    case 'resolve':
      sink.name(request.id);
      return sink.flag(request.isCommitted);
    case 'status':
    case 'cancel-backup':
      return sink.name(request.id);
    case 'pause':
      sink.name(request.id);
      return sink.name(request.share);
    case 'read':
      writeNames(sink, request.keys);
      sink.flag(request.needsValue);
      return sink.u32(request.valueBytes);
    case 'verify':
      sink.name(request.token);
      return writeVersions(sink, request.versions);
    case 'replicate':
  }
}

function readRequest(reader: FieldReader): TransactionRequest {
  const type = reader.choice(REQUEST_TYPES, 'type', 1);
  switch (type) {
    case 'acquire':
      return readAcquire(reader);
    case 'prepare':
      return { type, id: reader.id(), token: reader.name(), changes: readChanges(reader), needsRoom: reader.flag() };
    case 'validate':
    case 'snapshot':
      return { type, id: reader.id(), token: reader.name() };
    case 'resolve':
      return { type, id: reader.id(), isCommitted: reader.flag() };
    case 'status':
    case 'cancel-backup':
      return { type, id: reader.id() };
    case 'pause':
      return { type, id: reader.id(), share: reader.name() };
    case 'read':
      return { type, keys: reader.list(readName), needsValue: reader.flag(), valueBytes: reader.u32() };
    case 'verify':
      return { type, token: reader.name(), versions: reader.list(readVersion) };
    case 'replicate':
      return { type };
  }
}

function writeAcquire(sink: FieldSink, request: Acquire): void {
  const { token, optionalPages, page } = request;
  writeTransaction(sink, request.transaction);
  sink.flag(token !== undefined);
  if (token !== undefined) sink.name(token);
  writeNames(sink, request.keys);
  sink.flag(request.needsValue);
  sink.u32(request.valueBytes);
  sink.flag(request.isForScript);
  if (optionalPages !== undefined) {
    sink.u8(EXTENSION_MARK);
    sink.u32(optionalPages.length);
    for (const address of optionalPages) writeAddress(sink, address);
  }
  sink.flag(page !== undefined);
  if (page !== undefined) writeAddress(sink, page);
  sink.u32(request.collectionBytes);
}

function readAcquire(reader: FieldReader): Acquire {
  return {
    type: 'acquire',
    transaction: readTransaction(reader),
    token: reader.flag() ? reader.name() : undefined,
    keys: reader.list(readName),
    needsValue: reader.flag(),
    valueBytes: reader.u32(),
    isForScript: reader.flag(),
    optionalPages: reader.accept(EXTENSION_MARK) ? reader.list(readAddress) : undefined,
    page: reader.flag() ? readAddress(reader) : undefined,
    collectionBytes: reader.u32(),
  };
}

function writeVersions(sink: FieldSink, versions: readonly KeyVersion[]): void {
  sink.u32(versions.length);
  for (const { key, stamp, hasValue } of versions) {
    sink.name(key);
    sink.u53(stamp);
    sink.flag(hasValue);
  }
}

function readVersion(reader: FieldReader): KeyVersion {
  return { key: reader.name(), stamp: reader.u53(), hasValue: reader.flag() };
}

function writeResponse(sink: FieldSink, response: TransactionResponse): void {
  writeChoice(sink, RESPONSE_TYPES, response.type);
  switch (response.type) {
    case 'granted':
      sink.name(response.token);
      sink.u32(response.keys.length);
      for (const { key, value, stamp, isOmitted } of response.keys) {
        sink.name(key);
        writeValue(sink, value);
        sink.u53(stamp);
        sink.flag(isOmitted);
      }
      sink.u32(response.pages.length);
      for (const page of response.pages) writePage(sink, page);
      return;
    case 'refused':
      return writeRefused(sink, response);
    case 'status':
      return writeChoice(sink, STATES, response.state);
    case 'paused':
      return sink.name(response.token);
    case 'snapshot':
      sink.u32(response.node);
      return sink.name(response.id);
    case 'ok':
    case 'lock-ended':
    case 'busy':
  }
}

function readResponse(reader: FieldReader): TransactionResponse {
  const type = reader.choice(RESPONSE_TYPES, 'type', 1);
  switch (type) {
    case 'granted':
      return { type, token: reader.name(), keys: reader.list(readAcquiredKey), pages: reader.list(readPage) };
    case 'refused':
      return readRefused(reader);
    case 'status':
      return { type, state: reader.choice(STATES, 'state', 1) };
    case 'paused':
      return { type, token: reader.name() };
    case 'snapshot':
      return { type, node: reader.u32(), id: reader.name() };
    case 'ok':
      return OK;
    case 'lock-ended':
    case 'busy':
      return { type };
  }
}

function readAcquiredKey(reader: FieldReader): AcquiredKey {
  return { key: reader.name(), value: readValue(reader), stamp: reader.u53(), isOmitted: reader.flag() };
}

function writeRefused(sink: FieldSink, { code, text }: Refused): void {
  sink.name(code);
  sink.text(text);
}

function readRefused(reader: FieldReader): Refused {
  return { type: 'refused', code: reader.name(), text: reader.text() };
}

function writeTransaction(sink: FieldSink, { id, primary, stamp, request }: TransactionInfo): void {
  sink.name(id);
  sink.u32(primary);
  sink.u53(stamp);
  sink.u32(request.node);
  sink.u53(request.boot);
  sink.u53(request.count);
}

function readTransaction(reader: FieldReader): TransactionInfo {
  return {
    id: reader.id(),
    primary: reader.u32(),
    stamp: reader.u53(),
    request: { node: reader.u32(), boot: reader.u53(), count: reader.u53() },
  };
}

function writeChanges(sink: FieldSink, { wallMs, writes, expired, pages, events }: SlotChanges): void {
  sink.f64(wallMs);
  sink.u32(writes.length);
  for (const { key, value } of writes) {
    sink.name(key);
    writeValue(sink, value);
  }
  writeNames(sink, expired);
  sink.u32(pages.length);
  for (const page of pages) {
    writePage(sink, page);
    sink.flag(page.storedBytes !== undefined);
    if (page.storedBytes !== undefined) sink.u32(page.storedBytes);
  }
  sink.u32(events.length);
  for (const { channel, payload } of events) {
    sink.blob(channel);
    sink.blob(payload);
  }
}

function readChanges(reader: FieldReader): SlotChanges {
  return {
    wallMs: reader.f64(),
    writes: reader.list(readKeyWrite),
    expired: reader.list(readName),
    pages: reader.list(readPageChange),
    events: reader.list(readEvent),
  };
}

function readKeyWrite(reader: FieldReader): KeyWrite {
  const key = reader.name();
  const value = readValue(reader);
  return value === undefined ? { key } : { key, value };
}

function readEvent(reader: FieldReader): KeyspaceEvent {
  return { channel: reader.blob(), payload: reader.blob() };
}

function writeValue(sink: FieldSink, value: Value | undefined): void {
  sink.flag(value !== undefined);
  if (value === undefined) return;
  writeChoice(sink, VALUE_TYPES, value.type, 0);
  sink.f64(value.expiresAtMs);
  sink.blob(value.bytes);
}

function readValue(reader: FieldReader): Value | undefined {
  if (!reader.flag()) return undefined;
  return { type: reader.choice(VALUE_TYPES, 'value type'), expiresAtMs: reader.f64(), bytes: reader.blob() };
}

function writePage(sink: FieldSink, page: Page): void {
  writeAddress(sink, page);
  sink.flag(page.content !== undefined);
  if (page.content !== undefined) sink.blob(page.content);
}

function readPage(reader: FieldReader): Page {
  const { collection, number } = readAddress(reader);
  return reader.flag() ? { collection, number, content: reader.blob() } : { collection, number };
}

function readPageChange(reader: FieldReader): PageChange {
  const page = readPage(reader);
  return reader.flag() ? { ...page, storedBytes: reader.u32() } : page;
}

function writeAddress(sink: FieldSink, { collection, number }: PageAddress): void {
  sink.u32(collection.position);
  sink.u32(collection.actor);
  sink.u53(collection.stamp);
  sink.u53(number);
}

function readAddress(reader: FieldReader): PageAddress {
  return { collection: { position: reader.u32(), actor: reader.u32(), stamp: reader.u53() }, number: reader.u53() };
}

function writeNames(sink: FieldSink, names: readonly string[]): void {
  sink.u32(names.length);
  for (const name of names) sink.name(name);
}

function readName(reader: FieldReader): string {
  return reader.name();
}

function writeSlots(sink: FieldSink, slots: readonly SlotId[]): void {
  sink.u32(slots.length);
  for (const slot of slots) sink.u32(slot);
}

function readSlot(reader: FieldReader): SlotId {
  return reader.u32();
}

function writeChoice<T>(sink: FieldSink, choices: readonly T[], value: T, first = 1): void {
  const index = choices.indexOf(value);
  assert(index >= 0, 'a message field has a value that cannot be encoded');
  sink.u8(first + index);
}
