/**
 * TORC.DOCUMENTS, with which a search reads the hashes, JSON documents or strings that it returns. It counts neither as
 * a hit nor as an access for eviction. Its reply is one string, which ends early once it is large:
 *
 *     reply   = (0x00 | 0x01 content)*     one for each of the first keys; 0x00 if it is no such document
 *     content = size:varint (bytes | (text text)*)   a hash has names and values
 *     text    = size:varint bytes
 */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { latin1Text } from '@torc/base/bytes';
import { JSON_DOCUMENT, PAGED_STRING, STRING, type ValueType, visibleTypeOf } from '@torc/base/record/value-type';
import type { Hash } from '@torc/collections/types/hash';
import { readDocumentText } from '@torc/collections/types/json-document';
import { type Document, type HashField, type Source, SOURCES } from '@torc/search/index/document';
import { ReplyTooLong } from '@torc/wire/resp/reply-buffer';
import { TYPE_OF_SOURCE } from '@torc/node/search/stored-documents';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { argBytes, openCollectionOfAnyType } from '../collection-access.ts';
import { hashFromCollection, liveFields } from '../hashes/hash-access.ts';
import { readKey } from '../key-access.ts';
import { type TimeSlicedSteps, timeSlicedCommandHandler } from '../slicing/sliced.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import type { CommandTableRow } from '../table/row.ts';
import { openPagedString, readPagedStringInSteps } from '../values/paged-string-reads.ts';

/** The reply ends with the document that takes it past this size. */
export const DOCUMENTS_REPLY_BYTES: number = 512 * 1024;

export const torcDocuments: CommandTableRow = {
  name: 'torc.documents',
  isInternal: true,
  since: '0.7.0',
  summary: 'Returns the first keys as documents for a search. With fields, it returns only those of a hash.',
  complexity: 'O(N)',
  syntax: 'numkeys:integer key ... <HASH | JSON | JSONSTRING> [field] ...',
  flags: ['readonly', 'noscript', 'no_multi'],
  keySpecs: [{ flags: ['RO', 'access'], countAt: 1 }],
  opensCollections: true,
  ...timeSlicedCommandHandler(function* (call) {
    const { args, reply } = call;
    const sourceAt = 2 + (call.integer(1) ?? 0);
    if (sourceAt < 3 || sourceAt >= args.count) return reply.error(SYNTAX_ERROR);
    const source = SOURCES.find((name) => call.isWord(sourceAt, name.toLowerCase()));
    if (source === undefined) return reply.error(SYNTAX_ERROR);
    const out = new ByteWriter(4096);
    const pace = new YieldPacer();
    for (let arg = 2; arg < sourceAt && out.end < DOCUMENTS_REPLY_BYTES; arg += 1) {
      const content = yield* contentOf(call, arg, TYPE_OF_SOURCE[source], sourceAt + 1);
      const before = out.end;
      out.u8(Number(content !== undefined));
      if (content !== undefined) writeText(out, content);
      if (pace.shouldYield(out.end - before)) yield;
    }
    reply.bulk(out.bytes, 0, out.end);
  }),
};

/** Returns `undefined` unless the key has this type. The bytes are valid until the next read or yield. */
function* contentOf(
  call: Call,
  arg: number,
  type: ValueType,
  firstField: number,
): TimeSlicedSteps<Uint8Array | undefined> {
  const { view } = call;
  if (type === STRING) {
    if (!readKey(call, arg) || visibleTypeOf(view.type) !== STRING) return undefined;
    if (view.type === PAGED_STRING) return yield* readPagedStringInSteps(openPagedString(call, arg, call.db));
    return view.bytes.subarray(view.valueStart, view.valueEnd);
  }
  const collection = openCollectionOfAnyType(call, arg);
  if (collection === undefined || view.type !== type) return undefined;
  if (type === JSON_DOCUMENT) return readDocumentText(collection);
  return yield* fieldsOf(call, hashFromCollection(call, arg, collection, call.node), firstField);
}

/** Encodes the fields in the arguments from `first` on, or all if there are none. */
function* fieldsOf(call: Call, hash: Hash, first: number): TimeSlicedSteps<Uint8Array> {
  const { forwardedReplyBytes } = call.node.limits;
  const out = new ByteWriter();
  const write = (name: Uint8Array): void => {
    writeText(out, name);
    writeText(out, hash.map.value().view());
    if (out.end > forwardedReplyBytes) throw new ReplyTooLong(forwardedReplyBytes);
  };
  if (first === call.args.count) yield* liveFields(hash).each(() => write(hash.map.field().view()));
  const pace = new YieldPacer();
  for (let arg = first; arg < call.args.count; arg += 1) {
    const name = argBytes(call, arg);
    if (hash.has(name)) write(name.view());
    if (pace.shouldYield(0)) yield;
  }
  return out.written;
}

function writeText(out: ByteWriter, text: Uint8Array): void {
  out.varint(text.length);
  out.raw(text);
}

/** Decodes the reply's string. Each document has its own bytes, so keeping one does not keep the reply. */
export function* decodeDocuments(bytes: Uint8Array, source: Source): Generator<Document | undefined, void, void> {
  const reader = new ByteReader('documents', bytes);
  while (!reader.isDone) {
    if (reader.u8() === 0) yield undefined;
    else {
      const content = new Uint8Array(reader.raw(reader.varint()));
      // Its row is not stored, so nothing depends on expiry times.
      yield source === 'HASH' ? { fields: decodeFields(content), expiresAtMs: 0 } : { json: content, expiresAtMs: 0 };
    }
  }
}

function decodeFields(content: Uint8Array): Map<string, HashField> {
  const reader = new ByteReader('hash', content);
  const fields = new Map<string, HashField>();
  while (!reader.isDone) {
    const name = latin1Text(reader.raw(reader.varint()));
    fields.set(name, { value: reader.raw(reader.varint()), expiresAtMs: 0 });
  }
  return fields;
}
