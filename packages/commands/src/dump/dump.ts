/** DUMP, which returns a value in Redis's serialization, and TORC.DUMP, which returns the same bytes in parts. */
import { HASH } from '@torc/base/record/value-type';
import type { Collection } from '@torc/collections/collection';
import { Hash } from '@torc/collections/types/hash';
import { appendDumpTrailer, DUMP_TRAILER_BYTES } from '@torc/rdb/payload';
import { RdbOutput } from '@torc/rdb/write/rdb-output';
import { argText, hasKeywordArg, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { openCollectionOfAnyType } from '../collection-access.ts';
import { TorcLimitError } from '../errors.ts';
import { hashFromCollection } from '../hashes/hash-access.ts';
import { lastWriteStampOfKey, countHitOrMiss } from '../key-access.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { keyExpiryOf } from '../values/key-expiry.ts';
import { localVersionsOfKey } from '../version-vectors/records.ts';
import { writeRdbUpToSizeLimit } from './sections.ts';
import { STREAM_ENTRIES_PER_RDB_NODE } from './stream-sections.ts';
import { collectionToRdbSections, type DumpOptions, stringToRdbSections } from './value-sections.ts';

/** The first part has at most this size. A later one ends with the element that takes it past it. */
const PART_BYTES: number = 256 * 1024;

/** 0, or the number of the next item and the version of the value. */
const CURSOR = /^(?:0|([1-9]\d{0,14})-(.+))$/;

const dump: CommandTableRow = {
  name: 'dump',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  tips: ['nondeterministic_output'],
  since: '2.6.0',
  summary: "Returns a key's value in the serialization of Redis, for RESTORE.",
  complexity: 'O(N)',
  syntax: 'key',
  opensCollections: true,
  ...timeSlicedCommandHandler(function* (call) {
    const { reply, view } = call;
    const options = {
      nowMs: call.node.wallMs(),
      keepsFieldExpiries: true,
      entriesPerNode: STREAM_ENTRIES_PER_RDB_NODE,
    };
    const collection = openCollectionOfAnyType(call, 1);
    const { live } = view;
    countHitOrMiss(call, 1, live);
    if (!live) return reply.null();
    // The payload omits all expired fields, and counting them reports that.
    if (collection !== undefined && view.type === HASH) hashFromCollection(call, 1, collection, options.nowMs).count();
    const out = new RdbOutput();
    const { dumpBytes } = call.node.limits;
    const next = yield* serialize(call, collection, options, out, 0, dumpBytes - DUMP_TRAILER_BYTES);
    if (next !== undefined) throw new TorcLimitError(`ERR the payload exceeds ${dumpBytes} bytes: use torc export`);
    const payload = appendDumpTrailer(out);
    reply.bulk(payload, 0, payload.length);
  }),
};

const torcDump: CommandTableRow = {
  ...dump,
  name: 'torc.dump',
  isInternal: true,
  since: '0.2.0',
  summary:
    'Returns a part of the DUMP payload without its trailer: the next cursor, the bytes, the expiry time, the number of siblings, and the number of fields that expire. The first and last cursor is 0. The reply is nil if the key is missing, or has changed since the first part.',
  syntax: 'key cursor [FIELDEXPIRIES] [SMALLNODES]',
  ...timeSlicedCommandHandler(function* (call) {
    const { args, db, node, reply, view } = call;
    const cursor = CURSOR.exec(argText(args, 2));
    if (cursor === null) return reply.error('ERR invalid cursor');
    const keepsFieldExpiries = hasKeywordArg(args, 3, 'fieldexpiries');
    const hasSmallNodes = hasKeywordArg(args, 3, 'smallnodes');
    if (args.count !== 3 + Number(keepsFieldExpiries) + Number(hasSmallNodes)) return reply.error(SYNTAX_ERROR);
    const options = {
      nowMs: node.wallMs(),
      keepsFieldExpiries,
      entriesPerNode: hasSmallNodes ? 1 : STREAM_ENTRIES_PER_RDB_NODE,
    };

    // A command across slots has no version vectors, and its databases have no siblings.
    const siblings = call.origin.crossSlot === undefined ? node.live(db, localVersionsOfKey(call)) : undefined;
    const stamp = siblings === undefined ? lastWriteStampOfKey(call, 1) : siblings[0]?.dot.stamp;
    const collection = openCollectionOfAnyType(call, 1);
    if (!view.live) return reply.null();
    const expiresAtMs = keyExpiryOf(view);
    const hash = collection !== undefined && view.type === HASH ? new Hash(collection, options.nowMs) : undefined;
    const expiringCount = hash?.expiringCount() ?? 0;
    // Fields expire, and are then collected, without a write by a client.
    const version = [stamp, hash?.map.count, expiringCount].join('-');
    const [, first = '0', expectedVersion = version] = cursor;
    if (expectedVersion !== version) return reply.null();

    const out = new RdbOutput();
    const next = yield* serialize(call, collection, options, out, Number(first), PART_BYTES);
    reply.array(5);
    reply.text(next === undefined ? '0' : `${next}-${version}`);
    reply.bulk(out.bytes, 0, out.end);
    for (const number of [expiresAtMs, siblings?.length ?? 1, expiringCount]) reply.integer(number);
  }),
};

/**
 * Serializes the value that was just read into `call.view`. For the last two parameters, see `writeRdbUpToSizeLimit`.
 */
function* serialize(
  { view }: Call,
  collection: Collection | undefined,
  options: DumpOptions,
  out: RdbOutput,
  first: number,
  sizeBytes: number,
): TimeSlicedSteps<number | undefined> {
  if (collection !== undefined) {
    return yield* writeRdbUpToSizeLimit(collectionToRdbSections(collection, view.type, options), out, first, sizeBytes);
  }
  // The string is not copied, and would be invalid after a yield.
  const steps = writeRdbUpToSizeLimit(
    stringToRdbSections(view.bytes.subarray(view.valueStart, view.valueEnd)),
    out,
    first,
    sizeBytes,
  );
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

export const DUMP_COMMANDS: readonly CommandTableRow[] = [dump, torcDump];
