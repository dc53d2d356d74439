/** The pops of lists and sorted sets that take the first key that exists: BLPOP, LMPOP, BLMPOP and their like. */
import type { CollectionType } from '@torc/base/record/value-type';
import { SYNTAX_ERROR } from './args.ts';
import { keyListBlockingSpec, numKeysBlockingSpec } from './blocking-specs/standard-forms.ts';
import { parseTimeoutArg } from './blocking-specs/timeout.ts';
import type { Call } from './call.ts';
import { argBytes, replyWithBulkString } from './collection-access.ts';
import { abortCommand } from './errors.ts';
import { type TimeSlicedSteps, timeSlicedCommandHandler } from './slicing/sliced.ts';
import { YieldPacer } from './slicing/yield-pacer.ts';
import type { CommandTableRow } from './table/row.ts';
import { parseCountArg } from './values/number-args.ts';

type PopTraits = Omit<CommandTableRow, 'name' | 'since' | 'summary'>;

export const POPPED_KEY_FLAGS: readonly string[] = ['RW', 'access', 'delete'];

/** How to pop from one type of collection. A pop writes the part of the reply that follows the key. */
export interface PopSpec<Subject, End extends string> {
  readonly type: CollectionType;
  readonly ends: readonly End[];
  /** The number of values that `popOne` writes. */
  readonly width: number;
  open(call: Call, arg: number): Subject | undefined;
  popOne(call: Call, arg: number, subject: Subject, end: End): void;
  popMany(call: Call, arg: number, subject: Subject, end: End, maxCount: number): TimeSlicedSteps;
}

export function blockingPopTraits<Subject, End extends string>(spec: PopSpec<Subject, End>, end: End): PopTraits {
  return {
    complexity: 'O(K + log N) for K keys',
    syntax: 'key ... timeout:double',
    writes: true,
    keySpecs: [{ flags: POPPED_KEY_FLAGS, last: -2 }],
    blocking: keyListBlockingSpec(spec.type),
    ...timeSlicedCommandHandler(function* (call) {
      const { args, reply } = call;
      parseTimeoutArg(args, args.count - 1);
      const pace = new YieldPacer();
      for (let arg = 1; arg < args.count - 1; arg += 1) {
        if (pace.shouldYield(0)) yield;
        const subject = spec.open(call, arg);
        if (subject === undefined) continue;
        reply.array(1 + spec.width);
        replyWithBulkString(reply, argBytes(call, arg));
        return spec.popOne(call, arg, subject, end);
      }
      reply.nullArray();
    }),
  };
}

/** Describes LMPOP or ZMPOP, or its blocking form. */
export function multiPopTraits<Subject, End extends string>(spec: PopSpec<Subject, End>, blocks: boolean): PopTraits {
  // The index of the argument that counts the keys.
  const countAt = blocks ? 2 : 1;
  const ends = spec.ends.join(' | ').toUpperCase();
  return {
    syntax: `${blocks ? 'timeout:double ' : ''}numkeys:integer key ... <${ends}> [COUNT count:integer]`,
    writes: true,
    flags: blocks ? ['blocking'] : [],
    keySpecs: [{ flags: POPPED_KEY_FLAGS, countAt }],
    blocking: blocks ? numKeysBlockingSpec(spec.type) : undefined,
    ...timeSlicedCommandHandler(function* (call) {
      const { args, reply } = call;
      const endArg = countAt + 1 + parseCountArg(call, countAt, 1, 'ERR numkeys should be greater than 0');
      const end = endArg < args.count ? spec.ends.find((word) => call.isWord(endArg, word)) : undefined;
      if (end === undefined) abortCommand(SYNTAX_ERROR);
      const hasCount = endArg + 2 < args.count && call.isWord(endArg + 1, 'count');
      const count = hasCount ? parseCountArg(call, endArg + 2, 1, 'ERR count should be greater than 0') : 1;
      if (args.count !== endArg + (hasCount ? 3 : 1)) abortCommand(SYNTAX_ERROR);
      if (blocks) parseTimeoutArg(args, 1);
      const pace = new YieldPacer();
      for (let arg = countAt + 1; arg < endArg; arg += 1) {
        if (pace.shouldYield(0)) yield;
        const subject = spec.open(call, arg);
        if (subject === undefined) continue;
        reply.array(2);
        replyWithBulkString(reply, argBytes(call, arg));
        return yield* spec.popMany(call, arg, subject, end, count);
      }
      reply.nullArray();
    }),
  };
}
