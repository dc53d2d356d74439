/**
 * Encodes the messages and records of commands across slots (`docs/internals/formats/transaction.md`). Malformed bytes
 * throw a `CodecError`. The byte fields of a decoded value are views of its buffer.
 */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { latin1Text, writeLatin1 } from '@torc/base/bytes';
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
import type { RequestId } from '@torc/cluster/replication/messages';
import type {
  AcquiredKey,
  CommitRecord,
  Intent,
  KeyspaceEvent,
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
import { blob, booleanField, type FieldCodec, oneOf, optional, struct, text, u32, u53 } from '@torc/wire/peer/fields';

/** The first byte of every encoding. No RESP reply begins with it, so a `CommandOutcome` can be told from one. */
const VERSION = 1;

/** The first byte of a batch and of its response. */
const BATCH_VERSION = 2;

export interface AddressedRequest {
  readonly slot: SlotId;
  readonly request: TransactionRequest;
}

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

export class Encoding<T> {
  readonly #field: FieldCodec<T>;
  readonly #what: string;
  readonly #version: number;

  constructor(what: string, field: FieldCodec<T>, version: number = VERSION) {
    this.#version = version;
    this.#what = what;
    this.#field = field;
  }

  sizeOf(value: T): number {
    return 1 + this.#field.bytes(value);
  }

  encode(value: T): Uint8Array {
    const writer = new ByteWriter(this.sizeOf(value));
    writer.u8(this.#version);
    this.#field.write(writer, value);
    return writer.written;
  }

  matches(encoded: Uint8Array): boolean {
    return encoded[0] === this.#version;
  }

  decode(encoded: Uint8Array): T {
    const reader: ByteReader = new ByteReader(this.#what, encoded);
    reader.require(reader.u8() === this.#version, 'unknown version');
    const value = this.#field.read(reader);
    reader.finish();
    return value;
  }
}

/** A u32 count, then the items. */
function list<T>(item: FieldCodec<T>): FieldCodec<readonly T[]> {
  return {
    bytes: (items) => items.reduce((sum, one) => sum + item.bytes(one), 4),
    write(writer, items) {
      writer.u32(items.length);
      for (const one of items) item.write(writer, one);
    },
    read(reader) {
      const items: T[] = [];
      for (let left = reader.u32(); left > 0; left -= 1) items.push(item.read(reader));
      return items;
    },
  };
}

const EXTENSION_MARK = 2;

/** A field that takes no bytes if it is absent. It must precede an `optional` field, whose first byte is 0 or 1. */
function extension<T>(field: FieldCodec<T>): FieldCodec<T | undefined> {
  return {
    bytes: (value) => (value === undefined ? 0 : 1 + field.bytes(value)),
    write(writer, value) {
      if (value === undefined) return;
      writer.u8(EXTENSION_MARK);
      field.write(writer, value);
    },
    read: (reader) => (reader.accept(EXTENSION_MARK) ? field.read(reader) : undefined),
  };
}

type Fields<T> = { readonly [K in keyof Required<T>]: FieldCodec<T[K]> };

/** A byte with the variant's place in `variants`, from 1, and then its fields. */
function union<T extends { readonly type: string }>(
  variants: { readonly [Variant in T as Variant['type']]: Fields<Omit<Variant, 'type'>> },
): FieldCodec<T> {
  const type = oneOf(Object.keys(variants), 'type');
  const structs = new Map(Object.entries(variants).map(([name, fields]) => [name, struct<T>(fields as Fields<T>)]));
  const structOf = (name: string): FieldCodec<T> => structs.get(name) as FieldCodec<T>;
  return {
    bytes: (value) => 1 + structOf(value.type).bytes(value),
    write(writer, value) {
      type.write(writer, value.type);
      structOf(value.type).write(writer, value);
    },
    read(reader) {
      const name = type.read(reader);
      return Object.assign(structOf(name).read(reader), { type: name });
    },
  };
}

/** A u32 length, then one byte for each character. */
const name: FieldCodec<string> = {
  bytes: (value) => 4 + value.length,
  write(writer, value) {
    writer.u32(value.length);
    const at = writer.grow(value.length);
    writeLatin1(writer.bytes, at, value);
  },
  read: (reader) => latin1Text(reader.raw(reader.u32())),
};

const timeMs: FieldCodec<number> = {
  bytes: () => 8,
  write: (writer, value) => writer.f64(value),
  read: (reader) => reader.f64(),
};

const bytes = blob('messageBytes');
const request = struct<RequestId>({ node: u32, boot: u53, count: u53 });
const transaction = struct<TransactionInfo>({ id: name, primary: u32, stamp: u53, request });
const address = {
  collection: struct<PageAddress['collection']>({ position: u32, actor: u32, stamp: u53 }),
  number: u53,
};
const page = { ...address, content: optional(bytes) };
const valueType = oneOf<ValueType>(
  [STRING, HASH, LIST, SET, SORTED_SET, STREAM, PAGED_STRING, JSON_DOCUMENT],
  'value type',
  0,
);
const keyWrite = { key: name, value: optional(struct<Value>({ type: valueType, expiresAtMs: timeMs, bytes })) };
const refused = { code: name, text };
const changes = struct<SlotChanges>({
  wallMs: timeMs,
  writes: list(struct<KeyWrite>(keyWrite)),
  expired: list(name),
  pages: list(struct<PageChange>({ ...page, storedBytes: optional(u32) })),
  events: list(struct<KeyspaceEvent>({ channel: bytes, payload: bytes })),
});

const step = {
  slot: u32,
  request: union<TransactionRequest>({
    acquire: {
      transaction,
      token: optional(name),
      keys: list(name),
      needsValue: booleanField,
      valueBytes: u32,
      isForScript: booleanField,
      optionalPages: extension(list(struct<PageAddress>(address))),
      page: optional(struct<PageAddress>(address)),
      collectionBytes: u32,
    },
    prepare: { id: name, token: name, changes, needsRoom: booleanField },
    validate: { id: name, token: name },
    resolve: { id: name, isCommitted: booleanField },
    status: { id: name },
    replicate: {},
    pause: { id: name, share: name },
    snapshot: { id: name, token: name },
    'cancel-backup': { id: name },
  }),
};

const response = union<TransactionResponse>({
  granted: {
    token: name,
    keys: list(struct<AcquiredKey>({ ...keyWrite, stamp: u53, isOmitted: booleanField })),
    pages: list(struct<Page>(page)),
  },
  refused,
  ok: {},
  'lock-ended': {},
  status: { state: oneOf(['running', 'committed', 'aborted', 'busy'] as const, 'state') },
  busy: {},
  paused: { token: name },
  snapshot: { node: u32, id: name },
});

export const REQUEST_ENCODING: Encoding<AddressedRequest> = new Encoding(
  'a request of a transaction',
  struct<AddressedRequest>(step),
);

export const RESPONSE_ENCODING: Encoding<TransactionResponse> = new Encoding('a response to a transaction', response);

export const BATCH_ENCODING: Encoding<readonly BatchedStep[]> = new Encoding(
  'a batch of steps',
  list(struct<BatchedStep>({ rangeId: u53, ...step })),
  BATCH_VERSION,
);

export const BATCH_RESPONSE_ENCODING: Encoding<BatchResponse> = new Encoding(
  'the responses to a batch of steps',
  struct<BatchResponse>({ responses: list(optional(response)), isFull: booleanField }),
  BATCH_VERSION,
);

export const OUTCOME_ENCODING: Encoding<CommandOutcome> = new Encoding(
  'the outcome of a command across slots',
  union<CommandOutcome>({ ran: { writtenSlots: list(u32), result: bytes }, refused }),
);

export const RECORD_ENCODING: Encoding<Intent | CommitRecord> = new Encoding(
  'an intent or commit record',
  union<Intent | CommitRecord>({
    intent: { transaction, keys: list(name), changes },
    commit: { transaction, participants: list(u32) },
  }),
);
