/** Intersections, unions and differences of sets. They walk one source at a time, and probe the others. */
import type { ByteSpan } from '@torc/collections/pages/span';
import type { SetCollection } from '@torc/collections/types/set';
import { isRestartFor, RECORDS_MISSING } from '@torc/node/scheduling/restart';
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { openCollectionsOfInputKeys, replyWithBulkString } from '../collection-access.ts';
import { prependReplyHeader } from '../collection-reads/prepend-reply-header.ts';
import { deleteKey, readKey } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { clampToSafeInteger } from '../values/int64.ts';
import { DeduplicatingReplyWriter } from './deduplicating-reply-writer.ts';
import { lookUpSet, newSet } from './set-access.ts';

/**
 * Across slots, a walk continues past this many probes of missing pages, which are then fetched together. It looks
 * further ahead for each member before the first miss, so the number of restarts is logarithmic.
 */
const FIRST_MISSED_PROBES = 65_536;
const MISSES_PER_MEMBER = 8;

type Sources = readonly (SetCollection | undefined)[];
type Emit = (member: ByteSpan) => void;

interface Operation {
  readonly name: 'sinter' | 'sunion' | 'sdiff';
  readonly result: string;
  readonly complexity: string;
  /** Whether `walk` may emit a member more than once. */
  readonly repeats: boolean;
  readonly walk: (sources: Sources, emit: Emit) => TimeSlicedSteps;
}

function* intersect(sources: Sources, emit: Emit, limit = Infinity): TimeSlicedSteps {
  const sets = sources.filter((set) => set !== undefined);
  if (sets.length < sources.length) return;
  const [smallest, ...others] = sets.sort((a, b) => a.count - b.count);
  yield* filter(smallest as SetCollection, others, true, emit, limit);
}

function* subtract([first, ...others]: Sources, emit: Emit): TimeSlicedSteps {
  const sets = others.filter((set) => set !== undefined);
  if (first !== undefined) yield* filter(first, sets, false, emit, Infinity);
}

function* unite(sources: Sources, emit: Emit): TimeSlicedSteps {
  for (const set of sources) {
    if (set === undefined) continue;
    yield* filter(set, [], true, emit, Infinity);
    yield;
  }
}

/** Emits up to `limit` members of a set: those that are in all `others` if `isIn`, else those that are in none. */
function* filter(
  { map }: SetCollection,
  others: readonly SetCollection[],
  isIn: boolean,
  emit: Emit,
  limit: number,
): TimeSlicedSteps {
  const pace = new YieldPacer();
  let left = limit;
  let misses = 0;
  // A small limit may be reached soon, so the walk then looks ahead only in proportion to its progress.
  let maxMisses = Math.min(limit, FIRST_MISSED_PROBES);
  for (let isAtEntry = map.cursor.seekRank(0); isAtEntry && left > 0; isAtEntry = map.cursor.next()) {
    const member = map.field();
    let passes: boolean | undefined = true;
    for (let at = 0; at < others.length && passes === true; at += 1) {
      if (at > 0 && pace.shouldYield(member.length)) yield;
      passes = probe(others[at] as SetCollection, member, isIn);
    }
    if (passes === undefined) misses += 1;
    else if (passes && misses === 0) emit(member);
    if (passes === true) left -= 1;
    if (misses === 0) maxMisses += MISSES_PER_MEMBER;
    else if (misses >= maxMisses) break;
    if (pace.shouldYield(member.length)) yield;
  }
  if (misses > 0) throw RECORDS_MISSING;
}

/** Returns `undefined` if a page is missing. The set stays usable for further lookups. */
function probe(set: SetCollection, member: ByteSpan, isIn: boolean): boolean | undefined {
  try {
    return set.has(member) === isIn;
  } catch (error) {
    if (!isRestartFor(error, 'records')) throw error;
    return undefined;
  }
}

function lookUpSources(call: Call, first: number, end: number = call.args.count): TimeSlicedSteps<Sources> {
  return openCollectionsOfInputKeys(call, first, end, (arg) => lookUpSet(call, arg));
}

