/** XREAD: reads several streams from given IDs on, and can wait for new entries. */
import { STREAM } from '@torc/base/record/value-type';
import { entryIdAt, Stream } from '@torc/collections/types/stream';
import { type StreamId, ZERO_ID } from '@torc/collections/types/stream-id';
import type { CommandArgValues } from '../args.ts';
import { sliceArgs } from '../blocking-specs/standard-forms.ts';
import type { Call } from '../call.ts';
import { openCollectionOfAnyType } from '../collection-access.ts';
import { abortCommand } from '../errors.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { streamReadBlockingSpec, maxEntriesPerStreamOf } from './read-blocking.ts';
import { parseReadOptions, streamKeys } from './read-options.ts';
import { XreadReplyWriter } from './xread-reply-writer.ts';
import { lookUpStream, openStream } from './stream-access.ts';
import { parseIdArg, argEqualsChar } from './stream-args.ts';
import { replyEntries } from './stream-reply.ts';

export const xread: CommandTableRow = {
  name: 'xread',
  since: '5.0.0',
  summary: 'Returns the entries of streams after the given IDs, or the last one for `+`. With BLOCK, waits for one.',
  complexity: 'O(log N + M) per stream, for M entries',
  syntax: '[COUNT count:integer] [BLOCK milliseconds:integer] STREAMS {key ... id ...}',
  flags: ['readonly', 'blocking'],
  keySpecs: [{ flags: ['RO', 'access'], keyword: 'STREAMS', last: -1, limit: 2, find: streamKeys }],
  blocking: { ...streamReadBlockingSpec(false), isReady, resolve },
  ...timeSlicedCommandHandler(read),
};

function* read(call: Call): TimeSlicedSteps {
  const options = parseReadOptions(call.args, false);
  const { firstKey, keyCount } = options;
  const reply = new XreadReplyWriter(call, keyCount);
  const pace = new YieldPacer();
  for (let arg = firstKey; arg < firstKey + keyCount; arg += 1) {
    if (pace.shouldYield(0)) yield;
    // A waiting client keeps waiting if the key now has another type.
    const stream = call.origin.isWoken ? openIfStream(call, arg) : lookUpStream(call, arg);
    const after = afterId(call, stream, arg + keyCount);
    if (stream === undefined) continue;
    const first = stream.countThrough(after);
    if (first === stream.length) continue;
    reply.addKey(arg);
    yield* replyEntries(
      call.reply,
      stream,
      first,
      Math.min(stream.length - first, maxEntriesPerStreamOf(call, options)),
    );
    yield;
  }
  reply.finish();
}

function afterId({ args }: Call, stream: Stream | undefined, arg: number): StreamId {
  if (argEqualsChar(args, arg, '>')) {
    abortCommand(
      'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.',
    );
  }
  if (argEqualsChar(args, arg, '$')) return stream?.lastId ?? ZERO_ID;
  if (!argEqualsChar(args, arg, '+')) return parseIdArg(args, arg);
  return stream === undefined || stream.length < 2 ? ZERO_ID : entryIdAt(stream.cursorAt(stream.length - 2));
}

function openIfStream(call: Call, arg: number): Stream | undefined {
  const collection = openCollectionOfAnyType(call, arg);
  return collection !== undefined && call.view.type === STREAM ? new Stream(collection) : undefined;
}

function isReady(call: Call, arg: number): boolean {
  const stream = openIfStream(call, arg);
  const after = afterId(call, stream, arg + parseReadOptions(call.args, false).keyCount);
  return stream !== undefined && stream.countThrough(after) < stream.length;
}

/** Replaces each `$` with the last ID, so that a later run returns the entries that were added meanwhile. */
function resolve(call: Call): CommandArgValues | undefined {
  const { args } = call;
  const { firstKey, keyCount } = parseReadOptions(args, false);
  let words: (string | Uint8Array)[] | undefined;
  for (let arg = firstKey + keyCount; arg < args.count; arg += 1) {
    if (!argEqualsChar(args, arg, '$')) continue;
    words ??= sliceArgs(args);
    words[arg] = afterId(call, openStream(call, arg - keyCount), arg).toString();
  }
  return words;
}
