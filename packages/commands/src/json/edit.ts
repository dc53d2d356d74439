/**
 * The JSON commands that change each match of a path. They answer a `$` path with an array, which has null for a match
 * of the wrong kind, and a legacy path with the result for its last suitable match. An error for one match changes
 * none.
 */
import { EMPTY_JSON_DOCUMENT_TEMPLATE } from '@torc/collections/types/json-document';
import {
  appending,
  applySplices,
  insertionBefore,
  outermost,
  removal,
  replacement,
  type Splice,
} from '@torc/json/edit';
import { checkDepth } from '@torc/json/limits';
import type { Minified } from '@torc/json/minify';
import { formatNumber, isRepresentable, type JsonNumber } from '@torc/json/numbers';
import { JsonText, type Span } from '@torc/json/text';
import { JsonWriter } from '@torc/json/writer';
import type { KeyEvent } from '@torc/node/pubsub/keyspace-events';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Call } from '../call.ts';
import { openCollection } from '../collection-access.ts';
import { abortCommand } from '../errors.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD, YieldPacer } from '../slicing/yield-pacer.ts';
import type { CommandTableRow } from '../table/row.ts';
import { parseSafeIntegerArg } from '../values/number-args.ts';
import {
  hasKind,
  jsonCommandHandler,
  NO_SUCH_KEY,
  noSuchPath,
  pathArg,
  rejectArgsFrom,
  rejectUnsupportedOption,
  selectForEdit,
  storeText,
  textOf,
  valueArg,
  type WantedKind,
} from './documents.ts';
import { replyWithNumber } from './inspect.ts';

/** The result for one match, and the splices that change it. */
type Change<Result> = readonly [Result, ...Splice[]];

interface Edit<Result> {
  readonly event: KeyEvent;
  readonly kind: WantedKind;
  /** The index of the path's argument. Default: 2. */
  readonly pathAt?: number;
  change(text: JsonText, span: Span): TimeSlicedSteps<Change<Result>> | Change<Result>;
  /** `results` has null for each match of the wrong kind. With a legacy path, at least one is suitable. */
  reply(reply: ReplyBuffer, results: readonly (Result | null)[], isLegacy: boolean): TimeSlicedSteps;
}

const WRITE = {
  since: '8.0.0',
  complexity: 'O(N)',
  writes: true,
  keySpecs: [{ flags: ['RW', 'access', 'update'] }],
} as const;

const GROWING_WRITE = { ...WRITE, flags: ['denyoom'] } as const;

function* editMatches<Result>(call: Call, edit: Edit<Result>): TimeSlicedSteps {
  const { event, kind, pathAt = 2 } = edit;
  const { isLegacy, steps } = pathArg(call, pathAt);
  const document = openCollection(call, 1, EMPTY_JSON_DOCUMENT_TEMPLATE) ?? abortCommand(NO_SUCH_KEY);
  const text = textOf(document);
  const results: (Result | null)[] = [];
  const splices: Splice[] = [];
  for (const [index, span] of (yield* selectForEdit(text, steps)).entries()) {
    if (hasKind(text.kindOf(span), kind)) {
      const change = edit.change(text, span);
      const [result, ...more] = 'next' in change ? yield* change : change;
      results.push(result);
      splices.push(...more);
    } else if (!isLegacy) results.push(null);
    if (index % ENTRIES_PER_YIELD === ENTRIES_PER_YIELD - 1) yield;
  }
  if (isLegacy && results.length === 0) abortCommand(noSuchPath(call, pathAt, kind));
  // A result may be a view of the old text, so the reply comes first.
  yield* edit.reply(call.reply, results, isLegacy);
  if (splices.length > 0) storeText(call, 1, document, yield* applySplices(text, splices), event, text);
}

function* replyWithResults(
  reply: ReplyBuffer,
  results: readonly (number | Uint8Array | null)[],
  isLegacy: boolean,
): TimeSlicedSteps {
  if (isLegacy) return reply.value(results.at(-1) ?? null);
  reply.array(results.length);
  const pace = new YieldPacer();
  for (const result of results) {
    reply.value(result);
    if (pace.shouldYield(result instanceof Uint8Array ? result.length : 0)) yield;
  }
}

type Operator = (a: JsonNumber, b: JsonNumber) => JsonNumber;

function arithmeticCommand(name: 'json.numincrby' | 'json.nummultby', verb: string, apply: Operator): CommandTableRow {
  return {
    ...GROWING_WRITE,
    name,
    summary: `${verb} the numbers at a path of a JSON document, and returns the results.`,
    syntax: 'key path value:double',
    ...jsonCommandHandler(function* (call) {
      const value = new JsonText((yield* valueArg(call, 3)).bytes);
      if (!hasKind(value.kindOf(value.root), 'number')) abortCommand('ERR the value is not a JSON number');
      const operand = value.numberOf(value.root);
      yield* editMatches(call, {
        event: name,
        kind: 'number',
        change(text, span) {
          const result = apply(text.numberOf(span), operand);
          if (!isRepresentable(result)) abortCommand('ERR numeric overflow: the result is out of range');
          return [result, replacement(span, formatNumber(result))];
        },
        reply: replyWithNumbers,
      });
    }),
  };
}

