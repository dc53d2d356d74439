/** The commands that read a hash. They skip expired fields. */
import type { ByteSpan } from '@torc/collections/pages/span';
import type { Hash } from '@torc/collections/types/hash';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { SYNTAX_ERROR } from '../args.ts';
import { type ArgumentBatchingSpec, runInArgumentBatches } from '../argument-batches.ts';
import type { Call } from '../call.ts';
import { argBytes, replyWithBulkString } from '../collection-access.ts';
import { REDIS_COMPACT_ENCODING_LIMITS, ElementScan, SCAN_SYNTAX } from '../collection-reads/element-scan.ts';
import {
  parseRandomCountArg,
  replyRandomEntry,
  replyRandomEntries,
  requireCountWithinReplyLimit,
} from '../collection-reads/random-entries.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { clampToSafeInteger, INT64_MAX } from '../values/int64.ts';
import { liveFields, lookUpHash } from './hash-access.ts';

export function replyWithValueOrNull(reply: ReplyBuffer, value: ByteSpan | undefined): void {
  if (value === undefined) reply.null();
  else replyWithBulkString(reply, value);
}

const hget: CommandTableRow = {
  name: 'hget',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '2.0.0',
  summary: 'Returns the value of a field of a hash.',
  complexity: 'O(log N)',
  syntax: 'key field',
  run: (call) => replyWithValueOrNull(call.reply, lookUpHash(call)?.get(argBytes(call, 2))),
};

const VALUES: ArgumentBatchingSpec<Hash | undefined> = {
  first: 2,
  width: 1,
  run(call, first, end, hash): number {
    for (let arg = first; arg < end; arg += 1) replyWithValueOrNull(call.reply, hash?.get(argBytes(call, arg)));
    return end - first;
  },
};

const hmget: CommandTableRow = {
  ...hget,
  name: 'hmget',
  summary: 'Returns the values of fields of a hash.',
  complexity: 'O(log N) per field',
  syntax: 'key field ...',
  run(call): void {
    const hash = lookUpHash(call);
    call.reply.array(call.args.count - 2);
    runInArgumentBatches(call, VALUES, hash);
  },
};

const hexists: CommandTableRow = {
  ...hget,
  name: 'hexists',
  keySpecs: [{ flags: ['RO'] }],
  summary: 'Returns whether a hash has a field.',
  run: (call) => call.reply.integer(lookUpHash(call)?.has(argBytes(call, 2)) === true ? 1 : 0),
};

const hstrlen: CommandTableRow = {
  ...hexists,
  name: 'hstrlen',
  since: '3.2.0',
  summary: 'Returns the length of the value of a field of a hash.',
  run: (call) => call.reply.integer(lookUpHash(call)?.get(argBytes(call, 2))?.length ?? 0),
};

const hlen: CommandTableRow = {
  ...hexists,
  name: 'hlen',
  summary: 'Returns the number of fields of a hash.',
  syntax: 'key',
  run: (call) => call.reply.integer(lookUpHash(call)?.count() ?? 0),
};

function wholeHashRow(name: string, parts: 'fields' | 'values' | 'fields and values'): CommandTableRow {
  const [hasFields, hasValues] = [parts !== 'values', parts !== 'fields'];
  return {
    ...hget,
    name,
    flags: ['readonly'],
    tips: ['nondeterministic_output_order'],
    summary: `Returns all ${parts} of a hash.`,
    complexity: 'O(N)',
    syntax: 'key',
    ...timeSlicedCommandHandler(function* (call) {
      const { reply } = call;
      const hash = lookUpHash(call);
      const fields = hash === undefined ? undefined : liveFields(hash);
      const count = fields?.count ?? 0;
      requireCountWithinReplyLimit(hasFields && hasValues ? 2 * count : count);
      if (hasFields && hasValues) reply.map(count);
      else reply.array(count);
      if (fields === undefined) return;
      yield* fields.each(() => {
        if (hasFields) replyWithBulkString(reply, fields.map.field());
        if (hasValues) replyWithBulkString(reply, fields.map.value());
      });
    }),
  };
}

const hscan: CommandTableRow = {
  ...hget,
  name: 'hscan',
  flags: ['readonly'],
  tips: ['nondeterministic_output'],
  since: '2.8.0',
  summary: 'Returns a page of the fields and values of a hash, and the cursor for the next page.',
  complexity: 'O(log N + count)',
  syntax: `${SCAN_SYNTAX} [NOVALUES]`,
  ...timeSlicedCommandHandler(function* (call) {
    const { reply } = call;
    const scan = new ElementScan(call);
    const hash = lookUpHash(call);
    if (hash === undefined) return scan.replyEmpty();
    const fields = liveFields(hash);
    const write = (): number => {
      if (!fields.isVisible()) return 0;
      replyWithBulkString(reply, hash.map.field());
      if (!scan.hasValues) return 1;
      replyWithBulkString(reply, hash.map.value());
      return 2;
    };
    const { map } = hash;
    const isCompact = (): boolean =>
      map.count <= REDIS_COMPACT_ENCODING_LIMITS.hashFields &&
      Math.max(map.field().length, map.value().length) <= REDIS_COMPACT_ENCODING_LIMITS.elementBytes;
    yield* scan.replyPage(map, write, isCompact, true);
  }),
};

const hrandfield: CommandTableRow = {
  ...hscan,
  name: 'hrandfield',
  since: '6.2.0',
  summary: 'Returns random fields of a hash. With a negative count, they may repeat.',
  complexity: 'O(log N) per field',
  syntax: 'key [count:integer [WITHVALUES]]',
  ...timeSlicedCommandHandler((call) => (call.args.count === 2 ? pickField(call) : pickFields(call))),
};

function* pickField(call: Call): TimeSlicedSteps {
  const hash = lookUpHash(call);
  if (hash === undefined) return call.reply.null();
  yield* replyRandomEntry(call, liveFields(hash), () => replyWithBulkString(call.reply, hash.map.field()));
}

function* pickFields(call: Call): TimeSlicedSteps {
  const { args, reply } = call;
  const count = parseRandomCountArg(call, 2);
  const hasValues = args.count > 3;
  if (args.count > 4 || (hasValues && !call.isWord(3, 'withvalues'))) return reply.error(SYNTAX_ERROR);
  if (hasValues && (count > INT64_MAX / 2n || count < -INT64_MAX / 2n)) return reply.error('ERR value is out of range');
  const hash = lookUpHash(call);
  if (hash === undefined) return reply.array(0);
  const isNested = hasValues && reply.protocol === 3;
  yield* replyRandomEntries(call, liveFields(hash), clampToSafeInteger(count), hasValues && !isNested ? 2 : 1, () => {
    if (isNested) reply.array(2);
    replyWithBulkString(reply, hash.map.field());
    if (hasValues) replyWithBulkString(reply, hash.map.value());
  });
}

export const HGET_COMMANDS: readonly CommandTableRow[] = [
  hget,
  hmget,
  hexists,
  hstrlen,
  hlen,
  wholeHashRow('hgetall', 'fields and values'),
  wholeHashRow('hkeys', 'fields'),
  wholeHashRow('hvals', 'values'),
  hscan,
  hrandfield,
];