function replyRow({ name, result, complexity, repeats, walk }: Operation): CommandTableRow {
  return {
    name,
    flags: ['readonly'],
    keySpecs: [{ flags: ['RO', 'access'], last: -1 }],
    tips: ['nondeterministic_output_order'],
    since: '1.0.0',
    summary: `Returns ${result}.`,
    complexity,
    syntax: 'key ...',
    ...timeSlicedCommandHandler(function* (call) {
      const distinct = repeats ? new DeduplicatingReplyWriter(call) : undefined;
      let count = 0;
      yield* walk(yield* lookUpSources(call, 1), (member) => {
        if (distinct === undefined) replyWithBulkString(call.reply, member);
        else distinct.add(member);
        count += 1;
      });
      prependReplyHeader(call, () => call.reply.set(distinct?.count ?? count));
    }),
  };
}

function storeRow({ name, result, complexity, walk }: Operation): CommandTableRow {
  return {
    name: `${name}store`,
    writes: true,
    flags: ['denyoom'],
    keySpecs: [{ flags: [name === 'sinter' ? 'RW' : 'OW', 'update'] }, { flags: ['RO', 'access'], first: 2, last: -1 }],
    since: '1.0.0',
    summary: `Stores ${result}, and returns their number.`,
    complexity,
    syntax: 'destination:key key ...',
    ...timeSlicedCommandHandler(function* (call) {
      const sources = yield* lookUpSources(call, 2);
      const isNew = !readKey(call, 1);
      const destination = newSet(call, 1);
      yield* walk(sources, (member) => destination.queueAdd(member));
      destination.map.flush();
      if (destination.count > 0) {
        if (isNew) notifyKeyspaceEvent(call, 'new', 1);
        notifyKeyspaceEvent(call, `${name}store`, 1);
      } else if (deleteKey(call, 1)) notifyKeyspaceEvent(call, 'del', 1);
      call.reply.integer(destination.count);
    }),
  };
}

const PROBING = 'O(N * M log N) for M sets';

const sintercard: CommandTableRow = {
  name: 'sintercard',
  flags: ['readonly'],
  keySpecs: [{ flags: ['RO', 'access'], countAt: 1 }],
  since: '7.0.0',
  summary: 'Returns the number of members that are in all given sets.',
  complexity: PROBING,
  syntax: 'numkeys:integer key ... [LIMIT limit:integer]',
  ...timeSlicedCommandHandler(function* (call) {
    const { args, reply } = call;
    const keyCount = call.int64(1);
    if (keyCount === undefined || keyCount < 1) return reply.error('ERR numkeys should be greater than 0');
    if (keyCount > args.count - 2) return reply.error("ERR Number of keys can't be greater than number of args");
    const end = 2 + Number(keyCount);
    let limit = Infinity;
    for (let at = end; at < args.count; at += 2) {
      if (at + 1 >= args.count || !call.isWord(at, 'limit')) return reply.error(SYNTAX_ERROR);
      const value = call.int64(at + 1);
      if (value === undefined || value < 0) return reply.error("ERR LIMIT can't be negative");
      limit = value === 0 ? Infinity : clampToSafeInteger(value);
    }
    let count = 0;
    yield* intersect(yield* lookUpSources(call, 2, end), () => (count += 1), limit);
    reply.integer(count);
  }),
};

const OPERATIONS: readonly Operation[] = [
  {
    name: 'sinter',
    result: 'the members that are in all given sets',
    complexity: PROBING,
    repeats: false,
    walk: intersect,
  },
  {
    name: 'sunion',
    result: 'the members that are in any given set',
    complexity: 'O(N log N)',
    repeats: true,
    walk: unite,
  },
  {
    name: 'sdiff',
    result: 'the members that are only in the first set',
    complexity: PROBING,
    repeats: false,
    walk: subtract,
  },
];

export const SET_ALGEBRA_COMMANDS: readonly CommandTableRow[] = [
  ...OPERATIONS.map(replyRow),
  ...OPERATIONS.map(storeRow),
  sintercard,
];