/** The reply is JSON text in RESP2. In RESP3 it is an array, even for a legacy path. */
function* replyWithNumbers(
  reply: ReplyBuffer,
  results: readonly (JsonNumber | null)[],
  isLegacy: boolean,
): TimeSlicedSteps {
  const pace = new YieldPacer();
  if (reply.protocol === 3) {
    reply.array(results.length);
    for (const result of results) {
      if (result === null) reply.null();
      else replyWithNumber(reply, result);
      if (pace.shouldYield(0)) yield;
    }
    return;
  }
  if (isLegacy) return reply.text(formatNumber(results.at(-1) as JsonNumber));
  const output = new JsonWriter(32);
  output.ascii('[');
  for (const [index, result] of results.entries()) {
    output.ascii((index > 0 ? ',' : '') + (result === null ? 'null' : formatNumber(result)));
    if (pace.shouldYield(0)) yield;
  }
  output.ascii(']');
  reply.bulk(output.bytes, 0, output.end);
}

const jsonNumincrby = arithmeticCommand('json.numincrby', 'Increments', (a, b) =>
  typeof a === 'bigint' && typeof b === 'bigint' ? a + b : Number(a) + Number(b),
);

const jsonNummultby = arithmeticCommand('json.nummultby', 'Multiplies', (a, b) =>
  typeof a === 'bigint' && typeof b === 'bigint' ? a * b : Number(a) * Number(b),
);

const jsonToggle: CommandTableRow = {
  ...GROWING_WRITE,
  name: 'json.toggle',
  summary: 'Negates the booleans at a path of a JSON document, and returns the results.',
  syntax: 'key path',
  ...jsonCommandHandler((call) =>
    editMatches<number>(call, {
      event: 'json.toggle',
      kind: 'boolean',
      change: (text, span) => [Number(!text.isTrue(span)), replacement(span, String(!text.isTrue(span)))],
      reply: replyWithBooleans,
    }),
  ),
};

function* replyWithBooleans(
  reply: ReplyBuffer,
  results: readonly (number | null)[],
  isLegacy: boolean,
): TimeSlicedSteps {
  if (isLegacy) reply.text(String(results.at(-1) === 1));
  else yield* replyWithResults(reply, results, false);
}

const jsonStrappend: CommandTableRow = {
  ...GROWING_WRITE,
  name: 'json.strappend',
  summary: 'Appends a JSON string to the strings at a path of a JSON document, and returns their lengths in bytes.',
  syntax: 'key [path] value',
  ...jsonCommandHandler(function* (call) {
    rejectArgsFrom(call, 4);
    const { count } = call.args;
    const value = new JsonText((yield* valueArg(call, count - 1)).bytes);
    if (value.kindOf(value.root) !== 'string') abortCommand('ERR the value is not a JSON string');
    const addedBytes = (yield* value.stringOf(value.root)).length;
    yield* editMatches<number>(call, {
      event: 'json.strappend',
      kind: 'string',
      pathAt: count === 4 ? 2 : count,
      change: (text, span) => appendToString(text, span, value.bytes.subarray(1, -1), addedBytes),
      reply: replyWithResults,
    });
  }),
};

/** `escaped` stands for `addedBytes` of the string. */
function* appendToString(
  text: JsonText,
  span: Span,
  escaped: Uint8Array,
  addedBytes: number,
): TimeSlicedSteps<Change<number>> {
  return [(yield* text.stringOf(span)).length + addedBytes, appending(text, span, escaped)];
}

const jsonArrappend: CommandTableRow = {
  ...GROWING_WRITE,
  name: 'json.arrappend',
  summary: 'Appends values to the arrays at a path of a JSON document, and returns their lengths.',
  syntax: 'key path value ...',
  ...jsonCommandHandler((call) => insertElements(call, 'json.arrappend', 3, undefined)),
};

const jsonArrinsert: CommandTableRow = {
  ...GROWING_WRITE,
  name: 'json.arrinsert',
  summary: 'Inserts values before an index of the arrays at a path of a JSON document, and returns their lengths.',
  syntax: 'key path index:integer value ...',
  ...jsonCommandHandler((call) => insertElements(call, 'json.arrinsert', 4, parseSafeIntegerArg(call.args, 3))),
};

/** Inserts the arguments from `firstArg` on. Without an index, they are appended. */
function* insertElements(call: Call, event: KeyEvent, firstArg: number, index: number | undefined): TimeSlicedSteps {
  const values = yield* joinValueArgs(call, firstArg);
  yield* editMatches<number>(call, {
    event,
    kind: 'array',
    change: (text, array) => insertIntoArray(text, array, index, values, call.args.count - firstArg),
    reply: replyWithResults,
  });
}

