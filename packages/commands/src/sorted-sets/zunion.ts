/** ZUNION, ZINTER and ZDIFF, their STORE forms, and ZINTERCARD. */
import { latin1Text } from '@torc/base/bytes';
import { SET, SORTED_SET } from '@torc/base/record/value-type';
import type { ByteSpan } from '@torc/collections/pages/span';
import { SortedSet } from '@torc/collections/types/sorted-set';
import type { NodeLimits } from '@torc/node/limits';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { openCollectionOfAnyType, openCollectionsOfInputKeys } from '../collection-access.ts';
import { mergeSortInSteps, requireResultWithinMemoryLimit } from '../collection-reads/sorting.ts';
import { CommandAborted, WRONG_TYPE } from '../errors.ts';
import { countHitOrMiss } from '../key-access.ts';
import { type TimeSlicedSteps, timeSlicedCommandHandler } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import type { CommandTableRow } from '../table/row.ts';
import { parseSafeIntegerArg, parseCountArg } from '../values/number-args.ts';
import { storeSortedSet } from './access.ts';
import {
  type SetOperationRequest,
  difference,
  intersection,
  type SetOperationOutput,
  type SetOperationInput,
  unsortedSetAsOperationInput,
  union,
} from './combine.ts';
import { memberScoreLayoutOf, writeMemberArrayHeader } from './member-replies.ts';
import { replyScore, parseNumberArg } from './scores.ts';

const AGGREGATES = ['sum', 'min', 'max'] as const;
const WEIGHING = ' [WEIGHTS weight:double ...] [AGGREGATE <SUM | MIN | MAX>]';

const OPERATIONS = {
  zunion: { combine: union, noun: 'union', options: WEIGHING, storeSince: '2.0.0' },
  zinter: { combine: intersection, noun: 'intersection', options: WEIGHING, storeSince: '2.0.0' },
  zdiff: { combine: difference, noun: 'difference', options: '', storeSince: '6.2.0' },
} as const;

type Operation = keyof typeof OPERATIONS;

/** The suffix of the command's name. */
type Form = '' | 'store' | 'card';

interface Request extends SetOperationRequest {
  readonly withScores: boolean;
}

/** Opens the sources, and then parses the options: Redis reports errors in this order. */
function* parseRequest(call: Call, operation: Operation, form: Form): TimeSlicedSteps<Request> {
  const { count } = call.args;
  const firstKey = form === 'store' ? 3 : 2;
  const sources = yield* lookUpSources(call, firstKey, operation + form);
  const isWeighed = operation !== 'zdiff' && form !== 'card';
  let weights: readonly number[] = [];
  let aggregate: SetOperationRequest['aggregate'] | undefined = 'sum';
  let withScores = false;
  let limit = 0;
  for (let arg = firstKey + sources.length; arg < count; arg += 1) {
    const operand = arg + 1;
    if (isWeighed && arg + sources.length < count && call.isWord(arg, 'weights')) {
      weights = sources.map((_, index) => parseNumberArg(call, operand + index, 'ERR weight value is not a float'));
      arg += sources.length;
    } else if (isWeighed && operand < count && call.isWord(arg, 'aggregate')) {
      aggregate = AGGREGATES.find((word) => call.isWord(operand, word));
      if (aggregate === undefined) throw new CommandAborted(SYNTAX_ERROR);
      arg += 1;
    } else if (form === 'card' && operand < count && call.isWord(arg, 'limit')) {
      limit = parseCountArg(call, operand, 0, "ERR LIMIT can't be negative");
      arg += 1;
    } else if (form === '' && call.isWord(arg, 'withscores')) withScores = true;
    else throw new CommandAborted(SYNTAX_ERROR);
  }
  const inputs = sources.map((source, index) => ({ source, weight: weights[index] ?? 1 }));
  return { inputs, aggregate, withScores, limit: limit === 0 ? Infinity : limit };
}

function lookUpSources(call: Call, firstKey: number, name: string): TimeSlicedSteps<(SetOperationInput | undefined)[]> {
  const count = parseSafeIntegerArg(call.args, firstKey - 1);
  if (count < 1) throw new CommandAborted(`ERR at least 1 input key is needed for '${name}' command`);
  if (count > call.args.count - firstKey) throw new CommandAborted(SYNTAX_ERROR);
  return openCollectionsOfInputKeys(call, firstKey, firstKey + count, (arg) => {
    const collection = openCollectionOfAnyType(call, arg);
    const { live, type } = call.view;
    countHitOrMiss(call, arg, live);
    if (!live) return undefined;
    if (collection === undefined || (type !== SET && type !== SORTED_SET)) throw new CommandAborted(WRONG_TYPE);
    return type === SET ? unsortedSetAsOperationInput(collection) : new SortedSet(collection);
  });
}

