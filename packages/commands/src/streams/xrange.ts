/** XLEN, XRANGE and XREVRANGE. */
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { abortCommand } from '../errors.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';
import { lookUpStream } from './stream-access.ts';
import { parseEndIdArg, parseStartIdArg } from './stream-args.ts';
import { replyEntries } from './stream-reply.ts';

const xlen: CommandTableRow = {
  name: 'xlen',
  since: '5.0.0',
  summary: 'Returns the number of entries in a stream.',
  syntax: 'key',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO'] }],
  run: (call) => call.reply.integer(lookUpStream(call, 1)?.length ?? 0),
};

function rangeRow(name: string, isReversed: boolean): CommandTableRow {
  return {
    name,
    since: '5.0.0',
    summary: `Returns the entries of a stream in a range of IDs, ${isReversed ? 'newest' : 'oldest'} first.`,
    complexity: 'O(log N + M) for M entries',
    syntax: `key ${isReversed ? 'end start' : 'start end'} [COUNT count:integer]`,
    flags: ['readonly'],
    keySpecs: [{ flags: ['RO', 'access'] }],
    ...timeSlicedCommandHandler((call) => range(call, isReversed)),
  };
}

function* range(call: Call, isReversed: boolean): TimeSlicedSteps {
  const { args, reply } = call;
  const start = parseStartIdArg(args, isReversed ? 3 : 2);
  const end = parseEndIdArg(args, isReversed ? 2 : 3);
  let limit = Infinity;
  for (let arg = 4; arg < args.count; arg += 2) {
    limit =
      call.isWord(arg, 'count') && arg + 1 < args.count
        ? parseSafeIntegerArg(args, arg + 1)
        : abortCommand(SYNTAX_ERROR);
  }
  const stream = lookUpStream(call, 1);
  if (stream === undefined) return reply.array(0);
  if (limit <= 0) return reply.nullArray();
  const from = stream.countBefore(start);
  const to = stream.countThrough(end);
  const count = Math.max(0, Math.min(limit, to - from));
  yield* replyEntries(reply, stream, isReversed ? to - 1 : from, count, isReversed);
}

export const XRANGE_COMMANDS: readonly CommandTableRow[] = [
  xlen,
  rangeRow('xrange', false),
  rangeRow('xrevrange', true),
];