function* insertIntoArray(
  text: JsonText,
  array: Span,
  index: number | undefined,
  { bytes, depth }: Minified,
  addedCount: number,
): TimeSlicedSteps<Change<number>> {
  checkDepth(array.depth + 1 + depth);
  const count = yield* text.childCount(array);
  const at = index === undefined ? count : index < 0 ? count + index : index;
  if (at < 0 || at > count) abortCommand('ERR index out of bounds');
  const next = at === count ? undefined : yield* text.element(array, at);
  return [count + addedCount, next === undefined ? appending(text, array, bytes) : insertionBefore(next, bytes)];
}

function* joinValueArgs(call: Call, firstArg: number): TimeSlicedSteps<Minified> {
  const output = new JsonWriter(64);
  const pace = new YieldPacer();
  let maxDepth = 0;
  for (let arg = firstArg; arg < call.args.count; arg += 1) {
    const { bytes, depth } = yield* valueArg(call, arg);
    if (arg > firstArg) output.ascii(',');
    output.raw(bytes);
    maxDepth = Math.max(maxDepth, depth);
    if (output.shouldYield() || pace.shouldYield(0)) yield;
  }
  return { bytes: output.written, depth: maxDepth };
}

const jsonArrpop: CommandTableRow = {
  ...WRITE,
  name: 'json.arrpop',
  summary: 'Removes and returns an element, by default the last, of the arrays at a path of a JSON document.',
  syntax: 'key [path [index:integer]]',
  ...jsonCommandHandler((call) => {
    if (call.args.count > 3) rejectUnsupportedOption(call, 2);
    rejectArgsFrom(call, 4);
    const index = call.args.count > 3 ? parseSafeIntegerArg(call.args, 3) : -1;
    return editMatches<Uint8Array | null>(call, {
      event: 'json.arrpop',
      kind: 'array',
      change: (text, array) => popElement(text, array, index),
      reply: replyWithResults,
    });
  }),
};

function* popElement(text: JsonText, array: Span, index: number): TimeSlicedSteps<Change<Uint8Array | null>> {
  const element = yield* text.element(array, clampIndex(index, yield* text.childCount(array)));
  return element === undefined ? [null] : [text.bytesOf(element), removal(text, element)];
}

const jsonArrtrim: CommandTableRow = {
  ...WRITE,
  name: 'json.arrtrim',
  summary: 'Keeps only the elements between two indexes of the arrays at a path of a JSON document.',
  syntax: 'key path start:integer stop:integer',
  ...jsonCommandHandler((call) => {
    const [start, stop] = [parseSafeIntegerArg(call.args, 3), parseSafeIntegerArg(call.args, 4)];
    return editMatches<number>(call, {
      event: 'json.arrtrim',
      kind: 'array',
      change: (text, array) => trimArray(text, array, start, stop),
      reply: replyWithResults,
    });
  }),
};

function* trimArray(text: JsonText, array: Span, start: number, stop: number): TimeSlicedSteps<Change<number>> {
  const count = yield* text.childCount(array);
  const [first, last] = [clampIndex(start, count), clampIndex(stop, count)];
  if (count === 0 || start >= count || first > last) return [0, clearing(array)];
  const kept = [yield* text.element(array, first), yield* text.element(array, last)] as [Span, Span];
  const before = replacement({ start: array.start + 1, end: kept[0].start });
  return [last - first + 1, before, replacement({ start: kept[1].end, end: array.end - 1 })];
}

/** Resolves a negative index, and moves one that is out of range to the nearest element. */
function clampIndex(index: number, count: number): number {
  return Math.max(0, index < 0 ? count + index : Math.min(index, count - 1));
}

function clearing({ start, end }: Span): Splice {
  return replacement({ start: start + 1, end: end - 1 });
}

const jsonClear: CommandTableRow = {
  ...WRITE,
  name: 'json.clear',
  summary: 'Empties the arrays and objects, and zeroes the numbers, at a path of a JSON document.',
  syntax: 'key [path]',
  keySpecs: [{ flags: ['RW', 'update'] }],
  ...jsonCommandHandler(function* (call) {
    rejectArgsFrom(call, 3);
    const { steps } = pathArg(call, 2);
    const document = openCollection(call, 1, EMPTY_JSON_DOCUMENT_TEMPLATE) ?? abortCommand(NO_SUCH_KEY);
    const text = textOf(document);
    const splices: Splice[] = [];
    for (const span of yield* outermost(text, yield* selectForEdit(text, steps))) {
      if (text.isContainer(span) && span.end - span.start > 2) splices.push(clearing(span));
      if (hasKind(text.kindOf(span), 'number') && Number(text.numberOf(span)) !== 0)
        splices.push(replacement(span, '0'));
      if (text.spend()) yield;
    }
    if (splices.length > 0) storeText(call, 1, document, yield* applySplices(text, splices), 'json.clear', text);
    call.reply.integer(splices.length);
  }),
};

export const JSON_EDIT_COMMANDS: readonly CommandTableRow[] = [
  jsonArrappend,
  jsonArrinsert,
  jsonArrpop,
  jsonArrtrim,
  jsonClear,
  jsonNumincrby,
  jsonNummultby,
  jsonStrappend,
  jsonToggle,
];