/** A result in memory. Its members are strings of one character a byte, which compare as the bytes do. */
class HeldResult implements SetOperationOutput {
  readonly members: HeldMember[] = [];
  readonly #byName = new Map<string, HeldMember>();
  readonly #limits: NodeLimits;
  #sizeBytes = 0;
  /** Whether `#byName` is kept. Only a union needs it, and begins with a `flush`. */
  #isSearched = false;
  /** The member that was last passed to `score`. */
  #found: HeldMember | undefined;

  constructor(limits: NodeLimits) {
    this.#limits = limits;
  }

  queueNew({ bytes, start, end }: ByteSpan, score: number): void {
    this.#sizeBytes += end - start;
    requireResultWithinMemoryLimit(this.#limits, this.members.length + 1, this.#sizeBytes);
    const added = { name: latin1Text(bytes, start, end), score };
    this.members.push(added);
    if (this.#isSearched) this.#byName.set(added.name, added);
  }

  /** Members are stored at once, so this only starts the index that `score` needs. */
  flush(): void {
    this.#isSearched = true;
  }

  score({ bytes, start, end }: ByteSpan): number | undefined {
    this.#found = this.#byName.get(latin1Text(bytes, start, end));
    return this.#found?.score;
  }

  put(_: ByteSpan, score: number): void {
    (this.#found as HeldMember).score = score;
  }
}

interface HeldMember {
  readonly name: string;
  score: number;
}

function compareMembers(a: HeldMember, b: HeldMember): number {
  return (a.score === b.score ? a.name < b.name : a.score < b.score) ? -1 : 1;
}

function readingRow(name: Operation): CommandTableRow {
  const { combine, noun, options } = OPERATIONS[name];
  return {
    name,
    since: '6.2.0',
    summary: `Returns the ${noun} of sorted sets.`,
    complexity: 'O(N log N) for N members in all inputs',
    syntax: `numkeys:integer key ...${options} [WITHSCORES]`,
    flags: ['readonly'],
    keySpecs: [{ flags: ['RO', 'access'], countAt: 1 }],
    ...timeSlicedCommandHandler(function* (call): TimeSlicedSteps {
      const { reply } = call;
      const request = yield* parseRequest(call, name, '');
      const result = new HeldResult(call.node.limits);
      yield* combine(request, result);
      const members = yield* mergeSortInSteps(result.members, compareMembers);
      const layout = memberScoreLayoutOf(reply, request.withScores);
      writeMemberArrayHeader(reply, layout, members.length);
      for (const [index, member] of members.entries()) {
        if (layout === 'pairs') reply.array(2);
        reply.byteString(member.name);
        if (request.withScores) replyScore(reply, member.score);
        if ((index + 1) % ENTRIES_PER_YIELD === 0) yield;
      }
    }),
  };
}

function storingRow(operation: Operation): CommandTableRow {
  const { combine, noun, options, storeSince } = OPERATIONS[operation];
  const name = `${operation}store` as const;
  return {
    name,
    since: storeSince,
    summary: `Stores the ${noun} of sorted sets in a key.`,
    complexity: 'O(N log N) for N members in all inputs',
    syntax: `destination:key numkeys:integer key ...${options}`,
    writes: true,
    flags: ['denyoom'],
    keySpecs: [{ flags: ['OW', 'update'] }, { flags: ['RO', 'access'], countAt: 2 }],
    ...timeSlicedCommandHandler(function* (call): TimeSlicedSteps {
      const request = yield* parseRequest(call, operation, 'store');
      yield* storeSortedSet(call, 1, name, (result) => combine(request, result));
    }),
  };
}

const zintercard: CommandTableRow = {
  name: 'zintercard',
  since: '7.0.0',
  summary: 'Counts the members of the intersection of sorted sets.',
  complexity: 'O(K M log N) for K keys, of which the smallest has M members',
  syntax: 'numkeys:integer key ... [LIMIT limit:integer]',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'], countAt: 1 }],
  ...timeSlicedCommandHandler(function* (call): TimeSlicedSteps {
    call.reply.integer(yield* intersection(yield* parseRequest(call, 'zinter', 'card')));
  }),
};

export const ZUNION_COMMANDS: readonly CommandTableRow[] = [
  ...(['zunion', 'zinter', 'zdiff'] as const).flatMap((operation) => [readingRow(operation), storingRow(operation)]),
  zintercard,
];
